"""The benchmark in tests/benchmarks/waits has a row for every command and every page. Nothing is timed here."""

from itertools import chain

from jobqueue import JobQueue, SystemClock
from tests.benchmarks.waits import commands, exercises, pages
from webui import create_app
from webui.cli.jobkit import GROUPS
from webui.live.service import Service
from webui.middleware.auth import Access

NOT_TIMED = {
    "static",
    "pages.time_axis_style",  # style sheets
    "load.plot_sheet",
    "pages.first_link",  # redirects
    "pages.free_link",
    "root_metrics",  # for programs with a token
    "live.stream",  # never ends
}
TIMED_IN_A_BROWSER = {"texts.lesson", "workbench.page"}


def test_every_command_has_a_row():
    titles = [title for title, _ in chain(commands.list_scenarios(), exercises.list_scenarios())]
    timed = {title.split()[1].rstrip(",") for title in titles if title.startswith("jobkit ")}
    assert set(chain(*GROUPS.values())) - timed == set()


def test_every_page_has_a_row(tmp_path):
    service = Service(JobQueue(SystemClock()), Access([], is_configured=False))
    url_map = create_app({"WORK_FOLDER": tmp_path, "HAS_KEY": True}, service).url_map
    addresses = chain(pages.COURSE_PAGES, pages.LIVE_PAGES, *pages.list_other_pages().values())
    timed = {url_map.bind("localhost").match(f"/{address.partition('?')[0]}")[0] for address in addresses}

    served = {
        rule.endpoint for rule in url_map.iter_rules() if "GET" in rule.methods and "/api/" not in rule.rule
    }
    assert served - timed == NOT_TIMED | TIMED_IN_A_BROWSER
