"""Runs one failure experiment on a queue system with real local processes, and ends them all afterwards.

The processes are a broker (if the system needs one), a producer, and the workers A and B. Each runs
`process.py`, and appends what it does to one file, the journal (`job.py`). The driver polls that file to decide
when to inject a fault and when to stop. A `story` is an experiment's name, such as "crash".
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any, NamedTuple

from jobqueue.installation import install_command, module_command
from webui.compare.job import AT_THE_EFFECT, JOURNAL
from webui.compare.outcome import Line, Run
from webui.compare.systems import ATTEMPTS, SYSTEMS, Settings

WATCH_SECONDS = 14
"""How many seconds an experiment is watched. The count restarts when the poison job kills a worker."""
_START_SECONDS = 90
_QUIET_SECONDS = 1.5
"""An experiment ends when the system no longer has the job, and nothing has happened for this many seconds."""
_FROZEN_SECONDS = 8
"""The frozen worker is woken after this many seconds if no other worker has started the job."""
_KILL_AFTER_MILLIS = 300
"""How far into the job the crash comes. The job takes a second."""
_ENVIRONMENT = ("PATH", "PYTHONPATH", "PYTHONHOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH")
"""The only environment variables that the processes inherit: CELERY_BROKER_URL could point to production."""

Progress = Callable[[str], None]


class _JournalEntry(NamedTuple):
    """A line of the journal as a process wrote it. `at` is in seconds since the epoch."""

    at: float
    who: str
    kind: str
    detail: Any


class RunFailedError(Exception):
    """A process of a run didn't start, or ended by itself."""


def why_not_live(system: str) -> str:
    """Return why a system can't run here, or an empty string if it can."""
    if os.environ.get("JOBKIT_COMPARE") == "recorded":
        return "Live runs are switched off here."
    if sys.platform in {"win32", "emscripten"}:
        return "Live runs need the processes and signals of Linux or macOS."
    for package in (*SYSTEMS[system].packages, "psutil", "fakeredis"):  # Celery alone isn't the whole extra
        try:
            version(package)
        except PackageNotFoundError:
            return f"To run it live: {install_command('compare')}"
    return ""


def play(system: str, story: str, settings: Settings, progress: Progress = lambda _: None) -> Run:
    """Run one failure experiment on a system, and return the run. `progress` gets a line for each event."""
    with tempfile.TemporaryDirectory(prefix="jobkit-compare-", ignore_cleanup_errors=True) as folder:
        driver = Driver(Path(folder), system, story, settings)
        try:
            progress(f"Starting {SYSTEMS[system].title} with two workers ...")
            driver.start()
            return driver.watch(progress)
        finally:
            for who in driver.processes:
                driver.end(who)


class Driver:
    """Starts the processes of one experiment, and kills, freezes or restarts the workers A and B."""

    def __init__(self, folder: Path, system: str, story: str, settings: Settings) -> None:
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._folder = folder
        self._system = system
        self._story = story
        self._settings = settings
        self._broker = ""
        self._versions = [f"{package} {version(package)}" for package in SYSTEMS[system].packages]

    def start(self) -> None:
        """Start the broker, the producer and the workers, and let the producer submit the job."""
        if broker := SYSTEMS[self._system].broker:
            self._spawn("broker", "broker", broker)
            self._broker, server = self._await("broker", "ready")
            if server:
                self._versions.append(server)
        for who, role in {"producer": "producer", "A": "worker", "B": "worker"}.items():
            self._spawn(who, role, self._system)
        for who in ("producer", "A", "B"):
            self._await(who, "ready")
        self.processes["producer"].send_signal(signal.SIGUSR1)  # `process.produce` waits for this to submit
        self._await("producer", "status")

    def watch(self, progress: Progress) -> Run:
        """Inject the experiment's faults and report each event to `progress`. Return the run when it's over."""
        reported = 0
        while True:
            run = self._run_so_far()
            for line in run.lines[reported:]:
                progress(run.sentence(line))
            reported = len(run.lines)
            if self._is_over(run):
                return run
            self._supervise()
            self._inject_due_fault(run)
            time.sleep(0.05)

    def _inject_due_fault(self, run: Run) -> None:
        """Kill, freeze or wake a worker, if the experiment calls for that at this moment."""
        starts = run.of_kind("start")
        if not starts:
            return
        victim = starts[0].who
        frozen = run.of_kind("frozen")
        is_mid_job = run.millis >= starts[0].at + _KILL_AFTER_MILLIS
        if self._story == "crash" and not run.of_kind("killed") and is_mid_job:
            self._inject(victim, signal.SIGKILL, "killed")
        elif not frozen and (self._folder / AT_THE_EFFECT).exists():
            self._inject(victim, signal.SIGSTOP, "frozen")
        elif frozen and not run.of_kind("thawed"):
            other_has_finished = run.of_kind("effect") and not run.status.is_kept
            nobody_took_over = len(starts) == 1 and run.millis > frozen[0].at + _FROZEN_SECONDS * 1000
            if other_has_finished or nobody_took_over:
                self._inject(victim, signal.SIGCONT, "thawed")

    def _supervise(self) -> None:
        """Restart the workers that the poison job killed. Raise `RunFailedError` if another process exits."""
        ended = [who for who, process in self.processes.items() if process.poll() is not None]
        for who in ended:
            kinds = {line.kind for line in self._run_so_far().lines if line.who == who}
            if "killed" in kinds:  # by the driver, in the crash experiment: it stays dead
                continue
            if "dies" not in kinds:  # the poison job notes this just before it kills its process
                raise self._failure(who, "ended by itself")
            self.end(who)
            seen = len(self._journal())
            self._spawn(who, "worker", self._system)
            self._await(who, "ready", after=seen)  # a busy machine takes long, and that isn't the story's time

    def _is_over(self, run: Run) -> bool:
        """Return whether the time is up, the poison job has shown that it loops, or everything has settled."""
        since = max(entry.at for entry in self._journal() if entry.kind in {"submit", "dies", "ready"})
        if time.time() > since + WATCH_SECONDS or len(run.of_kind("dies")) > ATTEMPTS + 1:
            return True
        has_ended = (run.status.is_failed or run.of_kind("effect")) and not run.status.is_kept
        is_quiet = run.millis > run.lines[-1].at + _QUIET_SECONDS * 1000
        return bool(has_ended and is_quiet and all(bar.outcome != "running" for bar in run.timeline().bars))

    def _run_so_far(self) -> Run:
        """Return the run so far, with times counted from the submit."""
        entries = [entry for entry in self._journal() if entry.kind != "ready"]
        entries.sort(key=lambda entry: entry.at)
        begin = entries[0].at
        lines = tuple(Line(round((at - begin) * 1000), who, kind, detail) for at, who, kind, detail in entries)
        millis = round((time.time() - begin) * 1000)
        return Run(self._system, self._story, self._settings, ", ".join(self._versions), millis, lines)

    def _journal(self) -> list[_JournalEntry]:
        try:
            content = (self._folder / JOURNAL).read_bytes()
        except FileNotFoundError:
            return []
        *whole_lines, _unfinished = content.split(b"\n")  # a process may be writing the last one
        return [_JournalEntry(*json.loads(line)) for line in whole_lines]

    # -- processes ---------------------------------------------------------------------------------------

    def _spawn(self, who: str, role: str, name: str) -> None:
        """Start the process `who` in a process group of its own. `name` is the broker's or the system's."""
        given = {"who": who, "story": self._story, "broker": self._broker, "settings": self._settings}
        environment = {key: os.environ[key] for key in _ENVIRONMENT if key in os.environ} | {
            "JOBKIT_RUN": json.dumps(given),
            "HOME": str(self._folder),
            "AWS_EC2_METADATA_DISABLED": "true",
            "no_proxy": "*",
            "OBJC_DISABLE_INITIALIZE_FORK_SAFETY": "YES",  # macOS ends a worker's forked child otherwise
        }
        with (self._folder / f"{who}.log").open("ab") as log:
            self.processes[who] = subprocess.Popen(  # noqa: S603 - our own program
                module_command("webui.compare.process", role, name),
                cwd=self._folder,
                env=environment,
                stdin=subprocess.PIPE,  # never written to: the process ends itself when the pipe closes
                stdout=log,
                stderr=log,
                process_group=0,
            )

    def _await(self, who: str, kind: str, after: int = 0) -> Any:
        """Wait for a process's line in the journal, beyond the first `after` lines, and return its detail."""
        until = time.monotonic() + _START_SECONDS
        while True:
            for entry in self._journal()[after:]:
                if entry.who == who and entry.kind == kind:
                    return entry.detail
            if self.processes[who].poll() is not None or time.monotonic() > until:
                raise self._failure(who, "didn't start")
            time.sleep(0.05)

    def _failure(self, who: str, what: str) -> RunFailedError:
        log = (self._folder / f"{who}.log").read_text(encoding="utf-8", errors="replace").strip()
        last = log.rpartition("\n")[2] or "nothing"
        return RunFailedError(f"{SYSTEMS[self._system].title}'s process {who!r} {what}. Its last line: {last}")

    def _inject(self, who: str, number: int, kind: str) -> None:
        """Note a fault in the journal, in the format of `job.note`, and then send the worker its signal."""
        with (self._folder / JOURNAL).open("a", encoding="utf-8") as journal:
            journal.write(json.dumps([time.time(), who, kind, None]) + "\n")
        self._signal(who, number)

    def _signal(self, who: str, number: int) -> None:
        """Send a signal to all processes of a worker. RQ runs each job in a process group of its own."""
        import psutil  # noqa: PLC0415 - it comes with the extra

        process = self.processes[who]
        descendants = []
        if process.returncode is None:
            with suppress(psutil.Error):
                descendants = psutil.Process(process.pid).children(recursive=True)
        with suppress(ProcessLookupError, PermissionError):  # the group is empty, or has only dead members
            os.killpg(process.pid, number)
        for descendant in descendants:
            with suppress(psutil.Error):
                descendant.send_signal(number)

    def end(self, who: str) -> None:
        """Kill a process and all that it has started."""
        self._signal(who, signal.SIGKILL)
        self.processes[who].communicate()
