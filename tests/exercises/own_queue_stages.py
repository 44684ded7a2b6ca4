"""An answer to ex18 as it is after each task: the solution, with the later tasks taken out again."""

import re
import textwrap

from exercises.grader.judging.catalogue import EXERCISES

STARTER = (EXERCISES / "ex18_your_own_queue/starter.py").read_text(encoding="utf-8")
SOLUTION = (EXERCISES / "ex18_your_own_queue/solution.py").read_text(encoding="utf-8")

# The methods that each task writes. Before it, they are the starter's stubs, or missing.
METHODS = {
    6: ["cancel"],
    5: ["dead_letters", "retry_dead", "_in_state"],
    3: ["fail", "_held"],
    2: ["_expire_due", "_end_attempt"],
}
# What else each task writes, as a pattern, and what stood there before.
LINES = {
    8: {
        r"import threading\n| +self.lock = .*\n": "",
        r" +with self.lock:\n((?: {12}.*\n)+)": lambda block: textwrap.indent(
            textwrap.dedent(block[1]), " " * 8
        ),
    },
    7: {r' +if .*\n +raise (ValueError\(f?"a |UnknownJobError).*\n': "", r" +(payload|error) = .*\n": ""},
    6: {r"min\(ready, .*": "ready[0]", r" if run_at_millis is None else run_at_millis": ""},
    5: {r" +if job.attempts >= .*\n.*\n +return\n": ""},
    4: {r" +backoff = .*\n.*\n": "", r" and job.run_at <= now": ""},
    3: {
        r" {8,}self._expire_due\(\)\n": "",
        r"self._held\(job_id, token\)": "self._find(job_id)",
        r'.*hand_outs.*\n| +token: str = ""\n': "",
        r"job\.token": '"token"',
    },
    2: {r"self._expire_due\(\)": "self.time.now()"},
}


def after_task(number, finished=SOLUTION):
    """Return the source after this task. 0 is the starter; 8 is the solution, which is refused as a copy."""
    if number == 0:
        return STARTER
    source = finished
    for task in range(8, number, -1):
        for name in METHODS.get(task, []):
            source = source.replace(_method(source, name), _method(STARTER, name))
        for pattern, before in LINES[task].items():
            source = re.sub(pattern, before, source)
    return source


def _method(source, name):
    found = re.search(rf"\n    def {name}\(.*\n(?: {{8}}.*\n)+", source)
    return found[0] if found else ""
