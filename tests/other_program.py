"""Imitates another program that has a file open on Windows."""

import errno
import io
import os
import sys
from pathlib import Path

from exercises.system import files

FOREVER = sys.maxsize
OPENING = ("open",)
MOVING = ("replace", "rename", "unlink")


class OtherProgram:
    """Makes operations on one file fail for some tries. A wait takes no time, and calls `while_waiting`."""

    def __init__(self, monkeypatch):
        self.waits = 0
        self.while_waiting = lambda: None
        self.release()
        monkeypatch.setattr(files, "sleep", self._wait)
        monkeypatch.setattr(files, "_given_up_on", set())
        for module, name in [(io, "open"), *((os, name) for name in OPENING + MOVING)]:
            monkeypatch.setattr(module, name, self._guarded(name, getattr(module, name)))

    def hold(self, path, operations, tries=3, error=errno.EACCES):
        self._name = path.name
        self._operations = operations
        self._tries = tries
        self._error = error

    def release(self):
        self.hold(Path(), (), tries=0)

    def _wait(self, _seconds):
        self.waits += 1
        self.while_waiting()

    def _guarded(self, name, operation):
        def guarded(*arguments, **options):
            names = [Path(argument).name for argument in arguments if isinstance(argument, str | Path)]
            if self._tries and name in self._operations and self._name in names:
                self._tries -= 1
                raise OSError(self._error, os.strerror(self._error))
            return operation(*arguments, **options)

        return guarded
