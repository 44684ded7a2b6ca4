"""Reads a process's CPU time and memory use with psutil, on Windows and macOS.

On Linux, the grader gets them directly from the kernel.

Each function returns None if the process has ended, or if psutil isn't installed.
"""

import os
import sys
from contextlib import suppress
from functools import cache, lru_cache
from importlib import import_module
from typing import Any


def cpu_seconds(pid: int) -> float | None:
    """Return the CPU time that all threads of a process have used."""
    if psutil := _import_psutil():
        with suppress(psutil.Error, OSError):
            times = _find_process(pid).cpu_times()
            return float(times.user + times.system)
    return None


def memory_bytes(pid: int) -> int | None:
    """Return how many bytes of memory a process uses."""
    if psutil := _import_psutil():
        with suppress(psutil.Error, OSError):
            memory = _find_process(pid).memory_info()
            # On Windows, `vms` is the committed memory. On macOS, it's all the reserved addresses.
            return int(memory.vms if sys.platform == "win32" else memory.rss)
    return None


def idle_seconds() -> float | None:
    """Return the total idle time of the processors that this process and its children can use."""
    psutil = _import_psutil()
    if psutil is None:
        return None
    idle = [times.idle for times in psutil.cpu_times(percpu=True)]
    process = _find_process(os.getpid())
    if hasattr(process, "cpu_affinity"):  # macOS has none
        usable = process.cpu_affinity()
        idle = [seconds for number, seconds in enumerate(idle) if number in usable]
    return float(sum(idle))


@cache
def _import_psutil() -> Any:
    try:
        return import_module("psutil")
    except ImportError:
        return None


@lru_cache(maxsize=16)  # a check sends thousands of commands to the same process
def _find_process(pid: int) -> Any:
    return _import_psutil().Process(pid)
