"""Draws the preview picture that chat programs show with a link to a page.

The picture has the page's title, its description and a story's timeline.

`files.py` calls `draw_preview_png` for each page. Pillow is optional, so it's imported only then. All sizes are
pixels.
"""

import re
import textwrap
from importlib.util import find_spec
from io import BytesIO
from typing import TYPE_CHECKING, NamedTuple

from jobqueue.display.timelines.thumbnail import HEIGHT, WIDTH

if TYPE_CHECKING:
    from PIL.ImageDraw import ImageDraw as Pen

SIZE = (1200, 630)

_MARGIN = 70
_TEXT_TOP = 50
_LINE_SPACING = 1.25
_PARAGRAPH_GAP = 18
_STRIP_TOP = 460
_STRIP_HEIGHT = 110
_PAPER = "#f5f2ea"
_INK = "#1f2328"
_FAINT = "#565b63"
_ATTRIBUTE = re.compile(r'([\w-]+)="([^"]*)"')


class TextStyle(NamedTuple):
    """The font size, color and line limits of a paragraph.

    Text beyond the limits is cut off.
    """

    font_size: int
    colour: str
    line_length: int  # in characters
    max_lines: int


_BRAND = TextStyle(font_size=34, colour=_FAINT, line_length=10, max_lines=1)
_TITLE = TextStyle(font_size=64, colour=_INK, line_length=32, max_lines=2)
_DESCRIPTION = TextStyle(font_size=34, colour=_FAINT, line_length=62, max_lines=3)


def is_pillow_installed() -> bool:
    """Return whether Pillow is installed."""
    return find_spec("PIL") is not None


def draw_preview_png(title: str, description: str, strip: str) -> bytes:
    """Return a page's link preview picture as PNG bytes.

    `strip` is a story's timeline, as the SVG that `strip_of` draws.
    """
    from PIL import Image, ImageDraw, ImageFont  # noqa: PLC0415 - comes with an extra

    image = Image.new("RGB", SIZE, _PAPER)
    pen = ImageDraw.Draw(image, "RGBA")
    top = _TEXT_TOP
    for text, style in (("jobkit", _BRAND), (title, _TITLE), (description, _DESCRIPTION)):
        for line in textwrap.wrap(text, style.line_length, max_lines=style.max_lines, placeholder=" ..."):
            pen.text((_MARGIN, top), line, style.colour, ImageFont.load_default(style.font_size))
            top += round(style.font_size * _LINE_SPACING)
        top += _PARAGRAPH_GAP
    _draw_timeline(pen, strip)

    png = BytesIO()
    image.save(png, "PNG")
    return png.getvalue()


def _draw_timeline(pen: "Pen", svg: str) -> None:
    """Draw an SVG's rectangles one by one, since Pillow can't read SVG."""
    from PIL import ImageColor  # noqa: PLC0415 - comes with an extra

    image_width, _ = SIZE
    x_scale = (image_width - 2 * _MARGIN) / WIDTH
    y_scale = _STRIP_HEIGHT / HEIGHT
    for rect in re.findall(r"<rect [^>]*>", svg):
        attributes = dict(_ATTRIBUTE.findall(rect))
        x = _MARGIN + float(attributes["x"]) * x_scale
        y = _STRIP_TOP + float(attributes["y"]) * y_scale
        width = float(attributes["width"]) * x_scale
        height = max(1, float(attributes["height"]) * y_scale)
        red, green, blue, *_ = ImageColor.getrgb(attributes["fill"])
        alpha = round(255 * float(attributes["opacity"]))
        pen.rectangle((x, y, x + width, y + height), (red, green, blue, alpha))
