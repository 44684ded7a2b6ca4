"""Re-exports `points` for the nbgrader notebooks from release 056418b, which import it from here."""

from exercises.grader.classroom.notebook import points

__all__ = ["points"]
