"""The front page: do 30 visitors keep their pace on one core, and does a world's memory stay flat?

    python tests/benchmarks/front_page.py --visitors 30 --seconds 20 --jobs 100000

The board runs in a process of its own, on one core where the system can say so. Each visitor asks for a tick
five times a second, as the page does, and skips a tick while the last one is on its way.
"""

import argparse
import gc
import gzip
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from types import FunctionType, ModuleType
from urllib.parse import urlencode

from webui.front.world import FrontWorld
from webui.picture.workers import TICK

HEADERS = {"HX-Request": "true", "Accept-Encoding": "gzip", "Content-Type": "application/x-www-form-urlencoded"}

# For each line that it reads, it prints the processor time that it has used.
SERVE = """
import os, sys, time
if hasattr(os, "sched_setaffinity"):
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
from webui import create_app
from webui.serving.server import listen, serve_in_background
sock = listen("127.0.0.1", 0)
with serve_in_background(create_app(), sock):
    print(sock.getsockname()[1], flush=True)
    for _ in sys.stdin:
        print(time.process_time(), flush=True)
"""


class Visitor:
    """An open page. It has run for two simulated minutes, so its queue keeps as many jobs as it ever will."""

    def __init__(self, port, first_move):
        self.port, self.fields = port, {}
        for move in (first_move, *["step"] * 120, "play"):
            self.post(move)

    def post(self, move):
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request("POST", "/play/moves", urlencode(self.fields | {"move": move}), HEADERS)
            body = connection.getresponse().read()
        self.size = len(body)
        picture = gzip.decompress(body).decode()
        self.fields = {"world": re.search(r'name="world" value="(\w+)"', picture)[1]}
        self.now = float(re.search(r'datetime="PT([\d.]+)S"', picture)[1])

    def watch(self, begins, seconds):
        """Return its world's seconds for each real one, and how many pictures it got."""
        answers, period = [], TICK / 1000
        for turn in range(round(seconds / period)):
            early = begins + turn * period - time.perf_counter()
            if early > -period / 10:
                time.sleep(max(early, 0))
                self.post("tick")
                answers.append((self.now, time.perf_counter()))
        (first, first_at), (last, last_at) = answers[0], answers[-1]
        return (last - first) / (last_at - first_at), len(answers)


def pace(server, port, first_move, asked):
    """Return the slowest pace, the pictures a second, and a picture's processor time and size."""

    def processor_seconds():
        print(file=server.stdin, flush=True)
        return float(server.stdout.readline())

    visitors = [Visitor(port, first_move) for _ in range(asked.visitors)]
    used, now, apart = processor_seconds(), time.perf_counter() + 0.2, TICK / 1000 / len(visitors)
    with ThreadPoolExecutor(len(visitors)) as pool:
        watched = pool.map(lambda n: visitors[n].watch(now + n * apart, asked.seconds), range(len(visitors)))
        paces, pictures = zip(*watched, strict=True)
    millis = (processor_seconds() - used) * 1000 / sum(pictures)
    return min(paces), sum(pictures) / len(visitors) / asked.seconds, millis, visitors[0].size / 1000


def size_of(world):
    """Return the bytes of all objects that a world holds, apart from code."""
    seen, todo = {}, [world]
    while todo:
        one = todo.pop()
        if id(one) not in seen and not isinstance(one, type | ModuleType | FunctionType):
            seen[id(one)] = one
            todo += gc.get_referents(one)
    return sum(map(sys.getsizeof, seen.values()))


def largest_size(world, jobs):
    """Run a world until it has done this many jobs; return its largest size during the last 500."""
    while world.queue.stats().attempts_succeeded < jobs - 500:
        for _ in range(100):
            world.tick()
    sizes = []
    while world.queue.stats().attempts_succeeded < jobs:
        for _ in range(100):
            world.tick()
        sizes.append(size_of(world))
    return max(sizes)


def main():
    reader = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    reader.add_argument("--visitors", type=int, default=30)
    reader.add_argument("--seconds", type=int, default=20)
    reader.add_argument("--jobs", type=int, default=100_000)
    asked = reader.parse_args()
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-c", SERVE], **pipes) as server:
        port = int(server.stdout.readline())
        for words, move in {"at one job a second": "rate 1", "all with a full backlog": "rate 5"}.items():
            slowest, pictures, millis, size = pace(server, port, move, asked)
            print(f"{asked.visitors} visitors, {words}: the slowest has {slowest:.2f} of real time's pace")
            print(
                f"  {pictures:.1f} pictures/s each; a picture takes {millis:.1f} ms and {size:.1f} KB",
                flush=True,
            )
    world = FrontWorld()
    early, late = largest_size(world, 5000), largest_size(world, max(asked.jobs, 6000))
    print(
        f"a world: {early / 1000:.0f} KB after 5,000 jobs, {late / early:.2f} times that after {asked.jobs:,}"
    )
    world.play("rate 5")
    backlog = largest_size(world, world.queue.stats().attempts_succeeded + 1000)
    print(f"  with a full backlog: {backlog / 1000:.0f} KB")


if __name__ == "__main__":
    main()
