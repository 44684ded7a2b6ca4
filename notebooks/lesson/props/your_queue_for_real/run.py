"""The steps of an experiment with the lesson's project, such as "start A, and kill it before it pays".

`Processes` supervises the programs, `Relay` carries their calls, and `story` draws the result. Calls are
relayed only while the run waits for something.
"""

import json
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Self

from lesson.cell_errors import LessonError
from lesson.display import Shown
from lesson.props.your_queue_for_real.processes import Processes
from lesson.props.your_queue_for_real.relay import MAX_WAIT_MILLIS, SELECT_TIMEOUT_MILLIS, SOCKETS, Relay
from lesson.props.your_queue_for_real.trace import (
    SERVERS,
    RunEndedError,
    RunTimedOutError,
    Trace,
    TraceNote,
    read_clock_millis,
    story,
)

_PROBES = {"server": "dead_letters", "bank": "payments"}  # harmless calls, which show that a server is up


class SkippedRun(Shown):
    """Replaces a `ProjectRun` where the lesson can't run, so that the lesson's cells raise no errors."""

    paid = ("Ann", "Ann")  # as in the recorded run, so that a reader can still check their guess

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        pass

    def _do_nothing(self, *_args: object, **_options: object) -> None:
        pass

    start = submit = kill = freeze = wake = let_go = until = until_about_to = until_done = until_gone = (
        _do_nothing
    )


class ProjectRun(Shown):
    """One experiment with the project's processes, for use in a `with` block.

    After the block, the processes are gone, and the object displays as a picture.

    Attributes:
        stalled_millis: how long the computer or a server has kept the run itself from relaying, in total.
        error: what ended the run early, if anything.
    """

    def __init__(self, project: Path, worker: str) -> None:
        super().__init__("Use it like this: with project.run() as run:", "Use it in a with block.")
        self.trace = Trace()
        self.stalled_millis = 0
        self.error: RunEndedError | None = None
        self._project = project
        self._worker = worker
        self._is_open = False

    @property
    def paid(self) -> list[str]:
        """The names of the invoices that the bank has paid, with one entry for each payment."""
        return self.trace.paid

    def __enter__(self) -> Self:
        self._resources = ExitStack()
        self._processes = Processes(self.trace)
        self._resources.callback(self._processes.close)
        self._relay = Relay(self._processes, self.trace)
        self._resources.callback(self._relay.close)  # after the logs are read, since it makes calls fail
        self._is_open = True
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> bool:
        self._is_open = False
        with self._resources:
            if error is not None and not isinstance(error, RunEndedError):
                return False
            self.error = error
            self._record_final_state()
        shown = story(self.trace)
        self.html = shown.html
        self.text = shown.text
        return True

    # -- what a cell calls -------------------------------------------------------------------------------

    def start(self, *names: str) -> None:
        """Start "server", "bank", or a worker of any other name."""
        self._check_open()
        for name in names:
            if name in self._processes.running:
                raise RunEndedError(f"{name} is already running.")
            if not name.isalnum() or len(name) > 10:  # noqa: PLR2004 - it's part of a socket's path
                raise RunEndedError(
                    f"A worker's name must have 1 to 10 letters or digits, but you passed {name!r}."
                )
            process_id = self._start_server(name) if name in SERVERS else self._start_worker(name)
            self.trace.notes.append(TraceNote(read_clock_millis(), name, "start", value=process_id))

    def submit(self, name: str, pages: int = 3) -> None:
        """Submit a job that pays an invoice with this name.

        A worker takes 0.1 s for each of the invoice's `pages`.
        """
        self._check_open()
        if any(invoice["name"] == name for invoice in self.trace.invoices.values()):
            raise RunEndedError(f"{name} already has an invoice. Each invoice needs a different name.")
        invoice = {"name": name, "dollars": 40, "pages": pages}
        job_id = self._submit(name, json.dumps(invoice))
        self.trace.invoices[job_id] = invoice

    def submit_invalid_job(self, name: str, payload: str) -> None:
        """Submit a job whose payload isn't a valid invoice.

        `until_done` doesn't wait for this job.
        """
        job_id = self._submit(name, payload)
        self.trace.broken[job_id] = name

    def _submit(self, name: str, payload: str) -> str:
        self.trace.began_at = self.trace.began_at or read_clock_millis()
        outcome, job_id = self._relay.call_server("server", "submit", ["invoice", payload])
        if outcome == "down":
            raise RunEndedError(f"The server isn't running, so {name}'s invoice can't be submitted.")
        if outcome != "ok" or job_id in self.trace.job_ids:
            raise RunEndedError(
                f"Your queue didn't create a job for {name}. The result of submit was: {job_id}"
            )
        return str(job_id)

    def until_about_to(self, worker: str, *methods: str) -> None:
        """Wait until a worker calls one of these methods, and hold that call back from the server."""
        self._check_running(worker)
        self.let_go(worker)
        self._relay.to_hold = {(worker, method) for method in methods}
        wanted = " or ".join(methods)
        self.until(lambda: worker in self._relay.held or self._is_idle(worker), f"{worker} to call {wanted}")
        self._relay.to_hold = set()
        if worker not in self._relay.held:
            raise RunEndedError(f"Every job is done, but {worker} never called {wanted}.")

    def until_done(self) -> None:
        """Wait until the queue has accepted a `complete` for every invoice."""
        self.until(self.is_done, "every job to be done")

    def until_gone(self, worker: str) -> None:
        """Wait until a worker has crashed or quit.

        Outside this method, a worker's exit ends the run.
        """
        self._check_running(worker)
        try:
            self.until(lambda: False, f"{worker} to end")
        except RunEndedError:
            if self._processes.running[worker].poll() is None:  # something else has ended the wait
                raise
        del self._processes.running[worker]

    def kill(self, name: str) -> None:
        """Kill a process immediately.

        A call of that process that is being held back is lost.
        """
        self._check_running(name)
        self._processes.kill(name)
        self._relay.drop(name)

    def freeze(self, name: str) -> None:
        """Suspend a process."""
        self._check_running(name)
        self._processes.freeze(name)

    def wake(self, name: str) -> None:
        """Resume a suspended process, and forward any call of it that is being held back."""
        self._check_running(name)
        self._processes.wake(name)
        self.let_go(name)

    def let_go(self, worker: str, *, respond: bool = True) -> None:
        """Forward the worker's call that `until_about_to` has held back.

        With `respond=False`, the call takes effect but its response is lost.
        """
        if self._is_open:
            self._relay.let_go(worker, respond=respond)

    def is_done(self) -> bool:
        """Return whether the queue has accepted a `complete` for every invoice."""
        return all(map(self.trace.is_done, self.trace.invoices))

    def until(self, has_happened: Callable[[], object], what: str) -> None:
        """Relay the workers' calls until `has_happened()` is true.

        If that takes too long, raise `RunTimedOutError` with `what` in its message.
        """
        self._check_open()
        waited = 0.0
        while not has_happened():
            if waited > MAX_WAIT_MILLIS:
                raise RunTimedOutError(f"The run waited {MAX_WAIT_MILLIS // 1000} s for {what}.")
            before = time.perf_counter()  # on Windows, `monotonic` can tick as rarely as every 16 ms
            self._relay.handle_next_socket_event()
            for name in self._processes.running:
                self._processes.check(name)
            spent = (time.perf_counter() - before) * 1000
            stall = max(0, int(spent) - 2 * SELECT_TIMEOUT_MILLIS)
            self.stalled_millis += stall
            waited += spent - stall

    # -- helpers -----------------------------------------------------------------------------------------

    def _check_open(self) -> None:
        if not self._is_open:
            raise LessonError("You can use a run only inside its block: with project.run() as run:")

    def _check_running(self, name: str) -> None:
        self._check_open()
        if name not in self._processes.running:
            raise RunEndedError(f"No process called {name} is running.")

    def _is_idle(self, worker: str) -> bool:
        """Return whether all invoices are done, and the latest recorded event is a poll by this worker.

        Return False if no invoice was submitted.
        """
        latest = self.trace.notes[-1]
        return bool(self.trace.invoices) and (latest.who, latest.what) == (worker, "poll") and self.is_done()

    def _require_program_file(self, file_name: str) -> Path:
        if not (self._project / file_name).is_file():
            raise RunEndedError(
                f"The project has no {file_name}. To restore its files, run lesson.Project() again."
            )
        return self._project / file_name

    def _start_server(self, name: str) -> int:
        """Start the queue's server or the bank, wait until it responds, and return its process id.

        No calls are relayed meanwhile, so no worker can tell how long the start took.
        """
        (self._processes.folder / SOCKETS[name]).unlink(missing_ok=True)  # on Windows, it names the old port
        process_id = self._processes.start(
            name, self._require_program_file(f"{name}.py"), self._processes.folder
        )
        give_up_at = time.monotonic() + 60
        while self._relay.call_server(name, _PROBES[name], [])[0] == "down":
            self._processes.check(name)
            if time.monotonic() > give_up_at:
                raise RunTimedOutError(f"The run waited 60 s for the {name} to start.")
            time.sleep(0.005)
        if name == "server":
            for job_id in self.trace.job_ids:
                if self._relay.call_server("server", "view", [job_id])[0] != "ok":
                    raise RunEndedError(f"Your queue lost {job_id} when the server restarted.")
        return process_id

    def _start_worker(self, name: str) -> int:
        home = self._processes.folder / name
        if not home.exists():
            home.mkdir()
            self._relay.open_worker_sockets(name, home)
        return self._processes.start(name, self._require_program_file(self._worker), home)

    def _record_final_state(self) -> None:
        trace = self.trace
        trace.ended_at = read_clock_millis()
        trace.problem = str(self.error or "")
        trace.paid = [note.arguments["invoice"] for note in trace.find("pay", "ok") if note.value]
        for job_id in trace.job_ids:
            with suppress(RunTimedOutError):
                outcome, view = self._relay.call_server("server", "view", [job_id])
                if outcome == "ok":
                    trace.statuses[job_id] = view["status"]
        trace.printed = {note.who: self._processes.read_output(note.who) for note in trace.notes}
