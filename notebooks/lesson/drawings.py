"""Draws a box diagram of a crash between a worker's steps.

Coordinates are pixels from the top left. `shapes.py` has the shapes and their styles.
"""

from collections.abc import Mapping, Sequence

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.shapes import build_drawing, draw_box, draw_centered_text, draw_text

# The distances from one box to the next.
_STEP_SPACING = 104
_RETRY_STEP_SPACING = 92
_ORDER_SPACING = 112


def crashes(orders: Mapping[str, Sequence[str]], survived: int, effect: str = "send") -> Shown:
    """Draw worker A crashing after some of its steps, what B does then, and how many emails go out.

    Args:
        orders: the sequences of worker steps to compare, by name. If A crashes before the step "report",
            B gets the job.
        survived: how many steps A finishes.
        effect: the step that sends the email.
    """
    shapes = []
    sentences = []
    for row, (name, steps) in enumerate(orders.items()):
        by_a = steps[:survived]
        by_b = [] if "report" in by_a else steps
        emails = [*by_a, *by_b].count(effect)
        outcome = {0: "✗ no email: lost", 1: "✓ 1 email"}.get(emails, f"✗ {emails} emails: duplicate")

        y = 48 + _ORDER_SPACING * row
        shapes.append(draw_text(name, x=16, y=y - 24, look="dr-bold"))
        shapes += _draw_crashed_attempt(steps, survived, effect, y)
        shapes += _draw_retry(by_b, effect, x=80 + _STEP_SPACING * len(steps), y=y)
        shapes.append(
            draw_box(outcome, x=714, y=y, width=192, height=40, look="dr-ok" if emails == 1 else "dr-bad")
        )
        sentences.append(
            f"{name}: A does {', '.join(by_a)} and crashes; B does {', '.join(by_b) or 'nothing'}. {outcome}"
        )
    return build_drawing(shapes, "\n".join(sentences), height=12 + _ORDER_SPACING * len(orders))


def _draw_crashed_attempt(steps: Sequence[str], survived: int, effect: str, y: int) -> list[str]:
    shapes = [draw_text("A", x=16, y=y + 25, look="dr-bold")]
    for index, step in enumerate(steps):
        look = _choose_step_css_class(step, effect) if index < survived else "dr-never"
        shapes.append(draw_box(step, x=38 + _STEP_SPACING * index, y=y, width=82, height=40, look=look))
    crash_x = 27 + _STEP_SPACING * survived
    zigzag = tag("path", cls="dr-crack", d=f"M{crash_x + 4} {y - 8}l-8 18l8 8l-8 14l6 16")
    return [*shapes, zigzag, draw_centered_text("crash", x=crash_x, y=y + 63, look="dr-bold dr-red")]


def _draw_retry(steps: Sequence[str], effect: str, *, x: int, y: int) -> list[str]:
    if not steps:
        return [draw_text("A has reported, so there's no retry.", x=x, y=y + 25, look="dr-quiet")]
    shapes = [
        draw_text("the lease expires, and B gets the job", x=x, y=y - 8, look="dr-quiet"),
        draw_text("B", x=x, y=y + 25, look="dr-bold"),
    ]
    for index, step in enumerate(steps):
        left = x + 22 + _RETRY_STEP_SPACING * index
        shapes.append(
            draw_box(step, x=left, y=y, width=82, height=40, look=_choose_step_css_class(step, effect))
        )
    return shapes


def _choose_step_css_class(step: str, effect: str) -> str:
    return "dr-run" if step == effect else "dr-plain"
