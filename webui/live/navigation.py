"""What the live pages' routes share: finding a job, building a URL, and redirecting with a notice.

The live pages show a real queue, which `get_service()` holds. A *notice* is a message about the result of a
button.
The server keeps it, and the redirect's URL has only its key. The pages are drawn from *snapshots* of the queue,
which are reused for a moment.
"""

from urllib.parse import urlencode

from flask import abort, redirect, request, url_for
from werkzeug.wrappers import Response

from jobqueue import JobView, UnknownJobError
from webui.api.calls import get_service
from webui.live.notices import Notice


def get_job_or_404(job_id: str) -> JobView:
    """Return the job with this id, or abort with a 404 page."""
    try:
        return get_service().queue.view(job_id)
    except UnknownJobError:
        abort(404, "There is no such job, or it finished long ago and has been deleted.")


def build_page_url(endpoint: str, **values: str | None) -> str:
    """Return an endpoint's URL, with the non-empty `values` as its query."""
    query = {name: value for name, value in values.items() if value}
    path = url_for(endpoint)
    return f"{path}?{urlencode(query)}" if query else path


def redirect_with_notice(
    url: str, text: str, *, is_refusal: bool = False, typed: dict[str, str] | None = None
) -> Response:
    """Redirect to `url`, where `text` is shown as a notice. `typed` refills a form there."""
    get_service().snapshots.clear_cache()  # so that the page shows the action's effect
    key = get_service().notices.add(text, is_refusal=is_refusal, typed=typed)
    separator = "&" if "?" in url else "?"
    return redirect(f"{url}{separator}notice={key}", 303)


def find_current_notice() -> Notice | None:
    """Return the notice about the action that redirected to this page, or None."""
    return get_service().notices.find(request.args.get("notice", ""))
