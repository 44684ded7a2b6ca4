"""The live queue in a real browser: it keeps itself up to date, for everybody, in many tabs."""

from __future__ import annotations

import re
from contextlib import closing
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Page, expect

from jobqueue import JobQueue, RetryPolicy, StoreError, SystemClock, WeightedBands
from tests.browser.conftest import check_access
from webui import create_app
from webui.live.access import MAX_FORM_BYTES
from webui.live.job_details import MAX_SHOWN_PAYLOAD_CHARS
from webui.live.service import Service
from webui.middleware.auth import Access, Grant, Role, hash_token
from webui.middleware.token_files import load_or_create_tokens
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from playwright.sync_api import BrowserContext

pytestmark = pytest.mark.slow


class LiveSite:
    """A live queue served at an address of its own."""

    def __init__(self, url: str, store: JobQueue, service: Service, app) -> None:
        self.url, self.store, self.service, self.app = url, store, service, app

    def require_token(self, token):
        self.app.config["HAS_KEY"] = False
        self.service.access = Access([(hash_token(token), Grant("ada", Role.OPERATOR))], is_configured=True)

    def dead(self, count: int, **order) -> list[str]:
        """Let so many jobs die."""
        ids = [self.store.submit("report", **order) for _ in range(count)]
        for lease in self.store.poll_many("w", 60_000, count, types=["report"]):
            self.store.fail(lease.job_id, lease.token, "ConnectionError: no route to host", permanent=True)
        return ids


@pytest.fixture
def live(tmp_path: Path) -> Iterator[LiveSite]:
    """Serve a queue with something in every state."""
    store = JobQueue(SystemClock(), RetryPolicy(2, 0, 0), scheduler=WeightedBands())
    service = Service(store, load_or_create_tokens(tmp_path / "none.toml")[0], tick_millis=200)
    app = create_app({"HAS_KEY": True}, service)
    now = SystemClock().now()
    with closing(listen("127.0.0.1", 0)) as sock, serve_in_background(app, sock):
        site = LiveSite(f"http://127.0.0.1:{sock.getsockname()[1]}/live", store, service, app)
        site.dead(2, tenant="acme")
        store.submit("mail", '{"to": "bo"}', 5, tenant="bo")
        store.complete("J3", str(getattr(store.poll("worker one", 60_000), "token", "")), "sent")
        store.submit("mail")
        store.poll("worker one", 600_000)
        store.submit("invoice", run_at_millis=now + 3_600_000)
        store.submit("invoice", tenant="t" * 200)
        store.pause("video")
        yield site
        service.health.stop()


@pytest.fixture
def page(page: Page) -> Page:
    """Tests share a page, which stands still if an earlier test has left the pointer on a row."""
    page.mouse.move(0, 0)
    return page


def check_live(page: Page) -> None:
    """Check the page that is open in both themes, on a desk and on a phone, and on the narrowest one."""
    check_access(page, [("dark", 390), ("light", 1280)])
    page.set_viewport_size({"width": 320, "height": 700})
    assert page.evaluate("document.documentElement.scrollWidth") <= 320


@pytest.mark.long
@pytest.mark.parametrize("path", ["/jobs?status=DEAD", "/jobs/J1", "/jobs/J4", "/jobs/J6"])
def test_axe_finds_nothing(page: Page, live: LiveSite, path: str) -> None:
    """Also in the states that the operator's story doesn't come by."""
    page.goto(live.url + path)
    check_live(page)


@pytest.mark.pages(
    *(f"live/{name}.html" for name in ("sign_in", "overview", "submit", "jobs", "job", "dead", "confirm"))
)
def test_an_operator_signs_in_and_looks_after_the_queue(page: Page, live: LiveSite) -> None:
    """Pause, submit, find, cancel and redrive, each on its page; axe finds nothing on the way."""
    live.require_token("secret")
    notice = page.locator("#notice")
    page.goto(f"{live.url}/")
    check_live(page)
    page.get_by_label("Token").fill("secret")
    page.get_by_role("button", name="Sign in").click()
    page.get_by_role("button", name="pause mail").click()
    expect(notice).to_contain_text("Type mail is paused")
    check_live(page)
    page.get_by_role("link", name="Submit a job").click()
    page.get_by_label("Type", exact=True).fill("fax")
    check_live(page)
    page.get_by_role("button", name="Submit").click()
    page.get_by_role("button", name="Cancel J7").click()
    expect(notice).to_have_text("J7 was cancelled.")
    page.get_by_role("link", name="Jobs", exact=True).click()
    expect(page.locator("#row-J7")).to_contain_text("cancelled")
    check_live(page)
    page.get_by_label("Tenant", exact=True).fill("bo")
    expect(page.locator("tbody tr")).to_have_count(1)
    page.get_by_role("link", name="J3").click()
    expect(page.get_by_role("region", name="Result")).to_contain_text("sent")
    check_live(page)
    dead = live.store.submit("report")
    for _ in range(2):
        (lease,) = live.store.poll_many("w", 60_000, 1, types=["report"])
        live.store.fail(dead, lease.token, "ConnectionError: no route to host")
    page.get_by_role("link", name="Dead letters").click()
    page.get_by_label(dead).check()
    check_live(page)
    page.get_by_role("button", name="Redrive selected").click()
    page.get_by_label("Reason").fill("the host is back")
    check_live(page)
    page.get_by_role("button", name="Redrive 1").click()
    expect(notice).to_contain_text("redriven")
    assert [redrive.actor for redrive in live.store.redrives(dead)] == ["ada"]
    page.get_by_role("button", name="Sign out").click()
    expect(page.get_by_label("Token")).to_be_visible()


@pytest.mark.weekly
def test_a_page_keeps_itself_up_to_date(page: Page, live: LiveSite) -> None:
    """What a worker does is seen without a reload: on the overview, in the list, on the job's page."""
    page.goto(f"{live.url}/")
    expect(page.locator("#pulse")).to_have_text("live")
    expect(page.locator(".tile.ok")).to_contain_text("1")
    live.store.complete("J4", "J4:1", "sent")
    expect(page.locator(".tile.ok")).to_contain_text("2")
    page.goto(f"{live.url}/jobs?type=mail")
    live.store.submit("mail")
    expect(page.locator("#row-J7")).to_be_visible()
    page.goto(f"{live.url}/jobs/J7")
    lease = live.store.poll("worker two", 60_000, types=["mail"])
    assert lease is not None
    expect(page.locator("#status .state")).to_contain_text("running")
    live.store.complete("J7", lease.token, "all done")
    expect(page.locator("#status .state")).to_contain_text("done")
    expect(page.get_by_role("region", name="Result")).to_contain_text("all done")


COUNT_TICKS = """() => {
  const stream = new URL(document.querySelector('[data-stream]').dataset.stream, location.href);
  window.channel = new BroadcastChannel(stream.href);
  window.channel.onmessage = () => { document.body.dataset.ticks = `${document.body.dataset.ticks ?? ''}|`; };
}"""


@pytest.mark.weekly
def test_what_is_typed_is_not_disturbed(page: Page, live: LiveSite) -> None:
    """A form, and ticks on the list of dead letters, stay as they are while the queue goes on."""
    page.goto(f"{live.url}/submit")
    page.get_by_label("Tenant").fill("half a na")
    page.evaluate(COUNT_TICKS)
    for ticks in (1, 2):  # a reload after the first tick would lose the count before the second
        live.store.submit("mail")
        expect(page.locator("body")).to_have_attribute("data-ticks", re.compile(f".{{{ticks}}}"))
    expect(page.get_by_label("Tenant")).to_have_value("half a na")
    page.goto(f"{live.url}/dead")
    page.get_by_label("J1").check()
    (late,) = live.dead(1)
    expect(page.locator("#pulse")).to_have_text("paused while you select")
    expect(page.get_by_label("J1")).to_be_checked()
    expect(page.locator(f"#row-{late}")).to_have_count(0)
    page.get_by_label("J1").uncheck()
    expect(page.locator(f"#row-{late}")).to_be_visible()
    expect(page.locator("#pulse")).to_have_text("live")


@pytest.mark.weekly
@pytest.mark.parametrize("tabs", [3, pytest.param(8, marks=pytest.mark.long)])
def test_many_tabs_share_one_stream(context: BrowserContext, live: LiveSite, tabs: int) -> None:
    """Each opens and follows; when the tab that listens is closed, another one takes over."""
    pages = [context.new_page() for _ in range(tabs)]
    for each in pages:
        each.goto(f"{live.url}/")
        expect(each.locator("#pulse")).to_have_text("live")

    def all_show(succeeded: int) -> None:
        for each in pages:
            counted = each.locator(".tile.ok")
            expect(counted).to_contain_text(str(succeeded))

    live.store.complete("J4", "J4:1", "sent")
    all_show(2)
    assert live.service.streams.open == 1
    pages.pop(0).close()
    live.store.submit("late")
    live.store.poll("worker two", 600_000, types=["late"])
    live.store.complete("J7", "J7:1", "sent")
    all_show(3)


@pytest.mark.long
def test_a_hidden_tab_gives_its_stream_up(page: Page, live: LiveSite) -> None:
    """And takes it up again, with what it missed, when it is seen."""
    page.goto(f"{live.url}/")
    expect(page.locator("#pulse")).to_have_text("live")
    hide = """(hidden) => {
      Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }"""
    page.evaluate(hide, True)
    live.service.health.wait_for_stop(0)
    for _ in range(100):
        if live.service.streams.open == 0:
            break
        live.store.submit(
            "mail", run_at_millis=10**15
        )  # an event, by writing which the closed stream is noticed
        page.wait_for_timeout(100)
    assert live.service.streams.open == 0
    live.store.complete("J4", "J4:1", "sent")
    page.evaluate(hide, False)
    expect(page.locator(".tile.ok")).to_contain_text("2")


@pytest.mark.long
def test_without_room_for_a_stream_a_page_asks_now_and_then(
    page: Page, live: LiveSite, complaints: list[str]
) -> None:
    """It says so, and is late by a few seconds."""
    while live.service.streams.try_acquire():
        pass
    page.goto(f"{live.url}/")
    expect(page.locator("#pulse")).to_have_text("updates every 3 s")
    live.store.complete("J4", "J4:1", "sent")
    expect(page.locator(".tile.ok")).to_contain_text("2")
    live.service.streams.release()
    expect(page.locator("#pulse")).to_have_text("live")
    complaints[:] = [text for text in complaints if "503" not in text]


@pytest.mark.long
def test_the_last_letter_typed_counts(page: Page, live: LiveSite) -> None:
    """The answer for "a" is still on its way when "ab" is typed: rows, field and address are those of "ab"."""
    for type_ in ("abc", "axc"):
        live.store.submit(type_)
    page.goto(f"{live.url}/jobs")

    only_a = re.compile(r"[?&]q=a(&|$)")
    page.route(only_a, lambda _: None)  # never answered
    field = page.get_by_label("Search id")
    with page.expect_request(only_a):
        field.press("a")
    with page.expect_event("requestfailed", lambda request: bool(only_a.search(request.url))):
        field.press("b")  # the page gives the older request up, so its answer can't come late
    expect(page).to_have_url(re.compile(r"[?&]q=ab(&|$)"))
    expect(field).to_have_value("ab")
    expect(page.locator("#row-J7")).to_be_visible()
    expect(page.locator("#row-J8")).to_have_count(0)


@pytest.mark.weekly
def test_a_long_tenant_does_not_break_a_short_type(page: Page, live: LiveSite) -> None:
    """The type stays on one line, also where the table is tight."""
    page.set_viewport_size({"width": 760, "height": 700})
    page.goto(f"{live.url}/jobs")
    lines = "(td) => { const r = new Range(); r.selectNodeContents(td); return r.getClientRects().length; }"
    assert page.locator("#row-J6").get_by_text("invoice").evaluate(lines) == 1


@pytest.mark.weekly
def test_instants_are_in_the_readers_zone(new_context: Callable[..., BrowserContext], live: LiveSite) -> None:
    """With their date, as long as it isn't today's; the title keeps UTC."""
    live.store.submit("mail", run_at_millis=1_627_824_019_000)
    page = new_context(timezone_id="Asia/Singapore").new_page()
    page.goto(f"{live.url}/jobs/J7")
    time = page.locator("time[datetime='2021-08-01T13:20:19.000Z']").first
    expect(time).to_have_text("2021-08-01 21:20:19")
    expect(time).to_have_attribute("title", "2021-08-01T13:20:19.000Z")


@pytest.mark.long
def test_hostile_text_does_not_run(page: Page, live: LiveSite) -> None:
    """Not on the list, not on its page, and not when it comes in while one looks."""
    page.goto(f"{live.url}/jobs")
    bad = "<img src=x onerror=window.__x=1><script>window.__x=1</script>"
    live.store.submit(bad, bad, tenant=bad)
    lease = live.store.poll(bad, 60_000, types=[bad])
    assert lease is not None
    live.store.fail("J7", lease.token, bad, permanent=True)
    expect(page.locator("#row-J7")).to_contain_text(bad)
    page.goto(f"{live.url}/jobs/J7")
    expect(page.locator("#payload")).to_have_text(bad)
    assert page.evaluate("window.__x") is None


@pytest.mark.weekly
def test_everything_can_be_done_without_scripts(plain: Page, live: LiveSite) -> None:
    """Submit, filter, cancel, pause, resume, redrive one and many: each is announced, done, and said."""
    notice = plain.locator("#notice")
    plain.goto(f"{live.url}/")
    plain.get_by_role("link", name="Submit a job").click()
    plain.get_by_label("Type", exact=True).fill("fax")
    plain.get_by_role("button", name="Submit").click()
    expect(notice).to_have_text("J7 was submitted.")
    plain.get_by_role("button", name="Cancel J7").click()
    expect(notice).to_have_text("J7 was cancelled.")
    plain.get_by_role("link", name="Jobs", exact=True).click()
    plain.get_by_label("Type", exact=True).fill("invoice")
    plain.get_by_role("button", name="Show").click()
    plain.get_by_role("button", name="cancel J5").click()
    expect(notice).to_have_text("J5 was cancelled.")
    expect(plain.get_by_label("Type", exact=True)).to_have_value("invoice")
    plain.get_by_role("link", name="Overview").click()
    plain.get_by_role("button", name="pause mail").click()
    expect(notice).to_contain_text("Type mail is paused")
    plain.get_by_role("button", name="resume mail").click()
    expect(notice).to_have_text("Type mail is resumed.")
    plain.get_by_role("link", name="Dead letters").click()
    plain.get_by_label("J1").check()
    plain.get_by_role("button", name="Redrive selected").click()
    heading = plain.get_by_role("heading", level=1)
    expect(heading).to_have_text("This dead letter can't be redriven here")
    plain.get_by_role("link", name="Back to the dead letters").click()
    plain.get_by_role("link", name="J1").first.click()
    plain.get_by_label("Reason").fill("mended")
    plain.get_by_label("Redrive it unchanged").check()
    plain.get_by_role("button", name="Redrive J1").click()
    expect(notice).to_have_text("J1 was redriven, with a new set of attempts.")
    assert live.store.view("J1").status == "PENDING"
    loose = plain.locator("button:visible:not(form button, [popovertarget])")
    expect(loose).to_have_count(0)


@pytest.mark.weekly
def test_it_can_be_used_by_keyboard_alone(page: Page, live: LiveSite) -> None:
    """From the list to a cancelled job, with tab and enter."""
    page.goto(f"{live.url}/jobs?type=invoice")
    for _ in range(40):
        page.keyboard.press("Tab")
        if page.evaluate("document.activeElement.matches('td button')"):
            break
    page.keyboard.press("Enter")
    expect(page.locator("#notice")).to_have_text("J6 was cancelled.")


@pytest.mark.weekly
@pytest.mark.parametrize("width", [390, 1280])
@pytest.mark.parametrize(
    ("path", "button", "notice"),
    [("/jobs", "cancel J5", "J5 was cancelled"), ("/", "pause mail", "Type mail is paused")],
)
def test_a_click_acts_on_what_the_pointer_was_put_on(page, live, *, path, button, notice, width):
    page.set_viewport_size({"width": width, "height": 800})
    page.goto(live.url + path)
    page.get_by_role("button", name=button).hover()
    with page.expect_response(lambda response: response.url.endswith(path) and "alarm" in response.text()):
        live.store.submit_many(["alarm"] * 3)
    expect(page.locator("#pulse")).to_have_text("paused while you point")
    page.mouse.down()
    page.mouse.up()
    expect(page.locator("#notice")).to_contain_text(notice)


@pytest.mark.weekly
def test_an_update_on_its_way_waits_until_the_pointer_has_left(page, live):
    held = []
    page.goto(f"{live.url}/jobs")
    page.route("**/live/jobs", lambda route: held.append(route), times=1)  # noqa: PLW0108 - no builtin method
    while not held:
        page.get_by_role("heading", level=1).hover()
    page.get_by_role("button", name="cancel J5").hover()
    live.store.submit("mail")
    held[0].continue_()
    expect(page.locator("#pulse")).to_have_text("paused while you point")
    expect(page.locator("#row-J7")).to_have_count(0)
    page.mouse.move(0, 0)
    expect(page.locator("#row-J7")).to_be_visible()


@pytest.mark.weekly
def test_a_button_with_the_keyboards_focus_keeps_its_meaning(page, live):
    page.goto(f"{live.url}/")
    page.get_by_role("region", name="Types").get_by_role("link", name="mail").press("Tab")
    live.store.submit_many(["alarm"] * 3)
    expect(page.locator("#pulse")).to_have_text("paused while you select")
    page.keyboard.press("Enter")
    expect(page.locator("#notice")).to_contain_text("Type mail is paused")


@pytest.mark.weekly
def test_a_tap_asks_first_and_a_second_click_does_nothing(new_context, live):
    page = new_context(has_touch=True).new_page()
    page.goto(f"{live.url}/jobs")
    page.on("dialog", lambda dialog: dialog.accept() if dialog.message == "Cancel J5?" else dialog.dismiss())
    page.get_by_role("button", name="cancel J6").dispatch_event("click", {"detail": 2})
    page.get_by_role("button", name="cancel J6").tap()
    page.get_by_role("button", name="cancel J5").tap()
    expect(page.locator("#notice")).to_have_text("J5 was cancelled.")
    assert live.store.view("J6").status == "PENDING"


@pytest.mark.weekly
@pytest.mark.parametrize("fault", ["proxy's 502", "no connection", "no answer", "store"])
def test_in_an_outage_a_page_marks_its_numbers_and_comes_back(page, live, complaints, monkeypatch, fault):
    def fail():
        raise StoreError("it is down")

    answers = {
        "proxy's 502": lambda route: route.fulfill(status=502, body="<h1>Bad Gateway</h1>"),
        "no connection": lambda route: route.abort(),
        "no answer": lambda _: None,
    }
    page.goto(f"{live.url}/jobs")
    if fault == "store":
        monkeypatch.setattr(live.store, "stats", fail)
    else:
        page.route("**/live/jobs*", answers[fault])
    expect(page.locator("#outage")).to_contain_text("these numbers are out of date")
    expect(page.locator("#row-J6")).to_be_visible()
    if fault == "store":
        check_live(page)
        with page.expect_response(re.compile("type=fax")):
            page.get_by_label("Type", exact=True).fill("fax")

    live.store.submit("fax")
    monkeypatch.undo()
    page.unroute("**/live/jobs*")
    expect(page.locator("#row-J7")).to_be_visible()
    expect(page.locator("#row-J6")).to_have_count(0 if fault == "store" else 1)
    expect(page.locator("#outage")).to_be_empty()
    complaints[:] = [text for text in complaints if not re.search("50[23]|ERR_|htmx", text)]


@pytest.mark.weekly
def test_an_outage_greys_the_numbers_but_not_the_alert(page, live, complaints, monkeypatch):
    def fail():
        raise StoreError("it is down")

    is_grey = """element => {
        while (element && getComputedStyle(element).filter === "none") element = element.parentElement;
        return element !== null;
    }"""
    monkeypatch.setattr(live.service.health, "describe_problems", lambda: ["the last sweep failed"])
    page.goto(f"{live.url}/")
    monkeypatch.setattr(live.store, "stats", fail)
    expect(page.locator("#outage")).to_contain_text("these numbers are out of date")
    assert not page.get_by_text("The queue has a problem").evaluate(is_grey)
    assert page.locator(".tile.ok").evaluate(is_grey)
    complaints[:] = [text for text in complaints if not re.search("503|htmx", text)]


@pytest.mark.weekly
def test_on_a_phone_the_navigation_takes_two_rows(page, live):
    live.require_token("secret")
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(f"{live.url}/")
    page.get_by_label("Token").fill("secret")
    page.get_by_role("button", name="Sign in").click()
    expect(page.locator("#pulse")).to_have_text("live")
    row = page.get_by_role("link", name="Overview").bounding_box()
    assert page.get_by_role("navigation", name="Live queue").bounding_box()["height"] < 2.5 * row["height"]


@pytest.mark.weekly
def test_a_redrive_form_follows_the_job_until_it_gets_the_focus(page, live):
    def die_again(payload):
        live.store.redrive("J1", actor="bo", note="corrected", payload=payload)
        while (lease := live.store.poll("w", 1000)).job_id != "J1":
            pass
        live.store.fail("J1", lease.token, f"{payload} is wrong too", permanent=True)
        expect(page.locator("main")).to_contain_text(f"{payload} is wrong too")

    page.goto(f"{live.url}/jobs/J1")
    field = page.get_by_label("Payload (correct it")
    die_again("second")
    expect(field).to_have_value("second")
    field.focus()
    die_again("third")
    expect(field).to_have_value("second")
    expect(page.locator("#redrive [name=version]")).to_have_value("1")


@pytest.mark.weekly
def test_a_typed_correction_outlasts_a_colleagues_redrive(page, live):
    page.goto(f"{live.url}/jobs/J1")
    page.get_by_label("Payload (correct it").fill("mine")
    page.get_by_label("Reason").fill("once more")
    live.store.redrive("J1", actor="bo", note="corrected", payload="right")
    expect(page.locator("#status .state")).to_contain_text("ready")
    page.get_by_role("button", name="Redrive J1").click()
    expect(page.locator("#notice")).to_contain_text("J1 was redriven by bo")
    live.store.cancel("J1")
    page.mouse.move(0, 0)
    expect(page.locator("#status .state")).to_contain_text("cancelled")
    expect(page.get_by_label("Payload (correct it")).to_have_value("mine")
    assert live.store.payload("J1") == "right"


@pytest.mark.weekly
def test_a_bulk_action_right_after_typing_uses_the_typed_filter(page, live):
    live.dead(3, tenant="bo")
    page.goto(f"{live.url}/dead")
    page.route(re.compile(r"/live/dead\?"), lambda _: None)  # the list never catches up
    page.get_by_label("Tenant", exact=True).fill("bo")
    page.get_by_role("button", name="Redrive all matching").click()
    expect(page.locator("#selection")).to_have_text("Filter: tenant bo; 3 match.")


def test_a_refresh_leaves_the_history_alone(page, live):
    """Replacing its entry would cancel a Back that the operator has just pressed."""
    page.add_init_script("""addEventListener("DOMContentLoaded", () => {
      navigation.addEventListener("currententrychange", () => (window.hasChangedEntry = true));
    })""")
    page.goto(f"{live.url}/jobs/J1")
    live.store.redrive("J1", actor="bo", note="seen by the page", unchanged=True)
    expect(page.locator("#live")).to_contain_text("seen by the page")
    assert not page.evaluate("window.hasChangedEntry")


@pytest.mark.parametrize("way", ["back", "forward", "reload"])
def test_a_draft_never_returns_beside_a_newer_version(page, live, way):
    if way == "forward":
        page.goto(f"{live.url}/dead")
    page.goto(f"{live.url}/jobs/J1")
    page.get_by_label("Payload (correct it").press_sequentially("mine")
    if way == "back":
        page.goto(f"{live.url}/dead")
    elif way == "forward":
        page.go_back()
    live.store.redrive("J1", actor="bo", note="corrected", payload="right")
    live.store.fail("J1", live.store.poll("w", 60_000, types=["report"]).token, "busy", permanent=True)

    {"back": page.go_back, "forward": page.go_forward, "reload": page.reload}[way]()
    page.get_by_label("Reason").fill("once more")
    page.get_by_label("Redrive it unchanged").check()
    page.get_by_role("button", name="Redrive J1").click()
    expect(page.locator("#notice")).to_be_visible()
    assert live.store.payload("J1") == "right"


@pytest.mark.weekly
def test_back_moves_no_tick_to_another_dead_letter(page, live):
    page.goto(f"{live.url}/dead")
    page.get_by_label("J2", exact=True).check()
    page.goto(f"{live.url}/submit")
    (newest,) = live.dead(1)
    live.service.snapshots.clear_cache()
    page.go_back()
    page.get_by_label("J1", exact=True).check()
    expect(page.get_by_label(newest, exact=True)).not_to_be_checked()


@pytest.mark.weekly
def test_an_unedited_payload_survives_the_browser(page, live):
    payload = "\r\n\ufeff<&amp;\r\x01\x85\u2028\t \n".ljust(MAX_SHOWN_PAYLOAD_CHARS, "\N{PACKAGE}")
    (job_id,) = live.dead(1, payload=payload)
    page.goto(f"{live.url}/jobs/{job_id}")
    page.get_by_label("Reason").fill("fixed")
    page.get_by_label("Redrive it unchanged").check()
    page.get_by_role("button", name=f"Redrive {job_id}").click()
    expect(page.locator("#notice")).to_contain_text("was redriven")
    assert live.store.payload(job_id) == payload


@pytest.mark.weekly
def test_back_restores_a_submit_that_was_too_large(page, live, complaints):
    page.goto(live.url + "/submit")
    page.locator("textarea").fill("x" * 70_000)
    page.get_by_role("button", name="Submit").click()
    expect(page.locator("#problem")).to_contain_text("nothing was changed")
    page.go_back()
    expect(page.locator("textarea")).to_have_value("x" * 70_000)
    complaints[:] = [text for text in complaints if "413" not in text]


@pytest.mark.weekly
def test_a_redrive_that_is_too_large_stays_on_its_page(page, live):
    page.goto(live.url + "/jobs/J1")
    page.get_by_label("Reason").fill("fixed")
    field = page.locator("textarea")
    field.fill("")
    others = field.evaluate("field => String(new URLSearchParams(new FormData(field.form))).length")
    largest = "a\n" + "x" * (MAX_FORM_BYTES - others - len("a%0D%0A"))

    field.fill(largest + "x")
    page.get_by_role("button", name="Redrive J1").click()
    message = field.evaluate("field => field.validationMessage")
    assert "1,048,577 bytes when it's encoded, but the limit is 1,048,576" in message
    field.fill(largest)
    page.get_by_role("button", name="Redrive J1").click()
    expect(page.locator("#notice")).to_contain_text("was redriven")
