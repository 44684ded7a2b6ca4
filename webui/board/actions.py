"""The POST routes that change a simulation. Each redirects to the URL of the changed simulation."""

from collections.abc import Mapping
from typing import Any

from flask import Blueprint, Response, abort, jsonify, make_response, redirect, request
from werkzeug.wrappers import Response as BaseResponse

from jobqueue.simulation.saved_runs.recipe import MOST_PAYLOAD, VERBS
from webui.board.boards import Board, RefusedError
from webui.board.drawers import render_invalid_settings
from webui.board.forms import millis, whole
from webui.board.free_form import read_rules
from webui.board.pages import address_of, render_board
from webui.board.payload import payload_of

actions = Blueprint("actions", __name__)

_LONGEST_DELAY_MILLIS = 3_600_000
_BRANCHES = frozenset({"fork", "fork_rules", "switch", "compare", "drop"})


@actions.post("/b/<code>/<verb>")
def act(code: str, verb: str) -> Response | BaseResponse:
    """Apply one action to a simulation at the displayed step; if it is refused, the page says why."""
    if verb not in VERBS and verb not in _BRANCHES:
        abort(404, "There is no such action.")
    form = request.form.to_dict()
    board = Board.from_code(code, {**request.args, **form})
    errors: dict[str, str] = {}
    try:
        if verb in _BRANCHES:
            changed = _branched(board, verb, form, errors)
        else:
            changed = board.do(verb, _arguments(verb, form))
    except RefusedError as refusal:
        return _refused(board, str(refusal), errors, form)

    has_new_step = verb in VERBS and changed.position < len(changed.story.steps)
    if _wants_json():
        details = {
            "base": address_of(changed, query=False),
            "address": address_of(changed),
            "story": payload_of(changed.story, changed.position),
        }
        if verb == "fork":
            details["said"] = "Both queues are the same so far. Now change something: click a worker or a job."
        return jsonify(details | {"position": changed.position, "at": changed.at, "steps": has_new_step})
    # Without a script the step that the action has brought is shown at once.
    position = changed.position + 1 if has_new_step else changed.position
    return redirect(address_of(changed, position=position), 303)


def _branched(board: Board, verb: str, form: Mapping[str, str], errors: dict[str, str]) -> Board:
    """Return the simulation after an action on its forks. Errors in a form of rules are added to `errors`."""
    numbers = {str(number): number for number in range(len(board.recipes))}
    number = numbers.get(form.get("target", ""), -1)  # `Board` refuses -1 as no such fork
    match verb:
        case "fork":
            return board.fork()
        case "fork_rules":
            rules = read_rules(form, errors)
            if rules is None:
                raise RefusedError("Not forked: a setting needs another look.")
            return board.fork_with_rules(rules)
        case "switch":
            return board.switch(number)
        case "compare":
            return board.compare(number)
    return board.drop(number)


def _arguments(verb: str, form: Mapping[str, str]) -> dict[str, Any]:
    """Return the keyword arguments for the `World` method `verb`, parsed from the form."""
    if verb != "submit":
        # Every other verb has one parameter: a worker, a job or a type.
        return {VERBS[verb][0].name: form.get("target", "")}
    payload = form.get("payload", "")
    if len(payload) > MOST_PAYLOAD:
        raise RefusedError(f"The payload has {len(payload)} characters; at most {MOST_PAYLOAD} fit.")
    try:
        priority = whole(form.get("priority", "0"))
        delay = millis(form.get("delay", "0"), 0, _LONGEST_DELAY_MILLIS)
    except ValueError as wrong:
        raise RefusedError(
            f"Not submitted: priority and delay are numbers, and this one is not right: {wrong}."
        ) from wrong
    tenant = form.get("tenant", "").strip() or "default"
    return {
        "type": form.get("type", "").strip(),
        "payload": payload,
        "priority": priority,
        "delay_millis": delay,
        "tenant": tenant,
    }


def _refused(board: Board, why: str, errors: Mapping[str, str], form: Mapping[str, str]) -> Response:
    if _wants_json():
        drawer = render_invalid_settings(board, form, errors) if errors else None
        return make_response(jsonify({"said": why, "drawer": drawer}), 422 if errors else 409)
    return make_response(render_board(board, said=why), 409)


def _wants_json() -> bool:
    return request.accept_mimetypes.best == "application/json"
