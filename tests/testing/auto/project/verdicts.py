"""Decorators that run a crash test with `auto`, and expect a verdict whose text matches a pattern."""

import functools
import re

import pytest

from jobqueue.testing import CrashTestError, crash_test


def expect(verdict, pattern="", **options):
    def decorate(body):
        test = crash_test(body, **{"auto": True, **options})

        @functools.wraps(test)
        def check(**fixtures):
            if isinstance(verdict, type):
                with pytest.raises(verdict) as caught:
                    test.report(**fixtures)
                text = str(caught.value)
            else:
                text = str(report := test.report(**fixtures))
                assert ("safe" if report.story is None else "unsafe") == verdict, text
                assert report.story or not report.doubts or "Warning" in pattern, text
            print(text)
            assert re.search(pattern, " ".join(text.split())), text

        return check

    return decorate


safe = functools.partial(expect, "safe")
unsafe = functools.partial(expect, "unsafe")


def injected(call, faults=("error", "lost_reply")):
    """Return the errors that the crash test makes `call(trial)` raise in a job."""
    errors = []

    def job(trial):
        (trial.folder / "begun").touch()  # a job without an effect is refused
        try:
            call(trial)
        except Exception as error:
            errors.append(error)
            raise

    def body(trial):
        trial.run(lambda: job(trial), retry=False)

    # Not a search, which skips the other classes once a fault has made the job unsafe.
    plain = crash_test(body, auto=True, story="crash@1").report().plain
    for number, point in enumerate(plain.points, start=1):
        for move in point.moves:
            if move.partition(":")[0] in faults:
                crash_test(body, auto=True, story=f"{move}@{number}").report()
    return errors


def refused(pattern, error=CrashTestError, **options):
    return expect(error, pattern, **options)
