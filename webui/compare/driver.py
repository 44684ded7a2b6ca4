"""Runs one failure experiment on a queue system with real local processes, and ends them all afterwards.

The processes (processes.py) are a broker if the system needs one, a producer, and the workers A and B. Each
appends what it does to the journal (journal.py). The driver polls that file to decide when to inject a fault
and when to stop. A `story` is an experiment's name, such as "crash". recorded.py starts the runs.
"""

import os
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from exercises.system.files import SHORT_FOLDER
from jobqueue.installation import install_command
from webui.compare import journal
from webui.compare.job import READY_TO_FREEZE_FILE
from webui.compare.outcome import Run, RunEvent
from webui.compare.processes import Processes
from webui.compare.systems import ATTEMPTS, SYSTEMS, Settings

WATCH_SECONDS = 14
"""How many seconds an experiment is watched. The count restarts when the poison job kills a worker."""
_QUIET_SECONDS = 1.5
"""An experiment ends when the system no longer has the job, and nothing has happened for this many seconds."""
_FROZEN_SECONDS = 8
"""The frozen worker is woken after this many seconds if no other worker has started the job."""
_KILL_AFTER_MILLIS = 300
"""How far into the job the crash comes. The job takes a second."""

Progress = Callable[[str], None]


def describe_why_cannot_run(system: str) -> str:
    """Return why a queue system can't run on this machine, or "" if it can."""
    if os.environ.get("JOBKIT_COMPARE") == "recorded":
        return "Live runs are switched off here."
    if sys.platform in {"win32", "emscripten"}:
        return "Live runs need the processes and signals of Linux or macOS."
    for package in (*SYSTEMS[system].packages, "fakeredis"):  # the extra has all of these
        try:
            version(package)
        except PackageNotFoundError:
            return f"To run it live: {install_command('compare')}"
    return ""


def run_experiment(system: str, story: str, settings: Settings, progress: Progress = lambda _: None) -> Run:
    """Run one failure experiment on a system, and return the run. `progress` gets a line for each event."""
    with tempfile.TemporaryDirectory(
        prefix="jobkit-compare-", dir=SHORT_FOLDER, ignore_cleanup_errors=True
    ) as folder:
        driver = ExperimentDriver(Path(folder), system, story, settings)
        try:
            progress(f"Starting {SYSTEMS[system].title} with two workers ...")
            driver.start()
            return driver.watch(progress)
        finally:
            driver.processes.end_all()


def _format_package_version(package: str) -> str:
    # Recordings ship with the kit, so its own version number would be stale after each release.
    return "this kit" if package == "jobkit" else f"{package} {version(package)}"


class ExperimentDriver:
    """Starts the processes of one experiment, and kills, freezes or restarts the workers A and B."""

    def __init__(self, folder: Path, system: str, story: str, settings: Settings) -> None:
        self.processes = Processes(folder, SYSTEMS[system].title)
        self._folder = folder
        self._system = system
        self._story = story
        self._settings = settings
        self._broker_url = ""
        self._versions = [_format_package_version(package) for package in SYSTEMS[system].packages]

    def start(self) -> None:
        """Start the broker, the producer and the workers, and let the producer submit the job."""
        if broker := SYSTEMS[self._system].broker:
            self._start_process("broker", role="broker", name=broker)
            self._broker_url, server = self.processes.wait_for("broker", "ready")
            if server:
                self._versions.append(server)
        for who, role in {"producer": "producer", "A": "worker", "B": "worker"}.items():
            self._start_process(who, role, self._system)
        for who in ("producer", "A", "B"):
            self.processes.wait_for(who, "ready")
        self.processes.signal_process("producer", signal.SIGUSR1)  # process.py waits for this to submit
        self.processes.wait_for("producer", "status")

    def watch(self, progress: Progress) -> Run:
        """Inject the experiment's faults and report each event to `progress`. Return the run when it's over."""
        reported = 0
        while True:
            run = self._read_run_so_far()
            for line in run.lines[reported:]:
                progress(run.sentence(line))
            reported = len(run.lines)
            if self._is_over(run):
                return run
            self._restart_poisoned_workers()
            self._inject_due_fault(run)
            time.sleep(0.05)

    def _inject_due_fault(self, run: Run) -> None:
        """Kill, freeze or wake a worker, if the experiment requires that at this moment."""
        starts = run.of_kind("start")
        if not starts:
            return
        victim = starts[0].who
        frozen = run.of_kind("frozen")
        is_mid_job = run.millis >= starts[0].at + _KILL_AFTER_MILLIS
        if self._story == "crash" and not run.of_kind("killed") and is_mid_job:
            self._inject_fault(victim, signal.SIGKILL, "killed")
        elif not frozen and (self._folder / READY_TO_FREEZE_FILE).exists():  # only in the zombie experiment
            self._inject_fault(victim, signal.SIGSTOP, "frozen")
        elif frozen and not run.of_kind("thawed"):
            other_has_finished = run.of_kind("effect") and not run.status.is_kept
            nobody_took_over = len(starts) == 1 and run.millis > frozen[0].at + _FROZEN_SECONDS * 1000
            if other_has_finished or nobody_took_over:
                self._inject_fault(victim, signal.SIGCONT, "thawed")

    def _restart_poisoned_workers(self) -> None:
        """Restart the workers that the poison job killed. Raise `RunFailedError` if another process exits."""
        for who in self.processes.list_exited():
            kinds = {line.kind for line in self._read_run_so_far().lines if line.who == who}
            if "killed" in kinds:  # by the driver, in the crash experiment: it stays dead
                continue
            if "dies" not in kinds:  # the poison job records this just before it kills its process
                raise self.processes.build_failure_error(who, "ended by itself")
            self.processes.end(who)
            seen = len(journal.read_entries(self._folder))
            self._start_process(who, "worker", self._system)
            # On a busy machine this takes long. `_is_over` counts from "ready", so that time is left out.
            self.processes.wait_for(who, "ready", after=seen)

    def _is_over(self, run: Run) -> bool:
        """Return whether the experiment should end.

        It ends when the time is up, when the poison job has been retried too often, or when the job has ended
        and nothing more happens.
        """
        entries = journal.read_entries(self._folder)
        since = max(entry.at for entry in entries if entry.kind in {"submit", "dies", "ready"})
        is_time_up = time.time() > since + WATCH_SECONDS
        loops = len(run.of_kind("dies")) > ATTEMPTS + 1
        if is_time_up or loops:
            return True
        has_ended = (run.status.is_failed or run.of_kind("effect")) and not run.status.is_kept
        is_quiet = run.millis > run.lines[-1].at + _QUIET_SECONDS * 1000
        return bool(has_ended and is_quiet and all(bar.outcome != "running" for bar in run.timeline().bars))

    def _read_run_so_far(self) -> Run:
        """Read the journal, and return the run so far, with times counted from the submit."""
        entries = [entry for entry in journal.read_entries(self._folder) if entry.kind != "ready"]
        entries.sort(key=lambda entry: entry.at)
        begin = entries[0].at
        lines = tuple(
            RunEvent(round((at - begin) * 1000), who, kind, detail) for at, who, kind, detail in entries
        )
        millis = round((time.time() - begin) * 1000)
        return Run(self._system, self._story, self._settings, ", ".join(self._versions), millis, lines)

    def _start_process(self, who: str, role: str, name: str) -> None:
        experiment = {"story": self._story, "broker": self._broker_url, "settings": self._settings}
        self.processes.start(who, role, name, experiment)

    def _inject_fault(self, who: str, signal_number: int, kind: journal.EntryKind) -> None:
        """Record a fault in the journal, and then send the signal to the worker."""
        journal.append_entry(self._folder, who, kind)
        self.processes.signal_tree(who, signal_number)
