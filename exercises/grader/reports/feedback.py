"""The record that `jobkit check` passes to a notebook's `%%exercise`, which runs it as a subprocess."""

import json
from dataclasses import asdict, dataclass, replace
from typing import Self

from exercises.grader.lines import Line


@dataclass(frozen=True, slots=True)
class Feedback:
    """What a learner is told after a check.

    Attributes:
        task_done: That a task is done now, and the points so far; empty if none is.
        report: All other lines.
        undefined_name: The name in the answer's NameError, if the report is about one.
    """

    task_done: list[Line]
    report: list[Line]
    undefined_name: str = ""

    @property
    def lines(self) -> list[Line]:
        """All lines, as a terminal shows them."""
        return [*self.task_done, Line(), *self.report] if self.task_done else self.report

    def as_json(self) -> str:
        """Return this record as one line of JSON."""
        return json.dumps(asdict(self))

    @classmethod
    def from_output(cls, output: str) -> Self:
        """Parse the JSON record in a command's output.

        Any other output, such as a warning or an error, is appended to the report.
        """
        feedback = cls(task_done=[], report=[])
        others = []
        for text in output.splitlines():
            if not text.startswith('{"task_done": '):
                others.append(Line(text))
                continue
            fields = json.loads(text)
            feedback = cls(
                task_done=[Line(**line) for line in fields["task_done"]],
                report=[Line(**line) for line in fields["report"]],
                undefined_name=fields["undefined_name"],
            )
        return replace(feedback, report=[*feedback.report, *others])
