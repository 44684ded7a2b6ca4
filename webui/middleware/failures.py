"""The kit's error pages, with a title and an explanation for each HTTP status."""

from http import HTTPStatus
from typing import NamedTuple

from flask import Response, current_app, make_response, render_template, request
from werkzeug.exceptions import HTTPException, MethodNotAllowed


class ErrorText(NamedTuple):
    """The title and the explanation on an error page."""

    title: str
    text: str


_TEXT_BY_STATUS = {
    400: ErrorText(
        "This request can't be read",
        "It contains something that this page doesn't expect. Go back and reload the page.",
    ),
    401: ErrorText("Sign in first", "These pages need an operator's token."),
    403: ErrorText(
        "This isn't allowed from here", "Open the page directly, not from another site, and try again."
    ),
    404: ErrorText(
        "There's nothing here", "No page has this address. Check the address, or try one of these pages:"
    ),
    405: ErrorText("This address can't do that", "Go back and use the button on the page."),
    408: ErrorText("This took too long", "The request didn't arrive in time. Try again."),
    409: ErrorText("Somebody else changed this", "Go back and reload the page to see the change."),
    410: ErrorText("This is no longer here", "It was deleted to free up memory, or the board was restarted."),
    413: ErrorText(
        "This is too large", "The form contains too much data, so nothing was changed. Go back and shorten it."
    ),
    414: ErrorText("This address is too long", "Remove the extra text from the address, and try again."),
    415: ErrorText("This format can't be read", "Use the form on the page to send it."),
    422: ErrorText("This can't be done", "One of the values is invalid. Go back and correct it."),
    429: ErrorText("Too many requests", "Wait a moment, then try again."),
    500: ErrorText(
        "The kit has a bug",
        "It isn't your fault, and other pages still work. The board's terminal shows the details.",
    ),
    503: ErrorText("This can't be done just now", "Try again in a moment."),
}
_DEFAULT_TEXT = ErrorText("This didn't work", "Go back to the previous page.")
MAY_HAVE_GONE_THROUGH = "Your action may have gone through, so check before you repeat it."


def describe_http_error(error: HTTPException) -> ErrorText:
    """Return an error page's title and text. A description given at the `raise` replaces the usual text.

    >>> from werkzeug.exceptions import Gone, NotFound
    >>> describe_http_error(NotFound("There is no such job."))
    ErrorText(title="There's nothing here", text='There is no such job.')
    >>> describe_http_error(Gone()).text
    'It was deleted to free up memory, or the board was restarted.'
    """
    title, text = _TEXT_BY_STATUS.get(error.code or 500, _DEFAULT_TEXT)
    if isinstance(error, MethodNotAllowed) and error.valid_methods:
        text = f"It accepts only {' and '.join(sorted(error.valid_methods))} requests. {text}"
    if has_own_description(error) and error.description:
        text = error.description
    return ErrorText(title, text)


def has_own_description(error: HTTPException) -> bool:
    """Return whether an error was raised with a description of its own.

    Werkzeug's default description is a class attribute, so it doesn't count.
    """
    return "description" in vars(error)


def render_error_page(code: int, title: str, text: str, suggested: dict[str, str] | None = None) -> Response:
    """Return an error page with this status, title and text.

    An htmx request gets only the error card. `suggested` maps titles to addresses that the visitor may have
    meant.
    """
    is_live = "service" in current_app.extensions and f"{request.path}/".startswith("/live/")
    if is_live and request.method == "POST" and code == HTTPStatus.INTERNAL_SERVER_ERROR:
        text += f" {MAY_HAVE_GONE_THROUGH}"
    # An action has redirected to this page, and the operator must still learn its result.
    if is_live and (notice := current_app.extensions["service"].notices.find(request.args.get("notice", ""))):
        text = f"{notice.text} The page that follows can't be shown: {text}"
    page = render_template(
        "problem.html", code=code, title=title, text=text, is_live=is_live, suggested=suggested
    )
    return make_response(page, code)


def is_htmx_request() -> bool:
    """Return whether htmx sent the request, and so expects a part of a page."""
    return request.headers.get("HX-Request") == "true"
