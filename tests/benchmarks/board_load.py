"""Many learners use the board at once: how long does an answer take, what goes wrong, how much memory is used?

    python tests/benchmarks/board_load.py --learners 300 --seconds 20

The board runs in a process of its own, as `jobkit board` does. Each learner opens a story, and then does
something in it again and again; the page itself plays the story, so playing asks for nothing.
"""

from __future__ import annotations

import argparse
import http.client
import json
import re
import statistics
import subprocess
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

ROOT = Path(__file__).parents[2]
SCENARIOS = ("life_of_a_job", "zombie", "hhhnnl", "backoff", "fair_neighbours", "retry_storm", "flawed_by_id")
MOST_SENDERS = 24
JSON = {"Accept": "application/json", "Content-Type": "application/x-www-form-urlencoded"}


class Learners:
    """All learners together; whoever is next opens a story, or lets a worker freeze or wake up in it."""

    def __init__(self, port: int, number: int) -> None:
        self._port = port
        self._boards = [""] * number
        self._turns = count()
        self._lock = threading.Lock()
        self.seconds: list[float] = []
        self.sizes: list[int] = []
        self.errors: Counter[str] = Counter()

    def act(self) -> None:
        """Let the next learner ask for one thing, and note how long the answer takes."""
        turn = next(self._turns)
        learner, begun = turn % len(self._boards), time.perf_counter()
        if not self._boards[learner]:
            status, text = self._ask("GET", f"/scenarios/{SCENARIOS[learner % len(SCENARIOS)]}?position=3")
            self._boards[learner] = "".join(re.findall(r'data-base="([^"]+)"', text)[:1])
        else:
            base, verb = self._boards[learner], ("freeze", "thaw")[turn // len(self._boards) % 2]
            status, text = self._ask("POST", f"{base}/{verb}?position=3", "target=A")
            if status == http.HTTPStatus.OK:
                self._boards[learner] = json.loads(text)["base"]
            elif status == http.HTTPStatus.CONFLICT:  # the story has no such moment: begin another one
                self._boards[learner], status = "", http.HTTPStatus.OK
        with self._lock:
            self.seconds.append(time.perf_counter() - begun)
            self.sizes.append(len(text))
            if status != http.HTTPStatus.OK:
                self.errors[str(status)] += 1

    def _ask(self, method: str, path: str, body: str = "") -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self._port, timeout=20)
        try:
            connection.request(method, path, body or None, JSON)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except OSError as error:
            return 0, type(error).__name__
        finally:
            connection.close()


def memory_of(pid: int) -> str:
    """Return the memory that a process uses, where the system says so."""
    try:
        status = Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    except OSError:
        return "unknown"
    kilobytes = int(re.findall(r"VmRSS:\s+(\d+)", status)[0])
    return f"{kilobytes / 1024:.0f} MB"


def measure(port: int, pid: int, number: int, rate: float, seconds: float) -> int:
    """Let the learners act, print what was measured; return how many errors there were."""
    learners, before = Learners(port, number), memory_of(pid)
    begun = time.perf_counter()
    with ThreadPoolExecutor(MOST_SENDERS) as senders:
        for turn in range(int(rate * seconds)):
            time.sleep(max(0.0, begun + turn / rate - time.perf_counter()))
            senders.submit(learners.act)
    took = time.perf_counter() - begun
    cuts = [cut * 1000 for cut in statistics.quantiles(learners.seconds, n=100)]
    print(
        f"{number} learners, {took:.0f} s: {len(learners.seconds) / took:.0f} answers/s of {rate:.0f} asked for"
    )
    print(f"errors: {dict(learners.errors) or 'none'}")
    print(f"an answer: p50 {cuts[49]:.1f} ms, p95 {cuts[94]:.1f} ms, longest {max(learners.seconds):.2f} s")
    print(f"its size: {statistics.mean(learners.sizes) / 1024:.1f} KB; memory: {before} -> {memory_of(pid)}")
    return sum(learners.errors.values())


def main() -> int:
    """Serve, measure, stop; 0 if nothing went wrong."""
    reader = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    reader.add_argument("--learners", type=int, default=300)
    reader.add_argument("--rate", type=float, default=120, help="answers a second, of all together")
    reader.add_argument("--seconds", type=float, default=20)
    asked = reader.parse_args()
    server = subprocess.Popen(
        [sys.executable, "-u", "-c", _SERVE], cwd=ROOT, stdout=subprocess.PIPE, stdin=subprocess.PIPE, text=True
    )
    assert server.stdout is not None
    try:
        port = int(server.stdout.readline())
        return 1 if measure(port, server.pid, asked.learners, asked.rate, asked.seconds) else 0
    finally:
        server.terminate()
        server.wait(10)


_SERVE = """
import sys
from webui import create_app
from webui.serving.server import listen, serve_in_background
sock = listen("127.0.0.1", 0)
with serve_in_background(create_app(), sock):
    print(sock.getsockname()[1], flush=True)
    sys.stdin.read()
"""

if __name__ == "__main__":
    sys.exit(main())
