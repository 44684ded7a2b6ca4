"""Adds security checks and headers to every request.

They control who can make changes, and what a page can load.
"""

from urllib.parse import urlsplit

from flask import Flask, Response, abort, current_app, request

_SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS"})


def install_guards(app: Flask) -> None:
    """Make the app reject unknown host names and cross-site writes, and add security headers."""
    app.before_request(_reject_unknown_host)
    app.before_request(_reject_cross_site_write)
    app.after_request(_add_security_headers)


def _reject_unknown_host() -> Response | None:
    """Reject a request whose Host header isn't in `ALLOWED_HOSTS`.

    This stops DNS rebinding: any domain can point to 127.0.0.1, and its pages could then use the board.
    """
    allowed = current_app.config["ALLOWED_HOSTS"]
    if allowed is None or _parse_host_name(request.host) in allowed:
        return None
    # Respond with plain text, because the links on an error page would contain the rejected name.
    text = f"This server doesn't accept the host name {request.host[:80]!a}, only {', '.join(allowed)}.\n"
    if "service" in current_app.extensions:
        text += "Behind a proxy, start it with --token-file and --prefix, which can be /.\n"
    return Response(text, 400, mimetype="text/plain")


def is_local_host() -> bool:
    """Return whether the request's host name means the browser's own machine."""
    host = _parse_host_name(request.host) or ""
    return host in {"localhost", "::1"} or host.startswith("127.") or host.endswith(".localhost")


def _parse_host_name(host: str) -> str | None:
    """Return the name in a Host header without the port, or None if the header is malformed."""
    try:
        return urlsplit(f"//{host}").hostname
    except ValueError:
        return None


def _reject_cross_site_write() -> None:
    """Reject a request that can change something if a page of another site sent it.

    Any page that the learner visits can post to this address.
    """
    if request.method in _SAFE_METHODS:
        return
    fetch_site = request.headers.get("Sec-Fetch-Site")
    origin = request.headers.get("Origin")
    # A client that isn't a browser sends neither header. "none" means that no page has caused the request.
    is_other_site = fetch_site is not None and fetch_site not in {"same-origin", "none"}
    is_other_origin = origin is not None and _parse_origin_host(origin) != request.host
    if is_other_site:
        abort(403, "This request came from a page of another site, so nothing was changed.")
    if is_other_origin:
        abort(
            403,
            "This request seems to come from a page of another site, because its Origin and Host headers "
            "differ. Nothing was changed. A proxy must pass on the browser's Host header, with its port. In "
            "nginx: proxy_set_header Host $http_host;",
        )


def _parse_origin_host(origin: str) -> str | None:
    """Return the host and port of an Origin header, or None if the header is malformed."""
    try:
        return urlsplit(origin).netloc or None
    except ValueError:
        return None


def build_content_policy(*, inline_styles: bool = False) -> str:
    """Return a Content-Security-Policy that forbids inline scripts and content from other hosts."""
    ancestors = " ".join(["'self'", *current_app.config["FRAME_ANCESTORS"]])
    styles = "'self' 'unsafe-inline'; frame-src 'self'" if inline_styles else "'self'"
    return (
        f"default-src 'none'; script-src 'self'; style-src {styles}; img-src 'self'; connect-src 'self'; "
        f"font-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors {ancestors}"
    )


def _add_security_headers(response: Response) -> Response:
    response.headers.setdefault("Content-Security-Policy", build_content_policy())
    response.headers["X-Content-Type-Options"] = "nosniff"
    response.headers["Referrer-Policy"] = "same-origin"
    if request.endpoint == "static" and response.mimetype == "font/woff2":
        # A font's name has its version. Without this, each page would show another font until it has asked.
        response.headers["Cache-Control"] = "private, max-age=31536000, immutable"
    elif request.endpoint != "static":
        # Otherwise the back button would show a cached board, in a state that it has left.
        response.headers.setdefault("Cache-Control", "no-store")
    return response
