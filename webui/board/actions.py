"""The POST route that changes a simulation, such as `/b/<code>/crash` with the form `target=A`.

It parses the form, and lets `changes.py` make the change. A plain form is then redirected to the changed
simulation's URL. The page's script asks for JSON instead, and goes on playing without a reload.
"""

from collections.abc import Mapping

from flask import Blueprint, Response, abort, jsonify, make_response, redirect, request
from werkzeug.wrappers import Response as BaseResponse

from jobqueue.simulation.saved_runs.recipe import MAX_PAYLOAD_CHARS, VERBS
from webui.board import changes
from webui.board.boards import Board
from webui.board.changes import RefusedError
from webui.board.drawers import render_invalid_settings
from webui.board.forms import parse_integer, parse_millis
from webui.board.free_parser import BadFormError, parse_rules
from webui.board.payload import build_player_payload
from webui.board.story_page import build_board_base_url, build_board_url, render_board

actions = Blueprint("actions", __name__)

_MAX_DELAY_MILLIS = 3_600_000
_FORK_VERBS = frozenset({"fork", "fork_rules", "switch", "compare", "drop"})
"""The actions on a simulation's forks. `VERBS` has the interventions in its world, such as "crash"."""


@actions.post("/b/<code>/<verb>")
def act(code: str, verb: str) -> Response | BaseResponse:
    """Apply a user's action, such as "crash" or "fork", to a simulation at the displayed step.

    If the action is rejected, the response says why.
    """
    if verb not in VERBS and verb not in _FORK_VERBS:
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
    if verb == "fork":
        response_data["said"] = (
            "Both queues are the same so far. Now change something: click a worker or a job."
        )
    return jsonify(response_data)


def _apply_action(board: Board, verb: str, form: Mapping[str, str]) -> Board:
    """Return the simulation with the action `verb` applied.

    The form's `target` names a fork, a worker, a job or a job type.
    """
    target = form.get("target", "")
    match verb:
        case "fork":
            return changes.fork_branch(board)
        case "fork_rules":
            return changes.fork_with_rules(board, parse_rules(form))
        case "switch":
            return changes.switch_branch(board, _parse_fork_index(board, target))
        case "compare":
            return changes.compare_with_branch(board, _parse_fork_index(board, target))
        case "drop":
            return changes.delete_branch(board, _parse_fork_index(board, target))
    arguments = _parse_submit_form(form) if verb == "submit" else {VERBS[verb][0].name: target}
    return changes.apply_user_action(board, verb, arguments)


def _parse_fork_index(board: Board, target: str) -> int:
    if target not in map(str, range(len(board.recipes))):
        raise RefusedError("There is no such fork.")
    return int(target)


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
    message = "Not forked: a setting has an invalid value."
    if not _wants_json():
        return _build_rejection_response(board, message)
    return make_response(
        jsonify({"said": message, "drawer": render_invalid_settings(board, form, errors)}), 422
    )


def _wants_json() -> bool:
    return request.accept_mimetypes.best == "application/json"
