"""The client over TLS: it loads the trusted certificates once, and trusts no others."""

import os
import pickle
import shutil
import ssl
import subprocess

import pytest

from jobqueue import StoreError
from jobqueue.client import QueueClient, transport
from tests.contract.together import run_together
from tests.http.tls_server import certificate, serving
from tests.systems import need_program


@pytest.fixture(autouse=True)
def no_loaded_certificates():
    transport._load_tls_context.cache_clear()
    yield
    transport._load_tls_context.cache_clear()


@pytest.fixture
def client(tmp_path, monkeypatch):
    """Return a client of a server whose certificate is in SSL_CERT_FILE."""
    path = certificate(tmp_path, "ours")
    monkeypatch.setenv("SSL_CERT_FILE", str(shutil.copy(path, tmp_path / "trusted.pem")))
    with serving(path) as url:
        yield QueueClient(url, "token")


@pytest.fixture
def loads(monkeypatch):
    """Return a list that grows whenever the certificates are loaded."""
    found, load = [], ssl.SSLContext.load_default_certs
    monkeypatch.setattr(ssl.SSLContext, "load_default_certs", lambda *given: found.append(load(*given)))
    return found


def test_threads_and_pickled_copies_share_one_load_and_use_no_proxy(client, loads, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:no-port")
    client.submit("mail")
    run_together(4, lambda _: client.submit("mail"))
    assert pickle.loads(pickle.dumps(client)).submit("mail") == "J1"
    assert len(loads) == 1


def test_an_untrusted_certificate_is_refused(client, tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate(tmp_path, "another")))
    with pytest.raises(StoreError, match="CERTIFICATE_VERIFY_FAILED"):
        client.submit("mail")


def test_a_certificate_in_a_folder_is_trusted(client, tmp_path, monkeypatch):
    subprocess.run([need_program("openssl"), "rehash", tmp_path], check=True, capture_output=True)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "no file"))
    monkeypatch.setenv("SSL_CERT_DIR", str(tmp_path))
    assert client.submit("mail") == "J1"


def test_a_trusted_certificate_for_another_host_is_refused(tmp_path, monkeypatch):
    path = certificate(tmp_path, "elsewhere", "127.0.0.2")
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    with serving(path) as url, pytest.raises(StoreError, match="mismatch"):
        QueueClient(url, "token").submit("mail")


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system can't fork")
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_child_loads_its_own_certificates(client, loads):
    client.submit("mail")
    pid = os.fork()
    if pid == 0:
        try:
            client.submit("mail")
        finally:
            os._exit(len(loads))
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 2
