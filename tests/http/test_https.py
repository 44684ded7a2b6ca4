"""The client over TLS: it loads the trusted certificates once, and trusts only what they say now."""

import os
import pickle
import shutil
import ssl
import subprocess

import pytest

from jobqueue import ManualClock, StoreError
from jobqueue.client import QueueClient, transport
from tests.contract.together import run_together
from tests.http.tls_server import certificate, serving
from tests.systems import need_program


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
    run_together(4, lambda _: client.submit("mail"))
    assert pickle.loads(pickle.dumps(client)).submit("mail") == "J1"
    assert len(loads) == 1


@pytest.mark.parametrize("change", ["the variable", "the file", "no file"])
def test_a_certificate_that_is_no_longer_trusted_is_refused(client, tmp_path, monkeypatch, change):
    client.submit("mail")
    other = certificate(tmp_path, "another")
    if change == "the variable":
        monkeypatch.setenv("SSL_CERT_FILE", str(other))
    elif change == "the file":
        shutil.copy(other, tmp_path / "trusted.pem")
    else:
        (tmp_path / "trusted.pem").unlink()
    with pytest.raises(StoreError, match="CERTIFICATE_VERIFY_FAILED"):
        client.submit("mail")


@pytest.mark.parametrize("folders", [["trusted"], ["empty", "missing", "trusted"], ["trusted", "empty"]])
@pytest.mark.parametrize("change", ["deleted", "overwritten and rehashed"])
def test_a_certificate_is_trusted_only_while_it_is_in_a_folder(tmp_path, monkeypatch, loads, folders, change):
    path, trusted = certificate(tmp_path, "ours"), tmp_path / "trusted"
    trusted.mkdir()
    (tmp_path / "empty").mkdir()
    shutil.copy(path, trusted)
    rehash = [need_program("openssl"), "rehash", trusted]
    subprocess.run(rehash, check=True)
    os.utime(trusted, (0, 0))  # so that a change shows, however coarse the file system's clock is
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "no file"))
    monkeypatch.setenv("SSL_CERT_DIR", os.pathsep.join(str(tmp_path / name) for name in folders))
    with serving(path) as url:
        client = QueueClient(url, "token")
        assert [client.submit("mail"), client.submit("mail")] == ["J1", "J1"]
        assert len(loads) == 1

        if change == "deleted":
            (trusted / path.name).unlink()
        else:
            shutil.copy(certificate(tmp_path, "another"), trusted / path.name)
            subprocess.run(rehash, check=True)
        with pytest.raises(StoreError, match="CERTIFICATE_VERIFY_FAILED"):
            client.submit("mail")


@pytest.mark.parametrize("is_reload", [False, True])
@pytest.mark.parametrize("is_moved_away", [False, True])
def test_a_failed_load_is_not_kept(client, loads, tmp_path, monkeypatch, *, is_reload, is_moved_away):
    def load_nothing(*_):
        if is_moved_away:
            (tmp_path / "trusted.pem").rename(tmp_path / "away")

    clock = ManualClock()
    monkeypatch.setattr(transport._CERTIFICATES, "_clock", clock)
    if is_reload:
        client.submit("mail")
        clock.advance(transport.RELOAD_MILLIS)
    with monkeypatch.context() as shortage:
        shortage.setattr(ssl.SSLContext, "load_default_certs", load_nothing)
        with pytest.raises(StoreError, match="CERTIFICATE_VERIFY_FAILED"):
            client.submit("mail")
    if is_moved_away:
        (tmp_path / "away").rename(tmp_path / "trusted.pem")

    loads.clear()
    assert [client.submit("mail"), client.submit("mail")] == ["J1", "J1"]
    assert len(loads) == 1


@pytest.mark.parametrize(("text", "count"), [("", 1), ("no certificate", 2)])
def test_a_folder_is_trusted_beside_a_useless_file(client, loads, tmp_path, monkeypatch, *, text, count):
    (tmp_path / "trusted.pem").write_text(text)
    subprocess.run([need_program("openssl"), "rehash", tmp_path], check=True, capture_output=True)
    monkeypatch.setenv("SSL_CERT_DIR", str(tmp_path))
    assert [client.submit("mail"), client.submit("mail")] == ["J1", "J1"]
    assert len(loads) == count


def test_a_context_that_cannot_count_its_certificates_is_kept(client, loads, monkeypatch):
    def refuse(_):
        raise NotImplementedError

    monkeypatch.setattr(ssl.SSLContext, "cert_store_stats", refuse)
    assert [client.submit("mail"), client.submit("mail")] == ["J1", "J1"]
    assert len(loads) == 1


def test_a_trusted_certificate_for_another_host_is_refused(tmp_path, monkeypatch):
    path = certificate(tmp_path, "elsewhere", "127.0.0.2")
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    with serving(path) as url, pytest.raises(StoreError, match="mismatch"):
        QueueClient(url, "token").submit("mail")


def test_a_programs_own_default_context_is_used(client, monkeypatch):
    client.submit("mail")
    monkeypatch.setattr(ssl, "_create_default_https_context", lambda: ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    with pytest.raises(StoreError, match="CERTIFICATE_VERIFY_FAILED"):
        client.submit("mail")


def test_old_certificates_are_loaded_again(client, loads, monkeypatch):
    clock = ManualClock()
    monkeypatch.setattr(transport._CERTIFICATES, "_clock", clock)
    for millis, count in [(0, 1), (transport.RELOAD_MILLIS - 1, 1), (1, 2)]:
        clock.advance(millis)
        client.submit("mail")
        assert len(loads) == count


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system can't fork")
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_child_that_is_forked_during_a_load_loads_its_own(client, loads):
    client.submit("mail")
    with transport._CERTIFICATES._lock:
        pid = os.fork()
        if pid == 0:
            try:
                if not transport._CERTIFICATES._lock.locked():
                    client.submit("mail")
            finally:
                os._exit(len(loads))
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 2
