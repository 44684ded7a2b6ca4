"""A page's preview picture: its title and description above a story's timeline. Drawn with Pillow."""

import re
import textwrap
from importlib.util import find_spec
from io import BytesIO

from jobqueue.simulation.drawing.thumbnail import HEIGHT, WIDTH

SIZE = (1200, 630)

_MARGIN = 70
_STRIP_TOP = 460
_STRIP_HEIGHT = 110
_PAPER = "#f5f2ea"
_INK = "#1f2328"
_FAINT = "#565b63"
_ATTRIBUTE = re.compile(r'([\w-]+)="([^"]*)"')


def can_draw() -> bool:
    """Return whether Pillow is installed."""
    return find_spec("PIL") is not None


def draw(title: str, description: str, strip: str) -> bytes:
    """Return a PNG; `strip` is a timeline as `strip_of` draws it."""
    from PIL import Image, ImageColor, ImageDraw, ImageFont  # noqa: PLC0415 - comes with an extra

    image = Image.new("RGB", SIZE, _PAPER)
    pen = ImageDraw.Draw(image, "RGBA")

    top = 50
    # `size` is the font's in pixels, and `letters` is how many fit on a line.
    for text, size, colour, letters, most_lines in (
        ("jobkit", 34, _FAINT, 10, 1),
        (title, 64, _INK, 32, 2),
        (description, 34, _FAINT, 62, 3),
    ):
        for line in textwrap.wrap(text, letters, max_lines=most_lines, placeholder=" ..."):
            pen.text((_MARGIN, top), line, colour, ImageFont.load_default(size))
            top += round(size * 1.25)
        top += 18

    # Pillow reads no SVG, so the strip's rectangles are drawn one by one.
    x_scale = (image.width - 2 * _MARGIN) / WIDTH
    y_scale = _STRIP_HEIGHT / HEIGHT
    for rect in re.findall(r"<rect [^>]*>", strip):
        bar = dict(_ATTRIBUTE.findall(rect))
        x = _MARGIN + float(bar["x"]) * x_scale
        y = _STRIP_TOP + float(bar["y"]) * y_scale
        width = float(bar["width"]) * x_scale
        height = max(1, float(bar["height"]) * y_scale)
        red, green, blue = ImageColor.getrgb(bar["fill"])[:3]
        pen.rectangle((x, y, x + width, y + height), (red, green, blue, round(255 * float(bar["opacity"]))))

    written = BytesIO()
    image.save(written, "PNG")
    return written.getvalue()
