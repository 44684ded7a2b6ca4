"""Draws the pins of one lane with their texts, as SVG.

`labels.py` picks one of the public functions by the lane's height.

A pin is a marker for an event, such as a frozen face with the text "A is frozen" (see `rows.Pin`).
`pin_layout.py` places the markers. Their texts get the room that is left, the most important pin's first.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from jobqueue.display.timelines import signs
from jobqueue.display.timelines.canvas import Canvas, text_beside
from jobqueue.display.timelines.pin_layout import PlacedPin, at_its_instant, place_pins
from jobqueue.display.timelines.room import Room
from jobqueue.display.timelines.rows import AFTER, BEFORE, CENTRED, FAILED, ICON_SIZE, Lane, Pin

# On an axis of at least this many pixels, a tall lane's pins are enlarged by this factor.
_WIDE_AXIS = 500
_WIDE_AXIS_PIN_SCALE = 1.5
# In pixels, for the texts below pins.
_GAP_BETWEEN_TEXTS = 14  # any closer, and two texts read as one sentence
_GAP_TO_EDGE = 4
_BELOW_ICON = 10  # from an icon's lower edge to the middle of the first line


def small_pins(canvas: Canvas, lane: Lane, y: float) -> Iterator[str]:
    """Yield the SVG of the event markers on a thin lane, without labels.

    Only the markers that show how a job or an attempt ends are drawn.
    """
    for pin in lane.pins:
        if pin.side == AFTER or pin.sign == FAILED:
            yield canvas.anchored(pin.at, y, signs.small_sign_of(pin))


def pins_with_text_beside(canvas: Canvas, lane: Lane, room: Room, y: float) -> Iterator[str]:
    """Yield the SVG of each event marker on a lane of ordinary height, with its label beside it.

    The pixels of the markers and the labels are reserved in `room`.
    """
    halo = "tl-halo tl-light" if lane.is_outside else "tl-halo"
    pins = [_center_marker_on_short_bar(canvas, pin, lane) for pin in lane.pins]
    for place in place_pins(canvas, pins, room):
        pin = place.pin
        x = canvas.x(pin.at)
        text = text_beside(
            pin.words, f"{halo} tl-{pin.look}", room, left=place.left, right=place.right, origin=x
        )
        yield canvas.anchored(pin.at, y, signs.sign_of(pin, place.left - x) + text)


def _center_marker_on_short_bar(canvas: Canvas, pin: Pin, lane: Lane) -> Pin:
    """Return an event marker (pin) moved to the middle of its bar if it's too wide for that bar.

    Only a marker that is drawn inside the end of a bar is moved.
    """
    if pin.side != BEFORE:
        return pin
    for span in lane.spans:
        is_its_bar = not span.is_line and span.end == pin.at
        if is_its_bar and at_its_instant(canvas, pin).left < canvas.x(span.start):
            return replace(pin, at=(span.start + span.end) // 2, side=CENTRED)
    return pin


def pins_with_text_below(canvas: Canvas, lane: Lane, room: Room, y: float) -> Iterator[str]:
    """Yield the SVG of each event marker on a tall lane, with its label below it.

    The markers' pixels are reserved in `room`. The labels have a separate line.
    """
    scale = _WIDE_AXIS_PIN_SCALE if canvas.width >= _WIDE_AXIS else 1
    placed = place_pins(canvas, [replace(pin, scale=scale) for pin in lane.pins], room)

    # Each text takes half of `_GAP_BETWEEN_TEXTS` on either side, which is more than the picture's edge needs.
    overhang = _GAP_BETWEEN_TEXTS / 2 - _GAP_TO_EDGE
    text_room = Room(canvas.left - overhang, canvas.right + overhang)
    for index, place in enumerate(placed):
        pin = place.pin
        x = canvas.x(pin.at)
        text = _render_text_below_marker(place, text_room, origin=x, unlabelled=placed[index + 1 :])
        yield canvas.anchored(pin.at, y, signs.sign_of(pin, place.left - x) + text)


def _render_text_below_marker(
    place: PlacedPin, room: Room, *, origin: float, unlabelled: Sequence[PlacedPin]
) -> str:
    """Render the label below an event marker as SVG, or return "" if no wording of the label fits.

    The position is relative to the pixel `origin`. Space is left for the labels of the markers in `unlabelled`,
    which are rendered later.
    """
    pin = place.pin
    sign_x = _compute_icon_center_x(place)
    neighbor_xs = [_compute_icon_center_x(other) for other in unlabelled if other.pin.words]
    # The icons of side effects matter most, so the room right below them stays free.
    effect_xs = [_compute_icon_center_x(other) for other in unlabelled if other.pin.sign.startswith("icon")]
    left_limits = [x + _GAP_BETWEEN_TEXTS / 2 for x in effect_xs if x < sign_x]
    right_limits = [x - _GAP_BETWEEN_TEXTS / 2 for x in effect_xs if x > sign_x]

    for wording in pin.words:
        width = signs.label_width(wording) + _GAP_BETWEEN_TEXTS
        # The text can slide aside, as long as some of it stays below the sign.
        reach = width + ICON_SIZE * (pin.scale - 1) / 2
        middle = room.take_nearest(
            width,
            near=_choose_text_center_x(neighbor_xs, sign_x, width),
            left=max([sign_x - reach, *left_limits]),
            right=min([sign_x + reach, *right_limits]),
        )
        if middle is not None:
            top = ICON_SIZE // 2 * pin.scale + _BELOW_ICON
            return signs.stacked(wording, f"tl-{pin.look}", middle - origin, top)
    return ""


def _compute_icon_center_x(place: PlacedPin) -> float:
    """Return the x coordinate of the center of an event marker's icon or badge."""
    return place.right - place.pin.sign_width * place.pin.scale / 2


def _choose_text_center_x(neighbor_xs: Sequence[float], sign_x: float, width: float) -> float:
    """Return where to center a text below an icon, so that it reaches at most halfway to a neighboring icon."""
    middle = sign_x
    for neighbor_x in neighbor_xs:
        halfway = (sign_x + neighbor_x) / 2
        is_on_the_right = neighbor_x > sign_x
        middle = min(middle, halfway - width / 2) if is_on_the_right else max(middle, halfway + width / 2)
    return middle
