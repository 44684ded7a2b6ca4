"""`jobkit lab`: serves the board together with the lessons in JupyterLab.

The *work folder* is the one that holds the learner's `answers/` (`FOLDER`).
"""

import tempfile
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from pathlib import Path
from urllib.parse import urlsplit

import click

from exercises.grader.judging.answers import FOLDER, find_parent_of_answers, find_relative_work_folder
from exercises.system.files import SHORT_FOLDER
from jobqueue.installation import install_command, is_for_powershell, jobkit
from webui.cli.serve import PORT, serve_board, wait_for_ctrl_c
from webui.cli.terminal import format_examples, say
from webui.jupyter.copies import copy_lessons
from webui.jupyter.exercise_notebooks import write_exercise_notebooks
from webui.jupyter.lab import JupyterFailedError, SignInLinks, is_installed, jupyter
from webui.serving import browser
from webui.serving.server import PortTakenError, listen


@click.command(
    epilog=format_examples(
        "jobkit lab", "jobkit lab ~/queues --no-browser", "jobkit lab --port 8080 --jupyter-port 8081"
    )
)
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False), required=False)
@PORT
@click.option(
    "--jupyter-port",
    type=click.IntRange(1, 65535),
    help="JupyterLab's port. Defaults to 8888, or the next free port.",
)
@click.option("--no-browser", is_flag=True, help="Only print the link; don't open it.")
def lab(folder: Path | None, port: int | None, jupyter_port: int | None, *, no_browser: bool = False) -> None:
    """Serve the board and the notebooks until you press Ctrl-C.

    The command opens the front page in your browser, if it can. Otherwise, open the first link that it prints,
    which also signs you in to Jupyter.

    You work on copies of the lessons in FOLDER (by default answers/lessons). If a lesson has changed since it
    was copied, you get the new version, and your copy is moved to FOLDER/earlier.
    """
    folder = folder or find_relative_work_folder() / FOLDER / "lessons"
    work = find_parent_of_answers(folder.resolve())
    opens_browser = not no_browser and browser.can_open_browser()
    with ExitStack() as running:
        with _reserve_port(jupyter_port):
            board = running.enter_context(serve_board("127.0.0.1", port, work=work))
        if not is_installed():
            say(f"Start here:   {board.printed}")
            say(f"The lessons need JupyterLab, which is not installed: {install_command('jupyter')}")
            if opens_browser:
                running.enter_context(browser.open_secret_address(board.secret, folder.resolve()))
            wait_for_ctrl_c()
            return

        _copy_lessons(folder)
        say("Starting the board and JupyterLab ...")
        links = running.enter_context(_run_jupyterlab(board.public, folder.resolve(), work, jupyter_port))
        say(f"Start here:   {links.front_page}")
        say(f"The board:    {board.printed}")
        say(f"The lessons:  {links.lessons}")
        say(f"Your copies of the lessons are in {folder}.")
        if is_for_powershell():
            say(f"Where a lesson or the manual says `jobkit`, type this in PowerShell: {jobkit()}")
        if opens_browser:
            running.enter_context(browser.open_secret_address(links.front_page, folder.resolve()))
            say("Opening your browser. If nothing opens, use the first link.")
        _print_ssh_forwarding_help(board.printed, links)
        wait_for_ctrl_c()


def _print_ssh_forwarding_help(board_url: str, links: SignInLinks) -> None:
    ports = [urlsplit(address).port for address in (board_url, links.lessons)]
    forwards = " ".join(f"-L {port}:127.0.0.1:{port}" for port in ports)
    say(f"To connect from another computer, first run this on that computer: ssh -N {forwards} USER@HOST")
    editor = f"{urlsplit(board_url).path}build"
    # Without a scheme, a terminal doesn't offer this as a link, which it isn't yet.
    say(f"If you forward the board to a different PORT, the editor is at 127.0.0.1:PORT{editor}")


@contextmanager
def _run_jupyterlab(board_url: str, lessons: Path, work: Path, port: int | None) -> Iterator[SignInLinks]:
    """Run JupyterLab until the end of the block, with a temporary folder for its own files."""
    try:
        with (
            tempfile.TemporaryDirectory(
                prefix="jobkit-", dir=SHORT_FOLDER, ignore_cleanup_errors=True
            ) as scratch,
            jupyter(board_url, lessons, work, Path(scratch), port=port) as links,
        ):
            yield links
    except JupyterFailedError as error:
        raise click.ClickException(f"JupyterLab did not start: {error}") from error


def _copy_lessons(folder: Path) -> None:
    def say_where(old_copy: Path) -> None:
        say(f"A copy didn't match today's lessons, so it was moved, with your code, to {old_copy}")

    try:
        copy_lessons(folder, on_move=say_where)
        write_exercise_notebooks(folder, say)
    except OSError as error:
        raise click.ClickException(
            f"your copies of the lessons cannot be updated: {error}\n"
            "Nothing is lost. Fix that file or its folder, and start the lab again."
        ) from error


def _reserve_port(jupyter_port: int | None) -> AbstractContextManager[object]:
    """Return a context manager that occupies JupyterLab's port, so that the board can't choose that port."""
    try:
        return nullcontext() if jupyter_port is None else listen("127.0.0.1", jupyter_port)
    except PortTakenError as error:
        raise click.ClickException(
            f"{error}. Choose a different port with --jupyter-port, or leave the option out."
        ) from error
