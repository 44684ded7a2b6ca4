"""The records that make up a story's guide: its question, options, captions, answer and knob.

A guide is the text around one story. A *knob* is the one setting that a reader can vary at the
story's end, and a *stop* is one of its values.
`webui/stories/animation/placed_captions.py` finds the captions in a run.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from exercises.stories.measures import Measure, On
from jobqueue.wording import format_seconds


class Subject(StrEnum):
    """The topic of a story, which determines what the board's picture of it shows."""

    LEASES = "leases"
    EFFECTS = "effects"
    TENANTS = "tenants"
    BANDS = "bands"
    RETRIES = "retries"


GROUPS = frozenset({"jobs", "followed", "retries", "workers", "outside", "done"})
"""The names that a caption's `about` can use for several jobs or workers, or for a part of the stage."""
WORKERS = ("workers",)
"""As a guide's `lanes`: one lane for each worker, instead of one for each job."""


def filled(words: str, value: str) -> str:
    """Return the template `words` with `value` in place of {}.

    An ending in square brackets is a plural ending, which is dropped if the value is "1".

    >>> filled("{} crash[es]", "1"), filled("{} crash[es]", "3")
    ('1 crash', '3 crashes')
    """
    ending = "" if value == "1" else r"\1"  # \1 is what is between the brackets
    return re.sub(r"\[(\w+)\]", ending, words).format(value)


@dataclass(frozen=True, slots=True)
class Caption:
    """A text that explains one moment of a story, shown when a given event happens.

    Args:
        on: the event that it's tied to.
        claim: a few words, shown in bold.
        sentence: what follows from it.
        numbers: the measures that compute the numbers in the text, other than the scenario's own settings.
        is_crack: whether a flawed queue diverges from the correct one here; the text says what is wrong.
        about: its subjects, with spaces between; the stage dims the rest. Each is a job, a worker, a tenant,
            a band, or one of `GROUPS`. The first gives the caption its color. The default is the event's job
            and worker, and the outside world if the event touches it. "J4 A H" is job J4, worker A and band H.
        before_millis: how long before its event it appears.
    """

    on: On
    claim: str
    sentence: str
    numbers: tuple[Measure, ...] = ()
    is_crack: bool = False
    about: str = ""
    before_millis: int = 0


@dataclass(frozen=True, slots=True)
class Option:
    """One possible answer to a story's multiple-choice question.

    The option is correct if the result measured in the run equals `value`.
    """

    text: str
    value: object


@dataclass(frozen=True, slots=True)
class Answer:
    """The answer to a story's question: a measured number, and the text that explains it.

    Args:
        number: the measure that computes the answer's number.
        headline: the answer in a sentence, in the question's terms. It begins with `lead`.
        reason: why, in a sentence or two.
        numbers: the measures that compute the other numbers in the text.
        decided_by: what the values of the options stand for, if it isn't `number`. Several give a tuple.
        mark: the label of the answer's mark in the final picture, as a template for `filled`. A knob's stop
            defaults to its story's.
        line: the label of the vertical line where counting starts or ends. Its default is like that of `mark`.
        compared_mark: like `mark`, for the number that a `Compared` in `decided_by` compares the answer with.
        lead: the headline's first words, which are shown large; by default the number.
    """

    number: Measure
    headline: str
    reason: str
    numbers: tuple[Measure, ...] = ()
    decided_by: tuple[Measure, ...] = ()
    mark: str = ""
    line: str = ""
    compared_mark: str = ""
    lead: str = ""


@dataclass(frozen=True, slots=True)
class Reference:
    """A vertical reference line in a story's final picture, `millis` after an event.

    `words` is the line's label. The text before its colon serves as the short label.
    """

    words: str
    after: On
    millis: int


@dataclass(frozen=True, slots=True)
class Stop:
    """One value of the setting that a reader can vary (the knob), with its captions and its answer.

    The value that the story itself uses needs no captions and no answer.

    Args:
        value: what the knob sets.
        captions: the captions for the run with this value.
        answer: how that run ends.
    """

    value: int | str
    captions: tuple[Caption, ...] = ()
    answer: Answer | None = None


@dataclass(frozen=True, slots=True)
class Knob:
    """The one setting that a reader can change at a story's end.

    Each of its values (stops) has a separate run.

    Args:
        name: one word that identifies the knob in its stops' URLs.
        setting: what a stop is called, with {} for its value: "With a lease of {}".
        invitation: what to try, with {} for a stop's value: "Make the lease {}".
        suggested: the value of the stop that teaches most.
        question: the question that trying the other values answers.
        turn: takes a scenario and a value, and returns the scenario with that value (`knobs.py`).
        stops: two to four, from top to bottom.
        unit: "s" or "ms" if the values are milliseconds.
        shares_axis: whether the stops' pictures have one axis. If not, even the shortest run fills the width.
        title: the text before a stop's value in the picture, if `name` wouldn't be understood there.
    """

    name: str
    setting: str
    invitation: str
    suggested: int | str
    question: str
    turn: Callable[[Any, Any], Any]
    stops: tuple[Stop, ...]
    unit: str = ""
    shares_axis: bool = True
    title: str = ""

    def label(self, value: int | str) -> str:
        """Format one of the knob's values for display, with its unit."""
        if self.unit == "s":
            return f"{format_seconds(int(value))} s"
        return f"{value} {self.unit}".strip()

    def name_at(self, story: str, stop: Stop) -> str:
        """Return the name of the story's variant for one knob value, such as "zombie_lease_40_s"."""
        if stop.answer is None:  # the story's own value
            return story
        value = self.label(stop.value).replace(" ", "_").lower()
        return f"{story}_{self.name}_{value}"


@dataclass(frozen=True, slots=True)
class Guide:
    """The question, captions and answer that the board shows with one story.

    Args:
        subject: what it's about.
        follow: the ids of the jobs that it's about.
        setup: what a reader needs to know to guess.
        question: what to guess.
        options: two to four guesses; none at a knob's stop.
        captions: four to seven, in the order of the run; a knob's stop can have fewer.
        answer: how it ends.
        beside: the name of the scenario that plays below it; empty for none.
        labels: what to call the upper queue and the one below it.
        outside: who receives the work, or the service that it needs; empty if the story isn't about that.
        follow_as: a word for the followed jobs, such as "new"; empty where their ids say enough.
        numbers: the measures that compute the numbers in the setup and the question.
        teaser: the words on its card in the catalog; empty if it's listed under another story.
        under: the name of the story that it's listed under.
        switch: for a flawed queue, what its switch at the end of that story says.
        knob: what a reader can change at its end.
        lanes: the jobs that the last picture shows, or `WORKERS`. By default the followed jobs; or the
            tenants or bands, if the story is about those.
        reference: a further line in that picture.
        crowd_as: a word for the jobs that aren't followed, such as "old", if that picture shows them too.
        premise: the number of the caption, from 1, whose picture is shown behind the question. It must show the
            setup, and not the answer. With 0, that picture is the story's start.
    """

    subject: Subject
    follow: tuple[str, ...]
    setup: str
    question: str
    options: tuple[Option, ...]
    captions: tuple[Caption, ...]
    answer: Answer
    beside: str = ""
    labels: tuple[str, ...] = ()
    outside: str = ""
    follow_as: str = ""
    numbers: tuple[Measure, ...] = ()
    teaser: str = ""
    under: str = ""
    switch: str = ""
    knob: Knob | None = None
    lanes: tuple[str, ...] = ()
    reference: Reference | None = None
    crowd_as: str = ""
    premise: int = 0


def jobs(first: int, last: int) -> tuple[str, ...]:
    """Return the job ids from J`first` to J`last`, inclusive."""
    return tuple(f"J{number}" for number in range(first, last + 1))
