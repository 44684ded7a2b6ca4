"""The icons of jobs and the faces of workers, shared by stories, missions, lessons and the live pages.

Each is SVG shapes without colors, drawn around the point (0, 0) unless `_VIEW_BOXES` says otherwise. To give a
job type an icon of its own, add its shapes to `_ICONS` and a row to `_JOB_KINDS`.
"""

from typing import NamedTuple

from jobqueue.display.svg import tag

_ICONS = {
    "mail": '<path d="M-13-9h26v18h-26zM-13-9l13 10 13-10" />',
    "photo": '<path d="M-13-10h26v20h-26zM-13 7l9-9 7 7 4-4 6 6" />',
    "invoice": '<circle r="14" /><path d="M4.5-4C3-7.5-4.5-7-4.5-3S4.5-1 4.5 3-3 7.5-4.5 4M0-9V9" />',
    "card": '<path d="M-14-9h28v18h-28zM-14-3h28M-9 4h6" />',
    "film": '<path d="M-13-10h26v20h-26zM-7-10v20M7-10v20M-13 0h6M7 0h6" />',
    "report": '<path d="M-12 12h24M-7 12v-9M0 12v-22M7 12v-15" />',
    "code": '<path d="M-10-1h20v13h-20zM-6-1v-5a6 6 0 0 1 12 0v5" />',
    "parcel": '<path d="M-13-7 0-13l13 6v14L0 13l-13-6zM-13-7 0-1l13-6M0-1v14" />',
    "job": '<path d="M-10-13H4l6 6v20h-20zM-5-1H5M-5 6H5" />',
    "heart": '<path d="M0 9C-16-2-7-14 0-5 7-14 16-2 0 9z" fill="currentColor" />',
    "purse": '<path d="M-3-5C-13 3-10 10 0 10S13 3 3-5zM-3-5l-2-5H5L3-5" />',
    "server": '<path d="M26 4h68v19H26zM26 29h68v19H26zM36 13.5h1M36 38.5h1M60 13.5h24M60 38.5h24" />',
    "broken": '<path d="M-3-11l-12 2 3 20 11-2-4-5 5-5-5-4zM4-10l11 2-3 20-9-2-3-5 6-4-4-5z" />',
    "bank": '<path d="M6 20 60 3l54 17zM18 26v17M39 26v17M60 26v17M81 26v17M102 26v17M6 49h108" />',
    "store": '<ellipse cy="-9" rx="12" ry="4"/><path d="M-12-9v18a12 4 0 0 0 24 0V-9M-12 0a12 4 0 0 0 24 0"/>',
    "source": '<path d="M-6-8l-8 8 8 8M6-8l8 8-8 8" />',
    "person": '<circle cy="-6" r="6" /><path d="M-12 14a12 11 0 0 1 24 0" />',
    "clock": '<circle r="13" /><path d="M0-7v7l5 4" />',
    "lost": '<path d="M-9 18V0M-16 6l7-7 7 7M2-17l13 13M15-17 2-4" />',
}
_FACES = {
    "working": '<path d="M-16-6v2M6-6v2" stroke-width="7" /><path d="M-14 11q9 8 19 0" />',
    "idle": '<path d="M-11-7v2M11-7v2" stroke-width="7" /><path d="M-8 14H8" />',
    "looking": (
        '<circle cx="-13" cy="-6" r="9" /><circle cx="10" cy="-6" r="9" />'
        '<path d="M-16-6h.1M7-6h.1" stroke-width="7" />'
        '<path d="M-8 17H4" />'
    ),
    "failed": '<path d="M-16-10l8 5-8 5M16-10l-8 5 8 5M-9 16q9-8 18 0" />',
    "refused": (
        '<circle cx="-11" cy="-7" r="7" /><circle cx="11" cy="-7" r="7" />'
        '<path d="M-11-7h.1M11-7h.1" />'
        '<ellipse cy="15" rx="4" ry="6" />'
    ),
    "frozen": '<path d="M-18-5q6 6 12 0M6-5q6 6 12 0M-5 14h10" />',
    "zombie": '<circle cx="-11" cy="-7" r="7" /><path d="M-12-6h.1M6-6h12M-13 14h26M-7 10v8M0 10v8M7 10v8" />',
    "crashed": '<path d="M-16-11l10 10m0-10-10 10M6-11l10 10m0-10L6-1M-10 15l5-3 5 3 5-3 5 3" />',
    "starting": '<path d="M-13 0h.1M0 0h.1M13 0h.1" stroke-width="7" />',
}
_VIEW_BOXES = {"heart": "-12 -12 24 24", "purse": "-12 -12 24 24", "server": "0 0 120 52", "bank": "0 0 120 52"}
"""The view boxes of the icons that aren't 48 units square."""


class Symbol(NamedTuple):
    """The SVG `viewBox` and shapes of a job's icon or a worker's face."""

    view_box: str
    shapes: str


SYMBOLS = {
    **{
        f"icon-{name}": Symbol(_VIEW_BOXES.get(name, "-24 -24 48 48"), shapes)
        for name, shapes in _ICONS.items()
    },
    **{f"face-{name}": Symbol("-40 -40 80 80", shapes) for name, shapes in _FACES.items()},
}
"""All symbols, by the id that each has in a page, such as "icon-mail" or "face-frozen"."""


class JobKind(NamedTuple):
    """The icon and the wording that pictures use for a job type.

    `icon` is a key of `_ICONS`, `noun` names such a job, and `action` says what its worker does.
    """

    icon: str
    noun: str
    action: str


_JOB_KINDS = {
    "mail": JobKind("mail", "email", "sends the email"),
    "email": JobKind("mail", "email", "sends the email"),
    "invoice": JobKind("invoice", "invoice", "sends the invoice"),
    "charge": JobKind("card", "charge", "charges the card"),
    "payment": JobKind("card", "payment", "makes the payment"),
    "resize": JobKind("photo", "picture", "stores the picture"),
    "thumb": JobKind("photo", "thumbnail", "stores the thumbnail"),
    "film": JobKind("film", "film", "stores the film"),
    "report": JobKind("report", "report", "sends the report"),
    "export": JobKind("report", "export", "stores the export"),
    "code": JobKind("code", "code", "sends the code"),
    "parcel": JobKind("parcel", "parcel", "ships the parcel"),
}


def kind_of(job_type: str) -> JobKind:
    """Return the icon and the wording for a job type.

    An unknown type gets a generic icon.
    """
    return _JOB_KINDS.get(job_type, JobKind("job", job_type, "does the work"))


def symbol(name: str, cls: str = "", **attributes: object) -> str:
    """Render an icon or a face, such as "face-frozen", as a self-contained `<svg>` element.

    This is for pictures that are shown outside of a page.
    """
    box, shapes = SYMBOLS[name]
    return tag("svg", "", raw=shapes, cls=cls, viewBox=box, **attributes)
