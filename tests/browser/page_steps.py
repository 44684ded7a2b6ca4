"""Steps on the front page and in the editor, which several browser tests take."""

from contextlib import closing, contextmanager
from itertools import chain
from pathlib import Path

from webui.middleware.prefix import new_secret_folder
from webui.serving.key_gate import create_gated_app
from webui.serving.running_boards import noted
from webui.serving.server import listen, serve_in_background


@contextmanager
def own_board(work, port=0):
    """Serve a learner's board, as `jobkit build` does; yield its address, without the key."""
    with closing(listen("127.0.0.1", port)) as sock:
        address = f"http://127.0.0.1:{sock.getsockname()[1]}/"
        folder = new_secret_folder()
        with (
            noted(f"{address}{folder}/"),
            serve_in_background(create_gated_app({"WORK_FOLDER": work}, folder), sock),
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
