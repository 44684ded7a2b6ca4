"""Declares the class that ex00 asks for. Its checks are the scripts in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.harness.driver import AnswerClass, Driver, Method
from exercises.harness.scripts import checks

# Each method has its signature, its words in a report, and a name for what it returns.
ANSWER = AnswerClass(
    "Example", methods=(Method("allow(now)", "allow at {now}", "allowed"),), settings={"limit": 2}
)
CHECKS = checks(Path(__file__).parent, partial(Driver, ANSWER))
