"""Kept for the nbgrader notebooks that release 056418b wrote: their test cell imports `points` from here."""

from exercises.grader.classroom.notebook import points

__all__ = ["points"]
