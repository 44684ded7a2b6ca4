"""A server behind TLS, with a certificate of its own."""

import ssl
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.systems import need_program


class Accepting(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        body = b'{"jobId": "J1", "replayed": false}'
        self.send_response(201)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def certificate(folder, name, address="127.0.0.1"):
    """Make a self-signed certificate, with its key beside it, and return its path."""
    flags = f"""req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout {name}.key
        -out {name}.crt -subj /CN={name} -addext subjectAltName=IP:{address}"""
    subprocess.run([need_program("openssl"), *flags.split()], cwd=folder, check=True, capture_output=True)
    return folder / f"{name}.crt"


@contextmanager
def serving(path):
    """Yield the URL of a server that has this certificate, and accepts every submit."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(path, path.with_suffix(".key"))
    with ThreadingHTTPServer(("127.0.0.1", 0), Accepting) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()
