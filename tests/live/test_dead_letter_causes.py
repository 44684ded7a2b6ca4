"""Dead letters by cause, searches that cover only a part, and redrives in several rounds."""

import re
from urllib.parse import urlsplit

import pytest

import jobqueue.store
from tests.live.conftest import BEGIN
from tests.webui.pages import Parsed, fields, notice_of, spaced, words
from webui.live import bulk_redrive, dead_letters
from webui.live.causes import mask_numbers_and_ids
from webui.live.instants import format_utc
from webui.live.pages import CAUSES_PER_PAGE, JOBS_PER_PAGE


def die(live, errors, **order):
    """Make one dead letter for each error, and return their ids."""
    ids = live.store.submit_many([{"type": "mail"} | order] * len(errors))
    leases = live.store.poll_many("w", 1000, len(errors))
    live.store.fail_many([(job.job_id, job.token, error) for job, error in zip(leases, errors, strict=True)])
    return ids


def groups(html):
    return re.findall(r'([\d,]+) . out of attempts</span>\s*<a class="mono"[^>]*>(.*?)</a>', html)


def listed(html):
    return re.findall(r'id="row-(J\d+)"', html)


def follow(live, html, text):
    (url,) = re.findall(rf'href="/live([^"]*)"[^>]*>{re.escape(text)}</a>', html)
    return live.page(url.replace("&amp;", "&"))


def send(live, html, path, **form):
    """Send the page's form that posts to `path`, and return the response."""
    (url,) = (tag["action"] for tag in Parsed(html).all("form") if urlsplit(tag["action"]).path.endswith(path))
    return live.client.post(url, data=form)


@pytest.mark.parametrize(
    ("template", "values"),
    [
        ("503 for /orders/{}", ["7", "404", "503", "12000"]),
        ("ValueError: unknown order {}", ["7", "404", "ORD404"]),
        ("KeyError: {}", ["7", "404"]),
        ("KeyError({})", ["7", "404"]),
        ("order {} not found", ["7", "404"]),
        ("no such user: {}", ["7", "404"]),
        ("got {} rows", ["7", "500"]),
        ("TimeoutError: {} ms", ["7", "200", "500"]),
        ("the balance is {}", ["7", "-7", "1,200.50"]),
        ("cannot reach {}", ["10.0.0.1:5432", "db2"]),
        ("no mailbox {}", ["ann@example.com", "bo.2+x@mail.example.org"]),
        ("no customer {}", ["cus_NffrFeUfNV2Hib", "cus_NffrFeUfNVxHib", "deadbeef", "3f2a9c1e"]),
        ("lost {}", ["123e4567-e89b-12d3-a456-426614174000", "abcdefab-abcd-4bcd-abcd-426614174000"]),
        ("KeyError: '{}'", ["7", "ORD7", "ORD404", "A17", "J7", "order7", "order_17", "user_42", "u1071"]),
        ("KeyError: '{}'", ["7", "cus_NffrFeUfNV2Hib", "cus_NffrFeUfNVxHib", "a3f9c1", "abcde1", "deadbeef"]),
        ("KeyError: '{}'", ["7", "e23e4567-e89b-12d3-a456-426614174000", "2027-01-04", "ann2@example.com"]),
        ("KeyError: '{}'", ["7", "cart_17", "ord17", "xk29ab", "k3jf9", "evt_1NffrFeUf"]),
        ("KeyError: 'order-{}'", ["7", "17"]),
        ("KeyError: ({}, 'a')", ["7", "17"]),
        ("no such table: events_{}", ["2027_01", "2027_02"]),
        ("Key (id)=({}) already exists", ["7", "17"]),
        ("JSONDecodeError: Expecting value: line 1 column {} (char 3)", ["7", "17"]),
        ("no coupon with code {}", ["17", "48213"]),
        ("a payment with value {}", ["17", "1999"]),
        ("unknown discount code {}", ["17", "1234", "SAVE10"]),
        ("no user with the name '{}'", ["bo1", "ann2"]),
        ("ValueError: {} is too many", ["7", "17"]),
        ("exit status 1 ({} rows)", ["7", "17"]),
        ("error: {} rows are missing", ["7", "17"]),
        ("the worker exited {}", ["12:30:01", "2027-01-04"]),
        ("Command 'convert {0}.png' returned non-zero exit status 1 after {0} s", ["7", "17"]),
        ("[Errno 2] No such file or directory: '/tmp/{}.pdf'", ["7", "scan2"]),
        ("order {} " + "x" * 2000, ["9", "10"]),
    ],
    ids=lambda value: str(value)[:30],
)
def test_numbers_and_ids_make_no_other_cause(template, values):
    assert len({mask_numbers_and_ids(template.format(value)[:1000]) for value in values}) == 1


@pytest.mark.parametrize(
    "template",
    [
        "{} for /orders/7",
        "RuntimeError: {} from the shop",
        "HTTPError: HTTP Error {}: no",
        "HTTP {} talking to the shop",
        "HTTP/1.1 {}",
        "order 7: {} Server Error: no for url: https://shop.example/7",
        'order 7: {{"status_code": {}}}',
        "the shop returned {}",
        "the shop answered with a {} for order 7",
        "POST /orders/7 -> {}",
        "https://shop.example/7: {}",
        "An error occurred ({}) when calling HeadObject",
        "ResponseError('too many {} error responses')",
        "Http{}: no",
        "ApiError({})",
    ],
)
def test_each_http_status_is_a_cause_of_its_own(template):
    for status in ("404", "503", "522"):
        assert status in mask_numbers_and_ids(template.format(status))


@pytest.mark.parametrize(
    ("template", "values"),
    [
        ("KeyError: '{}'", ["line1", "line2", "line12", "address_line_2", "addressLine2", "Address2"]),
        ("KeyError('{}')", ["s3_bucket", "oauth2_token", "S3_BUCKET", "AWS_S3_KEY", "sha256", "md5"]),
        ("ValueError: missing required field {}", ["phone1", "phone2"]),
        ("AttributeError: 'Order' object has no attribute '{}'", ["line1", "total_2027"]),
        ("ModuleNotFoundError: No module named '{}'", ["boto3", "psycopg2", "shop.v2", "win32api"]),
        ("ImportError: cannot import name '{}' from 'hashlib'", ["sha3_256", "md5"]),
        ("NameError: name '{}' is not defined", ["x1", "x2"]),
        ("TypeError: ship() got an unexpected keyword argument '{}'", ["line1", "line2"]),
        ("OperationalError: no such column: {}", ["orders.line1", "revenue_2027"]),
        ('UndefinedColumn: column "{}" does not exist', ["line1", "line2"]),
        ("Command 'convert' returned non-zero exit status {}.", ["1", "127", "3221225477"]),
        ("ffmpeg exited with code {}", ["1", "-9", "0xC0000005"]),
        ("CompletedProcess(args='x', returncode={})", ["1", "2"]),
        ("convert: {}", ["rc=1", "rc=137", "exit 1", "exit 137", "failed with code 1", "failed with code 2"]),
        ("SystemExit: {}", ["1", "2"]),
        ("killed by {}", ["signal 9", "signal 11", "SIGUSR1", "SIGUSR2"]),
        ("OSError: [{}] failed", ["Errno 5", "Errno -2", "WinError 32"]),
        ("ConnectionError: Error {} connecting to the cache", ["111", "113"]),
        ("OperationalError: ({}, 'no')", ["1045", "2003"]),
        ("SMTPDataError: ({}, b'no')", ["452", "554"]),
        ("failed: {}", ["SQLSTATE 42P01", "ORA-00942", "error code 1062", "HTTP 599", "HTTP Error 419"]),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_name_or_a_code_is_part_of_the_cause(template, values):
    for error in map(template.format, values):
        assert mask_numbers_and_ids(f"{error} (order 17)") == f"{error} (order #)"


def test_other_words_make_another_cause():
    for error in ("S3Error: no", "unknown field customer_reference", "the shop says 404 Not Found"):
        assert mask_numbers_and_ids(error) == error


def test_the_largest_cause_leads_and_selects_exactly_its_jobs(each_live, monkeypatch):
    """Its jobs are all older than the first page's."""
    monkeypatch.setattr(dead_letters, "READ_BATCH_SIZE", 7)
    live = each_live
    large = die(live, [f"503 for /orders/{n}" for n in range(380, 440)], type="webhook")
    large += die(live, ["503 for /orders/1"])
    die(live, ["404 for /orders/1", "503 for /orders/1 and more", *["unknown currency"] * JOBS_PER_PAGE])

    html = live.page("/dead")
    assert groups(html)[:2] == [("61", "503 for /orders/#"), ("50", "unknown currency")]
    assert "Type: webhook (60), mail (1)" in words(html)
    first = follow(live, html, "503 for /orders/#")
    second = follow(live, first, "Older")
    assert listed(first) + listed(second) == large[::-1]
    assert "Older" not in second

    key = re.search(r'name="whole"\s+value="(\w+)"', html)[1]
    for page, button in ((html, {"whole": key}), (second, {"which": "all"})):
        confirmation = send(live, page, "/confirm", **button).text
        assert fields(confirmation)["ids"].split() == large
        assert "Filter: cause 503 for /orders/# (out of attempts); 61 match." in words(confirmation)


def test_the_groups_follow_the_queue_and_read_each_error_once(each_live, monkeypatch):
    live = each_live
    die(live, ["busy", "busy", "full"])
    assert groups(live.page("/dead")) == [("2", "busy"), ("1", "full")]
    read = []
    monkeypatch.setattr(dead_letters, "mask_numbers_and_ids", lambda error: read.append(error) or error)

    live.store.retry_dead("J1")
    live.store.fail("J1", live.store.poll("w", 1000).token, "full")
    assert groups(live.page("/dead")) == [("2", "full"), ("1", "busy")]
    live.store.prune(keep=2, dead=True)
    live.clock.advance(1)
    die(live, ["gone"])
    assert groups(live.page("/dead")) == [("1", "busy"), ("1", "full"), ("1", "gone")]
    assert read == ["full", "gone"]


def test_a_job_that_dies_again_with_another_error_leaves_a_search(live):
    die(live, ["busy"])
    assert listed(live.page("/dead?q=busy")) == ["J1"]
    live.store.retry_dead("J1")
    live.store.fail("J1", live.store.poll("w", 1000).token, "full")
    assert "No dead letters match" in live.page("/dead?q=busy")


def test_a_cause_without_jobs_selects_nothing(live):
    live.dead(1)
    html = live.client.post("/live/dead/confirm?cause=gone", data={"which": "all"}).text
    assert "Nothing is selected" in spaced(html)
    assert "Filter: one cause; 0 match." in spaced(html)


def test_causes_that_do_not_fit_are_counted_and_offered(live):
    die(live, ["x" * length for length in range(1, CAUSES_PER_PAGE + 1)])
    assert "Smaller groups" not in live.page("/dead")
    die(live, ["y"])
    html = live.page("/dead")
    assert "causes 1 to 10 of 11" in html
    assert groups(follow(live, html, "Smaller groups")) == groups(live.page("/dead?skip=999")) == [("1", "y")]
    assert "no such page" in live.page("/dead?skip=-1", 400)


def test_a_search_of_dead_letters_covers_them_all(each_live, monkeypatch):
    monkeypatch.setattr(jobqueue.store, "MAX_SEARCHED_JOBS", 3)
    live = each_live
    die(live, ["No Currency"] * 2, tenant="acme")
    die(live, ["no currency", *["busy"] * 7])
    assert listed(live.page("/dead?q=J1")) == ["J1"]
    html = live.page("/dead?q=currency&tenant=acme")
    assert (listed(html), "In total 10 of which 2 match" in words(html)) == (["J2", "J1"], True)
    assert fields(send(live, live.page("/dead?q=currency"), "/confirm", which="all").text)["ids"] == "J1 J2 J3"


@pytest.mark.parametrize("query", ["q=fax", "q=fax&tenant=default", "q=fax&status=PENDING"])
def test_a_search_of_a_part_says_so_and_offers_the_rest(each_live, monkeypatch, query):
    monkeypatch.setattr(jobqueue.store, "MAX_SEARCHED_JOBS", 3)
    live = each_live
    live.store.submit_many(["fax", "mail", "mail"])
    assert "search stopped" not in live.page(f"/jobs?{query}")
    live.store.submit("mail")
    html = live.page(f"/jobs?{query}")
    assert "This search stopped at J2" in words(html)
    assert "No jobs match among those searched." in words(html)
    assert listed(follow(live, html, "Search the older jobs")) == ["J1"]
    assert "search stopped" not in live.page("/jobs?q=J1")


def test_the_api_offers_the_rest_of_a_search_on_its_last_page(api, monkeypatch):
    monkeypatch.setattr(jobqueue.store, "MAX_SEARCHED_JOBS", 3)
    api.store.submit_many(["fax"] * 4)
    pages = [api.get(f"/jobs?q=fax&{more}").json for more in ("limit=2", "limit=3", "after=J2")]
    cursors = [{name: value for name, value in page.items() if name != "jobs"} for page in pages]
    assert cursors == [{"next": "J3"}, {"next": None, "unsearched": "J2"}, {"next": None}]


def test_an_action_returns_to_the_same_page_of_its_list(live):
    live.dead(3)
    confirmation = send(live, live.page("/dead?type=mail&after=J3"), "/confirm", ids="J2").text
    assert "You selected 1 from the list." in words(confirmation)
    done = send(live, confirmation, "/dead/redrive", **fields(confirmation), note="x")
    assert done.location.startswith("/live/dead?type=mail&after=J3&notice=")
    assert send(live, live.page("/jobs?after=J3"), "/cancel").location.startswith("/live/jobs?after=J3&notice=")


def redrive_a_round(live, **form):
    confirmation = live.client.post("/live/dead/confirm", data={"which": "all"}).text
    (proposed,) = (tag["value"] for tag in Parsed(confirmation).all("input") if tag["name"] == "spread")
    return live.act("/dead/redrive", **fields(confirmation), note="x", **{"spread": proposed} | form)


@pytest.mark.parametrize(
    ("form", "starts"),
    [
        ({}, [0, 1500, 3000, 4500, 6000, 7500]),
        ({"now": "yes"}, [0, 100, 1500, 1600, 3000, 3100]),
        ({"spread": "0"}, [0, 100, 100, 100, 1500, 3000]),
    ],
)
def test_the_next_round_keeps_the_spacing_unless_told_otherwise(each_live, monkeypatch, form, starts):
    monkeypatch.setattr(bulk_redrive, "MAX_REDRIVEN_JOBS", 3)
    live = each_live
    ids = live.dead(6)
    live.store.submit("mail", run_at_millis=BEGIN + 99_000)  # it waits too, but wasn't redriven
    redrive_a_round(live, spread="1.5")
    live.clock.advance(100)
    redrive_a_round(live, **form)
    assert sorted(live.store.view(job_id).next_run_at - BEGIN for job_id in ids) == starts


def test_a_round_of_another_type_neither_waits_nor_inherits_the_spacing(each_live):
    live = each_live
    die(live, ["down"] * 2, type="webhook")
    notice = notice_of(redrive_a_round(live, spread="600"))
    assert notice.endswith(
        f"The first job starts at {format_utc(BEGIN)}, and the last at {format_utc(BEGIN + 600_000)}."
    )

    live.store.pause("webhook")
    for type_, form, starts in ("mail", {}, [0, 0]), ("photo", {"spread": "1"}, [0, 1000]):
        ids = die(live, ["down"] * 2, type=type_)
        redrive_a_round(live, **form)
        live.store.pause(type_)
        assert [live.store.view(job_id).next_run_at - BEGIN for job_id in ids] == starts


def test_a_job_whose_turn_comes_after_its_deadline_stays_dead(live):
    live.dead(2, deadline_millis=BEGIN + 1000)
    assert "Skipped: 1 couldn't start before its deadline." in notice_of(redrive_a_round(live, spread="1"))
