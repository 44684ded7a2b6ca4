"""Handles the editor's requests to open, save, restore or upload the answer, or to add `pay`.

Each successful response contains the file.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Any

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import EncodingError
from webui.workbench.bench import Workbench
from webui.workbench.editing import MAX_ANSWER_SIZE_TEXT, ChangedElsewhereError, OpenAnswer, TooLargeError

Reply = tuple[dict[str, Any], int]
Fields = dict[str, str]

TOO_LARGE: Reply = (
    {"problem": f"Your code is larger than the limit of {MAX_ANSWER_SIZE_TEXT}. Shorten it."},
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE,
)


class _MissingFieldError(Exception):
    """A request lacks a field."""


def handle_editor_request(bench: Workbench, action: str, body: object) -> Reply:
    """Run one of the `ACTIONS` with a request's JSON body.

    Return the response's body, which has the file or a problem, and the HTTP status.
    """
    sent = body if isinstance(body, dict) else {}
    fields = {name: value for name, value in sent.items() if isinstance(value, str)}
    try:
        with bench.editing:
            _require_same_file(bench, fields)
            if action != "open":
                bench.lost_save = None
            was_unbegun = bench.is_unstarted()
            answer = ACTIONS[action](bench, fields)
            if was_unbegun and not bench.is_unstarted():
                bench.create_files()
            return _serialize_answer(bench, answer), HTTPStatus.OK
    except _MissingFieldError as error:
        return {"problem": str(error)}, HTTPStatus.BAD_REQUEST
    except ChangedElsewhereError:
        return {"problem": "Your file was changed outside this editor."}, HTTPStatus.CONFLICT
    except TooLargeError:
        return TOO_LARGE
    except ExerciseError as error:
        return _describe_refusal(error, action), HTTPStatus.UNPROCESSABLE_ENTITY
    except OSError as error:
        problem = f"The server can't use the folder {bench.file.path.parent}: {error.strerror or error}."
        return {"problem": problem}, HTTPStatus.UNPROCESSABLE_ENTITY


def _describe_refusal(error: ExerciseError, action: str) -> dict[str, Any]:
    """Return an error as JSON data for the editor.

    A stored file that can't be decoded comes with it, because on a site only the editor can download that file.
    """
    if isinstance(error, EncodingError) and action != "load":
        return {"problem": str(error), "content": error.content.decode("latin-1")}
    return {"problem": str(error)}


def _serialize_answer(bench: Workbench, answer: OpenAnswer) -> dict[str, Any]:
    """Return the answer as JSON data for the editor, with the earlier versions that it can restore."""
    earlier = [
        {"name": text.name, "title": text.title, "seconds": text.path.lstat().st_mtime}
        for text in answer.list_earlier_texts()
    ]
    notice = ""
    for text in answer.list_earlier_texts():
        if text.path == bench.lost_save:
            notice = (
                "Another editor saved an older text over your code. "
                f"To restore your code, press Go back and choose {text.title}."
            )
    return {
        "path": bench.file.absolute_path,
        "text": answer.text,
        "version": answer.version,
        "earlier": earlier,
        "notice": notice,
    }


def _require_same_file(bench: Workbench, fields: Fields) -> None:
    # After a restart, the same address can serve another work folder.
    if (path := fields.get("path")) not in {None, bench.file.absolute_path}:
        raise ExerciseError(
            f"This tab is editing {path}, but the server now uses a different folder. Reload the page."
        )


def _handle_open(bench: Workbench, fields: Fields) -> OpenAnswer:
    """Open the answer file for the editor.

    A page's first request has the field `creates`, which creates the file for the learner's own queue. Any
    other answer is created by its first save.
    """
    if fields.get("creates") and bench.part.has_scenes:
        bench.check_part_one()
        if bench.is_unstarted() and not bench.waits_for_part_one():
            bench.create_files()
    return bench.open_answer()


def _handle_save(bench: Workbench, fields: Fields) -> OpenAnswer:
    """Save the field `text` as the answer, and start the checks.

    `base` is the version that was edited. A request with `replace` instead overwrites any version.
    """
    if "text" not in fields:
        raise _MissingFieldError("The request is missing the code to save.")
    answer = bench.open_answer()
    if "base" in fields:
        answer.save(fields["text"], fields["base"])
    elif fields.get("replace"):
        answer.replace(fields["text"])
    else:
        raise _MissingFieldError("The request doesn't say which version of the file was edited.")
    bench.load_revision(again=True)
    return answer


def _handle_add_pay(bench: Workbench, _fields: Fields) -> OpenAnswer:
    answer = bench.open_answer()
    bench.add_pay_stub(answer)
    return answer


def _handle_restore(bench: Workbench, fields: Fields) -> OpenAnswer:
    """Restore the earlier version in the field `name`, and back up the editor's unsaved `draft`."""
    answer = bench.open_answer()
    version = answer.version
    answer.restore_earlier_text(fields.get("name", ""), fields.get("draft"))
    if answer.version != version:  # without `again`, restoring the starter wouldn't update the progress
        bench.load_revision(again=True)
    return answer


def _handle_upload(bench: Workbench, fields: Fields) -> OpenAnswer:
    """Replace the answer with the uploaded `content`, and back up the editor's unsaved `draft`.

    `content` has one character for each byte.
    """
    answer = bench.open_answer()
    answer.load(fields.get("content", "").encode("latin-1", "replace"), fields.get("draft"))
    return answer


ACTIONS: dict[str, Callable[[Workbench, Fields], OpenAnswer]] = {
    "open": _handle_open,
    "save": _handle_save,
    "add-pay": _handle_add_pay,
    "go-back": _handle_restore,
    "load": _handle_upload,
}
