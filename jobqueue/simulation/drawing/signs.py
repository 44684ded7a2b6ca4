"""The small pieces of a picture on a time axis, as SVG: texts, badges, icons, and the signs of pins."""

from jobqueue.simulation.drawing.icons import SYMBOLS, symbol
from jobqueue.simulation.drawing.rows import FAILED, Line, Pin, width_of
from jobqueue.simulation.drawing.svg import tag


def percent(part: float) -> str:
    """Return a part of the picture's width or height as a coordinate."""
    return f"{round(part * 100, 2):g}%"


def text(words: str, cls: str, x: object, y: float, anchor: str = "middle") -> str:
    """Return one line of text, centred on the height `y`."""
    return tag("text", words, cls=cls, x=x, y=y + 4, **{"text-anchor": anchor})


def label(words: str, cls: str, x: int, anchor: str) -> str:
    """Return a text of one or two lines, centred on the height of its lane."""
    upper, _, lower = words.partition("\n")
    if not lower:
        return text(words, cls, x, 0, anchor)

    # The lane's own line would run between the two.
    width = round(label_width(words))
    left = x - width if anchor == "end" else x
    cover = tag("rect", cls="tl-outside", x=left, y=-2, width=width, height=4)
    return cover + text(upper, f"{cls} tl-pair", x, -7, anchor) + text(lower, f"{cls} tl-pair", x, 6, anchor)


def label_width(words: str) -> float:
    """Return the width of a label's longest line."""
    return max(width_of(line) for line in words.split("\n"))


def upright(x: str, top: object, bottom: object, cls: str) -> str:
    """Return a vertical line."""
    return tag("line", cls=cls, x1=x, x2=x, y1=top, y2=bottom)


def icon(name: str, cls: str, middle: float) -> str:
    """Return a symbol such as "face-frozen", centred on the pixel `middle`."""
    family, _, _ = name.partition("-")
    return symbol(name, f"tl-{family} {cls}", x=middle - 12, y=-12, width=24, height=24)


def badge(words: str, look: str, middle: float, width: float) -> str:
    """Return words on a coloured pill."""
    left = round(middle - width / 2)
    pill = tag("rect", cls=f"tl-badge tl-{look}", x=left, y=-9, width=round(width), height=18, rx=9)
    return pill + text(words, f"tl-on tl-{look}", round(middle), 0)


def sign_of(pin: Pin, left: float) -> str:
    """Return a pin's numbered disc and its icon or badge, starting at the pixel `left`."""
    disc = badge(str(pin.number), "mark", left + pin.disc_width / 2, pin.disc_width) if pin.number else ""
    middle = round(left + (pin.disc_width + pin.width) / 2)
    cls = f"tl-{pin.look}"

    if pin.sign in SYMBOLS:
        corner = 12 if pin.sign.startswith("face") else 6
        behind = tag("rect", cls=f"tl-sign {cls}", x=middle - 11.5, y=-11.5, width=23, height=23, rx=corner)
        return disc + behind + icon(pin.sign, cls, middle)
    if not pin.sign:
        return disc
    if pin.is_minor:
        return disc + text(pin.sign, cls, middle, 0)
    return disc + badge(pin.sign, pin.look, middle, pin.sign_width)


def small_sign_of(pin: Pin) -> str:
    """Return a pin's sign for a thin lane: a cross for a failure, and otherwise a dot."""
    if pin.sign == FAILED:
        return tag("path", cls=f"tl-rule tl-{pin.look}", d="M2 -3l6 6m0 -6l-6 6")
    return tag("circle", cls=f"tl-badge tl-{pin.look}", cx=5, r=3)


def for_guess(line: Line, shapes: str) -> str:
    """Return a line's shapes; hidden, if the line stands for a guess. The page shows the reader's."""
    if line.guess is None:
        return shapes
    return tag("g", raw=shapes, hidden="", **{"data-guessed": str(line.guess)})
