"""The client's processor time for a request over HTTPS: `python tests/benchmarks/https_cost.py`.

It trusts the system's certificates and the server's own, and compares with loading them for each request.
"""

import os
import ssl
import sys
import tempfile
import time
from pathlib import Path

from jobqueue.client import QueueClient, transport

sys.path.insert(0, str(Path(__file__).parents[2]))
from tests.http.tls_server import certificate, serving

REQUESTS = 100


def millis_per_request(client: QueueClient, *, reloads: bool) -> float:
    start = time.thread_time()  # the server has other threads
    for _ in range(REQUESTS):
        if reloads:
            transport._load_tls_context.cache_clear()
        client.submit("mail")
    return (time.thread_time() - start) * 1000 / REQUESTS


if __name__ == "__main__":
    system_file = ssl.get_default_verify_paths().cafile
    if system_file is None:
        sys.exit("This system has no file of trusted certificates: name one in SSL_CERT_FILE.")
    with tempfile.TemporaryDirectory() as folder:
        own = certificate(Path(folder), "own")
        trusted = Path(folder, "trusted.pem")
        trusted.write_bytes(Path(system_file).read_bytes() + own.read_bytes())
        os.environ["SSL_CERT_FILE"] = str(trusted)
        with serving(own) as url:
            client = QueueClient(url, "token")
            once = millis_per_request(client, reloads=False)
            each_time = millis_per_request(client, reloads=True)
    print(f"HTTPS: {once:.1f} ms a request, {each_time:.1f} ms with a load for each: {once / each_time:.2f}")
