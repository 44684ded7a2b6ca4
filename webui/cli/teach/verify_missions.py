"""`jobkit verify missions`: finds each mission's shortest win again, and compares it with its recorded proof.

The recorded proofs are in `FILE`, from which the game takes the fewest moves of each mission.
"""

import time
from collections.abc import Callable

from exercises.missions import MISSIONS
from exercises.missions.proofs import FILE, NotProvenError, Proof, as_toml, proofs, prove


def verify_missions(progress: Callable[[str], object], *, write: bool = False) -> list[str]:
    """Verify that each mission can be won against its flawed queue, but not against the correct one.

    Return the problems found, one sentence each.

    Args:
        progress: receives the result of each mission.
        write: save the search results (the *proofs*), if there are no problems.
    """
    problems: list[str] = []
    proven: dict[str, tuple[Proof, float]] = {}  # by mission: its proof, and the seconds that it took
    for name, mission in MISSIONS.items():
        started = time.perf_counter()
        try:
            proof = prove(mission)
        except NotProvenError as error:
            problems.append(f"mission {name}: {error}")
            continue
        seconds = time.perf_counter() - started
        proven[name] = proof, seconds
        progress(f"{name}: {proof.fewest} moves; the correct queue withstands {proof.bound}, {seconds:.1f} s")
        if not write and proofs().get(name) != proof:
            problems.append(f"mission {name}: {FILE.name} is out of date; run `jobkit verify missions --write`")

    if write and not problems:
        FILE.write_text(as_toml(proven), encoding="utf-8")
    elif unknown := proofs().keys() - MISSIONS.keys():
        problems.append(f"{FILE.name} lists missions that don't exist: {', '.join(sorted(unknown))}")
    return problems
