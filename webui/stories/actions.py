"""The POST route that changes a simulation, such as `/b/<code>/crash` with the form `target=A`.

It parses the form, and lets `changes.py` make the change. A plain form is then redirected to the changed
simulation's URL. The page's script asks for JSON instead, and goes on playing without a reload.
"""

from collections.abc import Mapping

from flask import Blueprint, Response, abort, jsonify, make_response, redirect, request
from werkzeug.wrappers import Response as BaseResponse

from exercises.stories.saved_runs.recipe import MAX_PAYLOAD_CHARS, VERBS
from webui.stories import changes
from webui.stories.boards import Board
from webui.stories.changes import RefusedError
from webui.stories.drawers import render_invalid_settings
from webui.stories.forms import BadFormError, parse_integer, parse_millis, parse_rules
from webui.stories.payload import build_player_payload
from webui.stories.story_page import build_board_base_url, build_board_url, render_board

actions = Blueprint("actions", __name__)

_MAX_DELAY_MILLIS = 3_600_000


@actions.post("/b/<code>/<verb>")
def act(code: str, verb: str) -> Response | BaseResponse:
    """Apply a user's action, such as "crash", to a simulation at the displayed step.

    If the action is rejected, the response says why.
    """
    if verb not in VERBS and verb != "rules":
        abort(404, "There is no such action.")
    form = request.form.to_dict()
    board = Board.from_code(code, {**request.args, **form})
    try:
        changed = _apply_action(board, verb, form)
    except RefusedError as rejection:
        return _build_rejection_response(board, str(rejection))
    except BadFormError as invalid:
        return _build_bad_settings_response(board, form, invalid.errors)

    has_new_step = verb in VERBS and changed.position < len(changed.story.steps)
    if not _wants_json():
        # Without JavaScript, the page immediately shows the step that the action added.
        position = changed.position + 1 if has_new_step else changed.position
        return redirect(build_board_url(changed, position=position), 303)

    response_data = {
        "base": build_board_base_url(changed),
        "address": build_board_url(changed),
        "story": build_player_payload(changed.story, changed.position),
        "position": changed.position,
        "at": changed.at,
        "steps": has_new_step,
    }
    return jsonify(response_data)


def _apply_action(board: Board, verb: str, form: Mapping[str, str]) -> Board:
    """Return the simulation with the action `verb` applied.

    The form's `target` names a worker, a job or a job type.
    """
    if verb == "rules":
        return changes.change_rules(board, parse_rules(form))
    target = form.get("target", "")
    arguments = _parse_submit_form(form) if verb == "submit" else {VERBS[verb][0].name: target}
    return changes.apply_user_action(board, verb, arguments)


def _parse_submit_form(form: Mapping[str, str]) -> Mapping[str, object]:
    """Return the keyword arguments for `World.submit`, from the form of the panel "Submit a job"."""
    payload = form.get("payload", "")
    if len(payload) > MAX_PAYLOAD_CHARS:
        raise RefusedError(f"The payload has {len(payload)} characters, but the limit is {MAX_PAYLOAD_CHARS}.")
    try:
        priority = parse_integer(form.get("priority", "0"))
        delay = parse_millis(form.get("delay", "0"), 0, _MAX_DELAY_MILLIS)
    except ValueError as error:
        raise RefusedError(
            f"Not submitted: the priority or the delay isn't a valid number: {error}."
        ) from error
    return {
        "type": form.get("type", "").strip(),
        "payload": payload,
        "priority": priority,
        "delay_millis": delay,
        "tenant": form.get("tenant", "").strip() or "default",
    }


def _build_rejection_response(board: Board, message: str) -> Response:
    if _wants_json():
        return make_response(jsonify({"said": message, "drawer": None}), 409)
    return make_response(render_board(board, said=message), 409)


def _build_bad_settings_response(board: Board, form: Mapping[str, str], errors: Mapping[str, str]) -> Response:
    message = "Not started: a setting has an invalid value."
    if not _wants_json():
        return _build_rejection_response(board, message)
    return make_response(
        jsonify({"said": message, "drawer": render_invalid_settings(board, form, errors)}), 422
    )


def _wants_json() -> bool:
    return request.accept_mimetypes.best == "application/json"
