"""A `PYTHONSTARTUP` script that lets a new kernel explain a cell that runs before `import lesson`.

It runs in the learner's namespace, so it deletes its own names. In a terminal's Python, it does nothing.
"""


def _install_error_handler() -> None:
    from pathlib import Path  # noqa: PLC0415 - leaves no name
    from runpy import run_path  # noqa: PLC0415

    # A function's code knows its file, however this script was run.
    this_file = Path((lambda: None).__code__.co_filename)
    # By its path: an import would load `lesson`, and with it the whole kit, into every kernel.
    cell_errors = run_path(str(this_file.with_name("cell_errors.py")))
    cell_errors["explain_errors"](globals()["get_ipython"]())


def _run_exercise_magic(line: str, cell: str) -> object:
    """Handle `%%exercise` in a restarted kernel, before `import lesson` has registered the real magic.

    Below a long cell, the learner would miss IPython's error about an unknown magic.
    """
    from lesson.magic import exercise  # noqa: PLC0415 - only a kernel with an exercise loads the kit

    return exercise(line, cell)


if "get_ipython" in globals():
    _install_error_handler()
    globals()["get_ipython"]().register_magic_function(
        _run_exercise_magic, magic_kind="cell", magic_name="exercise"
    )
del _install_error_handler, _run_exercise_magic
