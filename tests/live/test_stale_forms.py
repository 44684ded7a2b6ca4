"""A form on a page that was open while somebody else changed the job."""

import re

import pytest

from tests.webui.pages import Parsed, fields, is_refusal, notice_of, spaced, words


def correct(live, payload="to=right", *, dies=True):
    """Redrive J1 as a colleague."""
    live.store.redrive("J1", actor="bo", note="corrected", payload=payload)
    if dies:
        live.store.fail("J1", live.store.poll("w", 1000).token, "line busy")


def form_of(html):
    """Return what a browser sends if nothing is edited."""
    payload = re.search(r"<textarea[^>]*>\n(.*?)</textarea>", html, re.DOTALL)[1]
    return fields(html) | {"payload": payload.replace("\n", "\r\n"), "note": "once more"}


@pytest.mark.parametrize("deadline", ["", "soon"])
def test_an_unedited_payload_is_never_put_back(each_live, deadline):
    """Not by pressing the button again either, even if the first press had another fault too."""
    live = each_live
    live.dead(1, payload="to=\nwrong")
    form = form_of(live.page("/jobs/J1"))
    correct(live)

    html = live.act("/jobs/J1/redrive", **form, deadline=deadline)
    assert notice_of(html) == (
        "Your redrive wasn't applied. Since you opened the page, "
        "J1 was redriven by bo at 2021-08-01 13:20:19Z: "
        "corrected. Its payload was replaced. It is DEAD now. Its last error: line busy. "
        "What you typed is still in the form."
    )
    assert 'value="once more"' in html
    assert not is_refusal(live.act("/jobs/J1/redrive", **form_of(html)))
    assert live.store.payload("J1") == "to=right"


@pytest.mark.parametrize("dies", [True, False])
def test_an_edited_payload_is_kept_beside_the_stored_one(live, dies):
    live.dead(1, payload="to=wrong")
    form = form_of(live.page("/jobs/J1")) | {"payload": "to=mine"}
    correct(live, dies=dies)
    html = live.act("/jobs/J1/redrive", **form)
    assert form_of(html)["payload"] == "to=mine"
    assert "would replace this stored payload: to=right" in spaced(html)
    assert live.store.payload("J1") == "to=right"


def test_a_refilled_form_is_no_newer_than_its_notice(live):
    live.dead(1, payload="to=wrong")
    form = form_of(live.page("/jobs/J1")) | {"payload": "to=mine", "deadline": "soon"}
    url = live.client.post("/live/jobs/J1/redrive", data=form).headers["Location"]
    correct(live)
    correct(live, payload=None)
    html = live.act("/jobs/J1/redrive", **form_of(live.client.get(url).text))
    assert "was redriven 2 times, most recently by bo" in notice_of(html)
    assert live.store.payload("J1") == "to=right"


@pytest.mark.parametrize("path", ["/jobs", "/jobs/J1"])
def test_a_stale_cancel_leaves_a_corrected_job_alone(live, path):
    live.store.submit("mail")
    form = fields(live.page(path))
    live.store.fail("J1", live.store.poll("w", 1000).token)
    correct(live, dies=False)
    assert "J1 wasn't cancelled. Since you opened" in notice_of(live.act("/jobs/J1/cancel", **form))
    assert notice_of(live.act("/jobs/J1/cancel", **fields(live.page(path)))) == "J1 was cancelled."


def test_a_stale_confirmation_skips_a_job_that_died_again(each_live):
    live = each_live
    live.dead(2)
    form = fields(live.client.post("/live/dead/confirm", data={"which": "all"}).text)
    correct(live)
    html = live.act("/dead/redrive", **form, note="x")
    assert "1 of 2 dead letters redriven. Skipped: 1 was redriven in the meantime" in words(html)
    assert [job.id for job in live.store.dead_letters()] == ["J1"]


def before_each_call(monkeypatch, queue, name, act):
    """Give the queue a method that runs `act` first."""
    method = getattr(queue, name)

    def overriding(*args, **kwargs):
        act()
        return method(*args, **kwargs)

    monkeypatch.setattr(queue, name, overriding)


def test_a_redrive_just_before_the_cancels_transaction_is_noticed(each_live, monkeypatch):
    live = each_live
    live.store.submit("mail")

    def die_and_correct():
        live.store.fail("J1", live.store.poll("w", 1000).token)
        correct(live, dies=False)

    with monkeypatch.context() as patch:
        before_each_call(patch, live.store, "cancel", die_and_correct)
        html = live.act("/jobs/J1/cancel", version="0")
    assert "J1 wasn't cancelled. Since you opened the page, J1 was redriven by bo" in notice_of(html)
    assert live.store.view("J1").status == "PENDING"


def test_a_job_that_is_deleted_during_its_cancel_is_a_refusal(live, monkeypatch):
    live.store.submit("mail")

    def finish_and_prune():
        live.store.complete("J1", live.store.poll("w", 1000).token)
        live.store.prune(keep=0)

    before_each_call(monkeypatch, live.store, "cancel", finish_and_prune)
    assert is_refusal(live.act("/jobs/J1/cancel", version="0", back="jobs"))


def test_a_confirmation_leaves_out_a_job_that_is_redriven_while_it_is_built(live, monkeypatch):
    live.dead(2)
    before_each_call(monkeypatch, live.store, "_list_job_views", lambda: correct(live, dies=False))
    assert fields(live.client.post("/live/dead/confirm", data={"which": "all"}).text)["ids"] == "J2"


def test_no_form_with_a_version_or_a_selection_lets_the_browser_refill_it(live):
    live.dead(1)
    live.store.submit("mail")
    pages = [live.page(path) for path in ("/jobs", "/jobs/J1", "/jobs/J2", "/dead")]
    pages.append(live.client.post("/live/dead/confirm", data={"which": "all"}).text)
    for html in pages:
        (form,) = (form for form in Parsed(html).all("form") if form["method"] == "post")
        assert form["autocomplete"] == "off"
