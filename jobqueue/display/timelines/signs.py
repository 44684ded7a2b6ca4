"""The small pieces of a picture on a time axis, as SVG: texts, badges, icons, and the signs of pins.

Positions are in pixels. The height 0 is a lane's center line, because the callers wrap each piece in an `<svg>`
whose origin is there (`Canvas.anchored`). The `tl-` classes are in `time_axis_style.py`.

A *lane* is one horizontal track of the picture, and a *look* names a color: "dead" gives the class `tl-dead`.
A `Pin` marks one instant on a lane. From left to right it shows a disc with its `number`, unless that is 0, and
its `sign`, which is an icon's name or a word. The word is on a badge, or bare if the pin `is_minor`. A pin with
a `pile` shows that many small squares instead, one for each attempt that is too short to draw.
"""

from dataclasses import replace

from jobqueue.display.icons import SYMBOLS, symbol
from jobqueue.display.svg import tag
from jobqueue.display.timelines.rows import (
    CENTRED,
    FAILED,
    ICON_SIZE,
    PILE_PITCH,
    PILE_ROWS,
    Line,
    Pin,
    PinLook,
    width_of,
)

UPPER_LINE_Y = -7
"""The height of the first line of a text that has two."""
_LINE_HEIGHT = 13
_BASELINE = 4  # SVG places a text by its baseline, which is this far below its middle
_BADGE_HEIGHT = 18


def text(words: str, cls: str, x: float | str, y: float | str, anchor: str = "middle") -> str:
    """Render one line of SVG text, vertically centered on `y`.

    `y` is a number of pixels, or a string with a percentage.
    """
    if isinstance(y, str):  # pixels can't be added to a percentage
        return tag("text", words, cls=cls, x=x, y=y, dy=_BASELINE, **{"text-anchor": anchor})
    return tag("text", words, cls=cls, x=x, y=y + _BASELINE, **{"text-anchor": anchor})


def stacked(words: str, cls: str, x: float, top: float, anchor: str = "middle") -> str:
    """Render a multi-line label as SVG, with its first line vertically centered on `top`."""
    lines = enumerate(words.split("\n"))
    return "".join(text(line, cls, round(x), top + _LINE_HEIGHT * number, anchor) for number, line in lines)


def label(words: str, cls: str, x: int, anchor: str) -> str:
    """Render a label of one or two lines as SVG, vertically centered on its lane."""
    upper, _, lower = words.partition("\n")
    if not lower:
        return text(words, cls, x, 0, anchor)

    # The lane's own line would run between the two lines, so a rectangle covers it.
    width = round(label_width(words))
    left = x - width if anchor == "end" else x
    cover = tag("rect", cls="tl-outside", x=left, y=-2, width=width, height=4)
    first = text(upper, f"{cls} tl-pair", x, UPPER_LINE_Y, anchor)
    second = text(lower, f"{cls} tl-pair", x, UPPER_LINE_Y + _LINE_HEIGHT, anchor)
    return cover + first + second


def label_width(words: str) -> float:
    """Return the width of a label's longest line."""
    return max(width_of(line) for line in words.split("\n"))


def upright(x: str, top: float | str, bottom: float | str, cls: str) -> str:
    """Render a vertical SVG line."""
    return tag("line", cls=cls, x1=x, x2=x, y1=top, y2=bottom)


def icon(name: str, cls: str, middle: float) -> str:
    """Render an icon or a face, such as "face-frozen", as SVG that is centered on the pixel `middle`."""
    family, _, _ = name.partition("-")
    half = ICON_SIZE // 2
    return symbol(name, f"tl-{family} {cls}", x=middle - half, y=-half, width=ICON_SIZE, height=ICON_SIZE)


def badge(words: str, look: PinLook, middle: float, width: float) -> str:
    """Render a text on a colored, rounded rectangle as SVG, centered on the pixel `middle`."""
    left = round(middle - width / 2)
    radius = _BADGE_HEIGHT // 2
    pill = tag(
        "rect",
        cls=f"tl-badge tl-{look}",
        x=left,
        y=-radius,
        width=round(width),
        height=_BADGE_HEIGHT,
        rx=radius,
    )
    return pill + text(words, f"tl-on tl-{look}", round(middle), 0)


def sign_of(pin: Pin, left: float) -> str:
    """Render an event marker's circled number and its icon or badge as SVG, starting at the pixel `left`."""
    if pin.scale != 1:
        unscaled = sign_of(replace(pin, scale=1), 0)
        return tag("g", raw=unscaled, transform=f"translate({round(left)}) scale({pin.scale})")

    if pin.pile:
        return _render_attempt_squares(pin, left)

    disc = badge(str(pin.number), "mark", left + pin.disc_width / 2, pin.disc_width) if pin.number else ""
    if not pin.sign:
        return disc

    middle = round(left + (pin.disc_width + pin.width) / 2)  # of the sign, which follows the disc
    cls = f"tl-{pin.look}"
    if pin.sign in SYMBOLS:
        return disc + _render_framed_icon(pin.sign, cls, middle)
    if pin.is_minor:
        return disc + text(pin.sign, cls, middle, 0)
    return disc + badge(pin.sign, pin.look, middle, pin.sign_width)


def _render_framed_icon(name: str, cls: str, middle: int) -> str:
    """Render a worker's face in a circle, or a job's icon in a rounded square."""
    size = ICON_SIZE - 1
    radius = ICON_SIZE // 2 if name.startswith("face") else 6
    frame = tag(
        "rect", cls=f"tl-sign {cls}", x=middle - size / 2, y=-size / 2, width=size, height=size, rx=radius
    )
    return frame + icon(name, cls, middle)


def _render_attempt_squares(pin: Pin, left: float) -> str:
    """Render a grid of small squares, one for each of the pin's attempts that is too short to draw as a bar."""
    top = -min(pin.pile, PILE_ROWS) * PILE_PITCH // 2
    side = PILE_PITCH - 1
    squares = []
    for number in range(pin.pile):
        column, row = divmod(number, PILE_ROWS)
        x = column * PILE_PITCH
        y = top + row * PILE_PITCH
        squares.append(f"M{x} {y}h{side}v{side}h-{side}z")

    # The lane's own line would show between the squares.
    cover = tag("rect", cls="tl-queue", x=-1, y=-4, width=pin.width + 4, height=8)
    shape = tag("path", cls=f"tl-badge tl-{pin.look}", d="".join(squares))
    return tag("g", raw=cover + shape, transform=f"translate({round(left)})")


def small_sign_of(pin: Pin) -> str:
    """Render an event marker for a thin lane, as a cross for a failure and otherwise as a dot."""
    if pin.sign == FAILED:
        left = -3 if pin.side == CENTRED else 2
        return tag("path", cls=f"tl-rule tl-{pin.look}", d=f"M{left} -3l6 6m0 -6l-6 6")
    return tag("circle", cls=f"tl-badge tl-{pin.look}", cx=5, r=3)


def for_guess(line: Line, shapes: str) -> str:
    """Wrap a vertical line's SVG in a hidden group if the line shows an answer that the reader can guess.

    A story asks its reader to guess the answer, and `line.guess` says which option this vertical line shows.
    `webui/static/js/stage/page.js` finds the reader's own guess by `data-guessed`, and shows it.
    """
    if line.guess is None:
        return shapes
    return tag("g", raw=shapes, hidden="", **{"data-guessed": str(line.guess)})
