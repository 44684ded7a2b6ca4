"""What `jobkit check` takes beside another checkout: `python tests/benchmarks/check_cost.py OTHER_CHECKOUT`.

It checks right answers to dead_letters_and_redrive, tenants_and_cost and idempotent_submit_and_receiver with
both in turn. It counts the processor time of all their processes.
"""

import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

from exercises.grader.judging.catalogue import find

KIT = Path(__file__).resolve().parents[2]
ROUNDS = 5  # the first one compiles


def seconds(kit: Path, name: str) -> float:
    environment = os.environ | {"PYTHONPATH": str(kit), "PYTHONDONTWRITEBYTECODE": ""}
    with tempfile.TemporaryDirectory() as work:
        start = [sys.executable, "-m", "webui.cli", "start", name]
        subprocess.run(start, cwd=work, env=environment, check=True, capture_output=True)
        (answer,) = Path(work, "answers").glob(f"*{name}.py")  # each checkout names it in its own way
        answer.write_text(find(name).text("solution.py") + "\nMINE = True\n")
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        command = [sys.executable, "-m", "webui.cli", "check", name]
        subprocess.run(command, cwd=work, env=environment, check=True, capture_output=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for name in "dead_letters_and_redrive", "tenants_and_cost", "idempotent_submit_and_receiver":
        rounds = [[seconds(kit, name) for kit in (KIT, Path(sys.argv[1]).resolve())] for _ in range(ROUNDS)]
        here, other = map(min, zip(*rounds, strict=True))
        print(f"{name}: {here:.2f} s here, {other:.2f} s there: {here / other:.2f}")
