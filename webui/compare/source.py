"""The code of the task that a system runs. It's read as text, so the system needn't be installed."""

import ast
from pathlib import Path

from webui.compare.systems import SYSTEMS, find

_TASK_FUNCTION_NAMES = {"rq": "submit", "sqs": "run_worker"}
"""The adapter function to show for RQ and SQS, which have no task function named `invoice`."""
_WORK_COMMENT = "# work(), in webui/compare/job.py, sleeps for a second or more, and then notes its effect."


def task_source(system: str) -> str:
    """Return the source code of the task function that a system runs, with its decorator."""
    find("system", system, SYSTEMS)
    name = f"adapters/on_{system}.py"
    source = (Path(__file__).parent / name).read_text(encoding="utf-8")
    functions = {node.name: node for node in ast.parse(source).body if isinstance(node, ast.FunctionDef)}
    task = functions[_TASK_FUNCTION_NAMES.get(system, "invoice")]
    first = min([task.lineno, *(node.lineno for node in task.decorator_list)])
    return "\n".join(
        [f"# webui/compare/{name}", *source.splitlines()[first - 1 : task.end_lineno], _WORK_COMMENT]
    )
