"""Builds a story's last picture, which shows the whole run on a time axis with the answer marked.

`webui/stories/knob.py` calls `runs_of`, and draws the rows that it returns. A story that is compared with a
second queue, its *twin*, has two rows. Each row is made in four steps:

1. `story_row.py` builds the lanes, with a bar for each attempt. `explanations.py` adds outages and the like.
2. `answer_marks.py` marks the answer: an instant with a flag, and a duration with a bracket.
3. If the answer is a count, `numbering.py` numbers the events that it counts.
4. `piles.py` shows how many attempts there are where their bars are too thin to tell apart.

>>> [run.words for run in runs_of("noisy_neighbour")]
['bo waits 10.5 s', 'bo waits 0.5 s']
"""

from dataclasses import dataclass, replace

from exercises.stories import find_scenario
from exercises.stories.measures import Run
from jobqueue.display.timelines.rows import TALL_OUTSIDE, THIN, Row
from jobqueue.display.timelines.timeline_svg import TimelinePicture
from jobqueue.simulation.world import run as play
from webui.stories.animation.answer_marks import AnswerMarker
from webui.stories.animation.explanations import add_explanations
from webui.stories.animation.numbering import add_lane_for, number_events
from webui.stories.animation.piles import add_piles
from webui.stories.animation.placed_captions import guide_of, original_run
from webui.stories.animation.story_row import StoryRow, story_row

# The minimum heights in pixels of a picture that is alone, and of several together. The page stretches both.
_HEIGHT_ALONE = 210
_HEIGHT_TOGETHER = 300
_MAX_NAMED_LANES = 5
"""Up to this many lanes stay thick enough for words, even if the picture then gets higher."""


@dataclass(frozen=True, slots=True)
class MarkedRun:
    """One queue's row in a story's last picture, with the answer marked.

    Args:
        label: what its queue is called; empty if the story has only one.
        row: the lanes and the mark.
        words: the mark's words, such as "ready at 6 s"; empty if the marked event doesn't happen in this queue.
        description: the row in words, for screen readers.
    """

    label: str
    row: Row
    words: str
    description: str


def runs_of(name: str, stops: int = 1) -> list[MarkedRun]:
    """Return the rows of a story's final picture, for its own queue and for any comparison queue.

    Args:
        name: the scenario.
        stops: how many such pictures share the height. The board shows one for each value (stop) of the setting
            that a reader can vary. A picture that is shown alone gets more room.
    """
    guide = guide_of(name)
    world = play(find_scenario(name))
    twin = play(find_scenario(guide.beside)) if guide.beside else world.twin
    worlds = [world, twin] if twin else [world]
    default_labels = ("The flawed queue", "The correct queue") if twin else ("",)

    is_alone = stops == 1
    picture_height = _HEIGHT_ALONE if is_alone else _HEIGHT_TOGETHER // stops
    row_height = picture_height // len(worlds)
    is_cramped = not is_alone and bool(guide.crowd_as)  # the other jobs' lanes take room too

    runs = []
    for row_world, label in zip(worlds, guide.labels or default_labels, strict=True):
        is_twin = row_world is twin
        story = story_row(row_world, guide, is_cramped=is_cramped)
        add_explanations(story, row_world)
        if is_twin or is_cramped:  # another row or picture names the outages
            story.row.outages = [replace(outage, words=()) for outage in story.row.outages]

        mark_label = _mark_answer_and_resize_row(
            story, original_run(name), row_height, is_twin=is_twin, is_alone=is_alone
        )
        sentences = [label, mark_label, TimelinePicture(story.timeline).summary()]
        description = ". ".join(sentence for sentence in sentences if sentence)
        runs.append(MarkedRun(label, story.row, mark_label, description))
    return runs


def _mark_answer_and_resize_row(
    story: StoryRow, run: Run, height: int, *, is_twin: bool, is_alone: bool
) -> str:
    """Mark a story's answer in one queue's timeline, and resize the timeline to about `height` pixels.

    Return the mark's label, such as "3 crashes".
    """
    mark_label, counted = AnswerMarker(story, run, is_twin=is_twin).mark()
    has_own_lane = add_lane_for(story, run, counted)

    # Fit after the last lane is added, and before numbering: a thin lane has no room for numbers.
    _fit_lane_heights(story.row, height, is_alone=is_alone)
    colored = set() if has_own_lane else number_events(story, counted)

    if story.row.lane_height < THIN:
        story.share_one_job_name()
    if not story.lane_by_job:
        add_piles(story, colored)
    return mark_label


def _fit_lane_heights(row: Row, height: int, *, is_alone: bool) -> None:
    """Set the heights of a row's lanes."""
    last_lane = row.lanes[-1]
    if is_alone and last_lane.is_outside:
        last_lane.height = TALL_OUTSIDE

    if len(row.lanes) <= _MAX_NAMED_LANES:
        row.fit(height, thinnest=24 if is_alone else THIN)
    else:
        row.fit(height, thinnest=8 if is_alone else 5)
