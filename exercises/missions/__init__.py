"""Missions, in which the learner has to make a flawed queue break a guarantee.

mission.py   `Mission` and `Move`: what a mission is made of. Read it first
leases.py, retries.py, fairness.py   the built-in missions, a chapter each
own.py       decodes the missions that learners made with release 0.12.0 or earlier
play.py      `Play`: makes moves on the real queue, and detects when the guarantee breaks
words.py     the texts about a play: jobs, workers, and what each move did
rules.py     the flawed rule as the listing beside a play, from rules.toml
search.py    finds the fewest moves that win; fingerprint.py tells its states apart
hint.py      that search in a process of its own
proofs.py    what the search has proven about each mission, from proofs.toml
"""

from difflib import get_close_matches

from exercises.missions import fairness, leases, retries
from exercises.missions.mission import Mission, Move
from exercises.missions.own import OWN, own_mission
from exercises.missions.play import Play, played
from jobqueue.installation import jobkit

CHAPTERS = {
    "Leases and zombies": (
        leases.ZOMBIE,
        leases.AT_ONCE,
        leases.TWO_HOLDERS,
        leases.SAME_TOKEN,
        leases.UNDEAD,
        leases.LAST_INSTANT,
    ),
    "Retries and dead letters": (
        retries.CRASH_LOOP,
        retries.NO_CAP,
        retries.FOREVER,
        retries.DEAD_ON_ARRIVAL,
        retries.FIRST_LIFE,
    ),
    "Fairness, limits and stores": (
        fairness.LOST_ORDER,
        fairness.FRESH_START,
        fairness.BATCH,
        fairness.WRONG_TURN,
        fairness.NOISY_NEIGHBOUR,
        fairness.TWO_MAILS,
    ),
}
"""The missions by what they are about, from easy to hard."""

MISSIONS = {mission.name: mission for chapter in CHAPTERS.values() for mission in chapter}
"""All missions by name, in the same order."""

__all__ = ["CHAPTERS", "MISSIONS", "Mission", "Move", "Play", "find_mission", "played"]


def find_mission(name: str) -> Mission:
    """Return a built-in mission by its name, or build a learner's own from the settings in its name.

    Raises:
        LookupError: no mission has this name. The message suggests a similar name, or how to list them.
    """
    if name in MISSIONS:
        return MISSIONS[name]
    if name.startswith(f"{OWN}."):
        return own_mission(name)
    close = get_close_matches(name, MISSIONS, n=1)
    hint = f"did you mean {close[0]}?" if close else f"`{jobkit()} mission` lists them"
    raise LookupError(f"no mission is called {name[:60]!a}; {hint}")
