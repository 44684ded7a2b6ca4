"""Starts Jupyter's Python kernels so that a file beside the lessons can't replace a module.

`python -m ipykernel_launcher` imports from the notebook's folder first, so a `keyword.py` there would run. A
script imports from its own folder instead, so the kernels run this file. A kernel's Python may not have the
kit, so this file imports nothing from it.
"""

import sys
from pathlib import Path
from typing import Any

from jupyter_client.kernelspec import KernelSpec


class LessonKernelSpec(KernelSpec):
    """A kernel's description, whose command runs this file in place of ipykernel's launcher."""

    def __init__(self, **fields: Any) -> None:
        super().__init__(**fields)
        # Any other program, such as docker, may start Python where this file doesn't exist.
        if "ipykernel_launcher" in self.argv and Path(self.argv[0]).name.startswith("python"):
            position = self.argv.index("ipykernel_launcher")
            self.argv[position - 1 : position + 1] = [__file__]  # with the -m before it


def _run_kernel() -> None:
    from ipykernel.kernelapp import IPKernelApp  # noqa: PLC0415 - Jupyter's server doesn't need it

    sys.path[:] = [folder for folder in sys.path if Path(folder) != Path(__file__).resolve().parent]
    is_beside_lessons = Path("lesson.py").exists() or Path("lesson").is_dir()
    kernel: Any = IPKernelApp.instance(ignore_cwd=is_beside_lessons)
    kernel.initialize()
    if is_beside_lessons:
        sys.path.append("")  # last, so that the learner's modules import but replace no other
    kernel.start()


if __name__ == "__main__":
    _run_kernel()
