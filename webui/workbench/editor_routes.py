"""The editor's routes: open, save, add `pay`, go back and load. Each takes JSON, and returns the file.

Saving code is running it, and every user of this machine can reach a loopback port. So each request needs the
board's key, which only the learner's own link has; see `running_boards.py`. The key travels in a header,
because a browser would send a cookie to other users' ports too.
"""

import hmac
import threading
from typing import Any

from flask import Blueprint, current_app, request
from werkzeug.exceptions import RequestEntityTooLarge

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES
from webui.workbench.editing import (
    LARGEST_ANSWER,
    NO_FILE,
    ChangedElsewhereError,
    OpenAnswer,
    TooLargeError,
)
from webui.workbench.routes import add_stub, answer_file, current_revision, own_queue, start_answer

editor = Blueprint("editor", __name__, url_prefix="/build")

Reply = tuple[dict[str, Any], int]
LONGEST_ESCAPE = len(r"\u0000")  # JSON can need so many bytes for one
_one_at_a_time = threading.Lock()


@editor.before_request
def _require_key() -> Reply | None:
    if request.method == "OPTIONS":  # Flask answers that itself, and allows no other origin
        return None
    key = current_app.config["EDITOR_KEY"]
    if not key or not hmac.compare_digest(key.encode(), request.headers.get("Editor-Key", "").encode()):
        return {"problem": "To edit in this page, open the link that `jobkit build` prints."}, 403
    request.max_content_length = (LONGEST_ESCAPE + 1) * LARGEST_ANSWER_BYTES
    return None


@editor.post("/open")
def open_file() -> Reply:
    """Return the file. A page's first request `creates` it, unless there is a first pass to go back to."""
    with _one_at_a_time:
        answer = _answer()
        if _field("creates") and answer.version == NO_FILE and not answer_file().first_passes():
            start_answer()
            answer = _answer()
        return _reply(answer)


@editor.post("/save")
def save() -> Reply:
    """Save `text`, and check it. Without `base`, its version, it replaces whatever the file has."""
    text = _field("text")
    base = _field("base")
    if text is None:
        return {"problem": "The request has no text."}, 400
    with _one_at_a_time:
        answer = _answer()
        if base is not None:
            answer.save(text, base)
        elif _field("replace"):
            answer.replace(text)
        else:
            return {"problem": "The request doesn't say which version its text was made from."}, 400
        current_revision(again=True)
        return _reply(answer)


@editor.post("/add-pay")
def add_pay() -> Reply:
    """Add the stub of `pay` to the file, unless it has a `pay`."""
    with _one_at_a_time:
        answer = _answer()
        add_stub(answer)
        return _reply(answer)


@editor.post("/go-back")
def go_back() -> Reply:
    """Go back to the text of this `name`, and back up the editor's unsaved `draft`."""
    with _one_at_a_time:
        answer = _answer()
        answer.go_back(_field("name") or "", _field("draft"))
        return _reply(answer)


@editor.post("/load")
def load() -> Reply:
    """Replace the file with `content`, which has a character for each byte, and back up the unsaved `draft`."""
    with _one_at_a_time:
        answer = _answer()
        answer.load((_field("content") or "").encode("latin-1", "replace"), _field("draft"))
        return _reply(answer)


@editor.errorhandler(ChangedElsewhereError)
def _conflict(_: Exception) -> Reply:
    return {"problem": "Something else has changed your file."}, 409


@editor.errorhandler(TooLargeError)
@editor.errorhandler(RequestEntityTooLarge)
def _too_large(_: Exception) -> Reply:
    return {"problem": f"This text is larger than {LARGEST_ANSWER}, the limit for an answer."}, 413


@editor.errorhandler(ExerciseError)
def _problem(error: Exception) -> Reply:
    return {"problem": str(error)}, 422


@editor.errorhandler(OSError)
def _system_problem(error: OSError) -> Reply:
    return {"problem": f"{error.strerror or error}, in the folder {answer_file().path.parent}."}, 422


def _field(name: str) -> str | None:
    """Return a text of the request; None if it has none of this name."""
    fields = request.get_json(silent=True)
    value = fields.get(name) if isinstance(fields, dict) else None
    return value if isinstance(value, str) else None


def _answer() -> OpenAnswer:
    file = answer_file()
    # After a restart, the same address can serve another work folder.
    if (path := _field("path")) not in {None, file.whole_path}:
        raise ExerciseError(f"This tab edits {path}, but the board now serves another folder. Reload the page.")
    return OpenAnswer(own_queue(), file)


def _reply(answer: OpenAnswer) -> Reply:
    earlier = [
        {"name": text.name, "title": text.title, "seconds": text.path.lstat().st_mtime}
        for text in answer.earlier_texts()
    ]
    path = answer_file().whole_path
    return {"path": path, "text": answer.text, "version": answer.version, "earlier": earlier}, 200
