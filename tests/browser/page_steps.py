"""Steps on the front page and in the editor, which several browser tests take."""

from contextlib import closing, contextmanager
from itertools import chain
from pathlib import Path

from webui import create_app
from webui.running_boards import editor_key
from webui.server import listen, serve_in_background


@contextmanager
def own_board(work, port=0):
    """Serve a learner's board, as `jobkit build` does; yield its address."""
    with closing(listen("127.0.0.1", port)) as sock:
        address = f"http://127.0.0.1:{sock.getsockname()[1]}/"
        with (
            editor_key(address) as key,
            serve_in_background(create_app({"WORK_FOLDER": work, "EDITOR_KEY": key}), sock),
        ):
            yield address


FAULTS = Path(__file__).with_name("front_faults.js").read_text(encoding="utf-8")


def open_after(page, site, moves):
    """Open a world in which these moves were made; a number is that many seconds."""
    name, parts = "", moves.split(", ")
    for move in chain(*(["step"] * int(part) if part.isdigit() else [part] for part in parts)):
        answer = page.request.post(f"{site}/play/moves", form={"world": name, "move": move}, max_redirects=0)
        name = answer.headers["location"].partition("=")[2]
    page.emulate_media(reduced_motion="reduce")
    page.goto(f"{site}/?world={name}")
