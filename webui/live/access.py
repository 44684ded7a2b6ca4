"""Access to the live pages: with the board's key (`key_gate.py`), or with an operator's token.

The token comes in a cookie that no script can read, no other site's page can send along, and no other server on
this host receives.
"""

from flask import Blueprint, Response, abort, current_app, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from jobqueue import StoreError
from jobqueue.errors import PERHAPS_DONE, UNCHANGED
from webui.api.calls import get_service
from webui.middleware.auth import Grant, Role
from webui.middleware.failures import MAY_HAVE_GONE_THROUGH, render_error_page
from webui.middleware.prefix import get_public_root, new_session_root
from webui.middleware.security import is_local_host

live = Blueprint("live", __name__, url_prefix="/live")

COOKIE = "jobkit_token"
MAX_FORM_BYTES = 1024 * 1024
"""An operator's largest form. It holds any payload that a page shows, at up to 12 encoded bytes a character."""
_WITHOUT_SIGN_IN = frozenset({"live.sign_in", "live.enter"})
"""The endpoints that need no sign-in: the form, and the POST that it sends."""


@live.before_request
def _require_operator() -> BaseResponse | None:
    """Allow an operator's request, and redirect everybody else to the sign-in page."""
    access = get_service().access
    if not access.accepts_address(request.remote_addr):
        abort(403, "No tokens are configured, so you can only open these pages on the server's own machine.")
    if request.endpoint in _WITHOUT_SIGN_IN:
        return None
    if find_operator_grant() is not None:
        request.max_content_length = max(MAX_FORM_BYTES, request.max_content_length or 0)
        request.max_form_memory_size = request.max_content_length  # older Werkzeugs apply it to every form
        return None
    if request.method not in {"GET", "HEAD"} or request.endpoint == "live.stream":
        abort(401, "Sign in first.")  # only a page that a person looks at is redirected
    return redirect(url_for("live.sign_in"), 303)


def find_operator_grant() -> Grant | None:
    """Return the permissions of the operator who makes this request, or None if no operator is signed in."""
    if current_app.config["HAS_KEY"]:
        return Grant("operator on this machine", Role.OPERATOR)
    found = get_service().access.find_grant(request.cookies.get(COOKIE, ""))
    return found if found is not None and _is_operator_of_all_tenants(found) else None


def get_operator_grant() -> Grant:
    """Return the current operator's permissions, in a route that only signed-in operators can reach."""
    found = find_operator_grant()
    assert found is not None, "_require_operator admits nobody else"  # noqa: S101 - for the type checker
    return found


def _is_operator_of_all_tenants(found: Grant) -> bool:
    # The pages show all tenants together, so a token limited to some tenants is only for the API.
    return found.role is Role.OPERATOR and found.tenants is None


@live.get("/sign-in")
def sign_in() -> BaseResponse | str:
    """Show the sign-in form, which asks for an operator's token."""
    if current_app.config["HAS_KEY"]:  # key.js has brought the browser here
        return redirect(url_for("live.overview"), 303)
    return render_template("live/sign_in.html", is_wrong=False)


@live.post("/sign-in")
def enter() -> BaseResponse | tuple[str, int]:
    """Sign in by checking the submitted token and storing it in a session cookie."""
    token = request.form.get("token", "").strip()
    found = get_service().access.find_grant(token)
    if found is None or not _is_operator_of_all_tenants(found):
        return render_template("live/sign_in.html", is_wrong=True), 401
    # A secure cookie goes only to servers with this host's certificate, unless the host is the browser's own.
    has_own_host = _uses_tls() and not is_local_host()
    path = f"{get_public_root() if has_own_host else new_session_root()}live/"
    response = redirect(path, 303)
    response.set_cookie(COOKIE, token, path=path, httponly=True, samesite="Strict", secure=_uses_tls())
    return response


def _uses_tls() -> bool:
    """Return whether the browser uses TLS, either to this server or to a proxy in front of it.

    The headers can be forged, but a forged header harms only its sender.
    """
    headers = (request.headers.get(name, "") for name in ("Origin", "X-Forwarded-Proto"))
    return request.is_secure or any(value.startswith("https") for value in headers)


@live.context_processor
def _build_layout_context() -> dict[str, object]:
    return {
        "can_sign_out": not current_app.config["HAS_KEY"],
        "has_token_file": get_service().access.is_configured,
        "store": get_service().store,
        "max_form_bytes": MAX_FORM_BYTES,
    }


@live.post("/sign-out")
def leave() -> BaseResponse:
    """Sign out by deleting the cookie that holds the token."""
    response = redirect(url_for("live.overview"), 303)
    response.delete_cookie(COOKIE, path=url_for("live.overview"), httponly=True, samesite="Strict")
    return response


@live.errorhandler(StoreError)
def _render_store_outage_page(error: StoreError) -> Response:
    text = str(error)
    if request.method == "GET":  # the outcome of a read would seem to be that of the action before it
        text = text.partition(f"; {UNCHANGED}")[0].partition(f"; {PERHAPS_DONE}")[0]
    elif UNCHANGED not in text:
        text = text.removesuffix(f"; {PERHAPS_DONE}").removesuffix(".") + f". {MAY_HAVE_GONE_THROUGH}"
    response = render_error_page(503, "The queue isn't responding", f"{text.removesuffix('.')}.")
    if request.method == "GET":
        response.headers["Refresh"] = "5"  # an error page has no script that reloads it
    return response
