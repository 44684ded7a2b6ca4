"""Runs the server, the bank and two workers in one terminal. Ctrl+C stops them all."""

import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

if sys.version_info < (3, 11):  # noqa: UP036 - macOS comes with Python 3.9
    sys.exit("This project needs Python 3.11 or newer. README.md says where to find one.")

from client import Remote

programs: list[subprocess.Popen[str]] = []
printers: list[threading.Thread] = []
socket_files: list[Path] = []
is_stopping = threading.Event()


def start(name: str, file: str) -> subprocess.Popen[str]:
    """Start a program, and a thread that prints its output."""
    # On Linux and macOS, the program inherits this, so that Ctrl+C doesn't make it print a traceback.
    handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    program = subprocess.Popen(
        [sys.executable, "-u", "-X", "utf8", file, name],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
    )
    programs.append(program)
    signal.signal(signal.SIGINT, handler)
    printer = threading.Thread(target=print_output, args=[name, program])
    printer.start()
    printers.append(printer)
    return program


def print_output(name: str, program: subprocess.Popen[str]) -> None:
    """Print a program's lines until it ends."""
    for line in program.stdout or []:
        say(name, line.rstrip())
    say(name, f"Ended with exit code {program.wait()}. Start it in another terminal, or restart run-all.py.")


def say(name: str, line: str) -> None:
    """Print a line behind a program's name, in a single write, so that two threads' lines don't mix."""
    if not is_stopping.is_set():  # on Windows, Ctrl+C makes each worker print a traceback
        sys.stdout.buffer.write(f"{name:7} | {line}\n".encode())
        sys.stdout.buffer.flush()


def responds(name: str) -> bool:
    """Return whether the queue or the bank responds to a harmless call."""
    try:
        Remote(name).call("dead_letters" if name == "queue" else "payments")
    except ConnectionError:
        return False
    return True


def run_all() -> None:
    """Start the servers and then the workers, and wait until all have ended."""
    for name, file in [("queue", "server.py"), ("bank", "bank.py")]:
        if responds(name):
            sys.exit(f"The {name} is already running in this folder. Stop it first.")
        start(name, file)
        socket_files.append(Path(f"{name}.sock"))
        while not responds(name):
            if not printers[-1].is_alive():
                sys.exit(f"The {name} couldn't start. Its error is above.")
            time.sleep(0.05)

    file = "worker.py" if Path("worker.py").exists() else "simple_worker.py"
    for name in "A", "B":
        worker = start(name, file)
        say(name, f"Started {file}. Its process id is {worker.pid}.")
    say("run-all", "Submit jobs in a second terminal. To stop, press Ctrl+C.")
    while any(printer.is_alive() for printer in printers):
        time.sleep(0.2)  # on Windows, Ctrl+C can't interrupt a `join`


if __name__ == "__main__":
    os.chdir(Path(__file__).parent)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # `kill` then works like Ctrl+C
    try:
        run_all()
    except KeyboardInterrupt:
        say("run-all", "Stopped. Your jobs stay on disk.")
    finally:
        is_stopping.set()
        for program in programs:
            program.kill()  # that's safe, because the servers commit before they respond
            program.wait()
        for socket_file in socket_files:  # many tools can't copy a folder with a socket in it
            if socket_file.is_socket() and not responds(socket_file.stem):  # you may have restarted that server
                socket_file.unlink(missing_ok=True)
