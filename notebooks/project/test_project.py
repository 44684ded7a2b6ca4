"""Tests with real processes, in a folder that is thrown away. Run them with: python3 -m unittest."""

import contextlib
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from client import Remote

HERE = Path(__file__).resolve().parent


class Crashes(unittest.TestCase):
    def setUp(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        self.enterContext(contextlib.chdir(folder))

    def start(self, program: str) -> subprocess.Popen[str]:
        """Start a server, and wait until it says that it's ready. It's killed after the test."""
        process = subprocess.Popen([sys.executable, HERE / program], stdout=subprocess.PIPE, text=True)
        self.enterContext(process)
        self.assertTrue(any("is ready. Its process id" in line for line in process.stdout or []))
        # Keep reading, because a server whose pipe is full would hang in its next print.
        reader = threading.Thread(target=list, args=[process.stdout])
        reader.start()
        self.addCleanup(reader.join)
        self.addCleanup(process.kill)  # clean-ups run in reverse order
        return process

    def test_a_killed_server_keeps_the_job_its_lease_and_its_request_key(self) -> None:
        server = self.start("server.py")
        queue = Remote("queue")
        job_id = queue.submit("invoice", "$40", request_key="Ann")
        token = queue.poll("A", 600_000).token
        lease_until = queue.renew(job_id, token, 900_000).lease_until

        server.kill()
        server.wait()
        self.start("server.py")

        self.assertEqual(queue.view(job_id).status, "RUNNING")
        self.assertEqual(queue.renew(job_id, token, 1).lease_until, lease_until)  # a renewal never shortens it
        self.assertEqual(queue.submit("invoice", "$40", request_key="Ann"), job_id)
