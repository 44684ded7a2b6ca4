"""`jobkit site`: its folder, and a crawl through the whole site. tests/browser/test_site.py uses the pages."""

import json
import re
import shutil
import sys
import tempfile
import zipfile
from html import unescape
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urljoin, urlsplit

import pytest
from click.testing import CliRunner

from exercises import OWN_EXERCISES, get_kit_folder
from exercises.course import IDEAS, OWN_QUEUE, PATHS
from exercises.grader.judging.catalogue import catalogue
from exercises.stories import SCENARIOS
from webui.cli import main
from webui.jupyter.proxy import LESSONS_VARIABLE
from webui.reading.outputs import LessonFailedError, run_lesson
from webui.site import bridge, build, bundle
from webui.site.addresses import ROOT
from webui.site.bridge import answer
from webui.site.files import SiteError, SiteWriter
from webui.site.pages import Site, create_static_board

pytestmark = pytest.mark.slow

KIT = Path(__file__).parents[2]
BASE = "https://example.org/queues/"
NO_OUTPUTS = {idea.lesson: {} for idea in IDEAS.values()}


@pytest.fixture
def jobkit_site(monkeypatch):
    """Return a function that runs the command, for a site of one page."""
    monkeypatch.setattr("webui.cli.teach.site.interrupt_on_stop_signals", lambda: None)
    monkeypatch.setattr(build, "read_cached_outputs", lambda _: {})
    monkeypatch.setattr(build, "create_static_board", lambda *_: None)
    monkeypatch.setattr(SiteWriter, "copy_static_files", lambda _: None)
    monkeypatch.setattr(SiteWriter, "write_page", lambda self, _: self._write_file("index.html", b"new") or [])
    return lambda *arguments: CliRunner().invoke(main, ["site", *map(str, arguments)])


def contents(folder):
    return {
        path.relative_to(folder).as_posix(): path.is_file() and path.read_bytes() for path in folder.rglob("*")
    }


def test_a_folder_with_other_files_is_refused(jobkit_site, tmp_path):
    (tmp_path / "index.html").write_text("mine")
    result = jobkit_site(tmp_path)
    assert (result.exit_code, contents(tmp_path)) == (1, {"index.html": b"mine"})
    assert "isn't a site that jobkit wrote" in result.output


def test_a_new_repository_counts_as_empty_and_a_file_among_the_pages_is_never_lost(jobkit_site, tmp_path):
    (tmp_path / ".git").mkdir()
    assert jobkit_site(tmp_path).exit_code == 0
    (tmp_path / "lessons").mkdir()
    (tmp_path / "lessons" / "mine.txt").write_text("mine")
    (tmp_path / build.MARKER).write_text(".nojekyll\nindex.html\nlessons")
    assert "mine.txt, which jobkit didn't write" in jobkit_site(tmp_path).output
    assert (tmp_path / "lessons" / "mine.txt").exists()


def test_a_build_replaces_only_what_the_last_one_wrote(jobkit_site, tmp_path):
    for name in ("index.html", "outdated.html", "CNAME"):
        (tmp_path / name).write_text("old")
    (tmp_path / build.MARKER).write_text("index.html\noutdated.html\n..")
    assert jobkit_site(tmp_path).exit_code == 0
    assert contents(tmp_path) == {
        "index.html": b"new",
        "CNAME": b"old",
        ".nojekyll": b"",
        build.MARKER: b".nojekyll\nindex.html",
    }


@pytest.mark.parametrize(
    ("trouble", "words"),
    [("lesson", "“Start here” failed"), ("npm", "npm"), ("Ctrl-C", "Aborted"), ("own file", "is in the way")],
)
def test_a_build_that_fails_changes_nothing(jobkit_site, tmp_path, monkeypatch, trouble, words):
    def fail(_):
        raise KeyboardInterrupt if trouble == "Ctrl-C" else LessonFailedError("ModuleNotFoundError: simpy")

    out = tmp_path / "public"
    assert jobkit_site(out).exit_code == 0
    (out / "index.html").write_text("old")
    if trouble == "own file":
        (out / build.MARKER).write_text(".nojekyll")
    else:
        monkeypatch.setenv("PATH", "")
        monkeypatch.setattr(build, "read_cached_outputs", lambda _: None)
        monkeypatch.setattr(build, "run_lesson", fail)
    before = contents(tmp_path)
    result = jobkit_site(out, *(["--lite"] if trouble == "npm" else []))
    assert (result.exit_code, contents(tmp_path)) == (1, before)
    assert words in result.output


def test_a_swap_that_fails_half_way_brings_the_former_site_back(tmp_path, monkeypatch):
    """The new page has to make room before the old one of the same name can return."""
    out, fresh, old = (tmp_path / name for name in ("out", "fresh", "old"))
    for folder in (out, fresh, old):
        folder.mkdir()
    for name in ("a.html", "b.html"):
        (out / name).write_text("former")
        (fresh / name).write_text("new")
    before, rename = contents(out), Path.rename

    def rename_until_the_last(source, target):
        if list(fresh.iterdir()) == [source]:
            raise KeyboardInterrupt
        return rename(source, target)

    monkeypatch.setattr(Path, "rename", rename_until_the_last)
    with pytest.raises(KeyboardInterrupt):
        build._swap_in_new_site(out, list(out.iterdir()), fresh, old)
    assert contents(out) == before


@pytest.mark.parametrize(
    "address", ["example.org", "https://ada:secret@example.org/", "https://example.org/?a"]
)
def test_an_address_that_is_not_plain_is_refused(jobkit_site, tmp_path, address):
    assert jobkit_site(tmp_path, "--source-url", address).exit_code == 2


def test_a_lesson_links_to_lite_only_if_it_runs_there(tmp_path, monkeypatch):
    monkeypatch.setenv(LESSONS_VARIABLE, "http://127.0.0.1:8888/private/")
    monkeypatch.setattr("webui.site.preview.is_pillow_installed", lambda: False)
    site = Site(has_lite=True)
    writer = SiteWriter(create_static_board(site, NO_OUTPUTS), site, tmp_path)
    for name, runs in {"leases_and_expiry": True, "exactly_one_worker": False}.items():
        writer.write_page(f"/lessons/{name}")
        page = (tmp_path / f"lessons/{name}.html").read_text(encoding="utf-8")
        assert (f'"../lite/lab/index.html?path={IDEAS[name].notebook}.ipynb"' in page) == runs
        assert "8888" not in page
        assert "og:image" not in page
    with pytest.raises(SiteError, match="/manual/none, which doesn't exist"):
        writer.write_page("/manual/none")


@pytest.mark.parametrize("has_lite", [False, True])
def test_the_site_links_to_the_playground_which_needs_the_kit(tmp_path, monkeypatch, has_lite):
    monkeypatch.setenv(LESSONS_VARIABLE, "http://127.0.0.1:8888/private/")
    monkeypatch.setattr("webui.site.preview.is_pillow_installed", lambda: False)
    site = Site(has_lite=has_lite)
    writer = SiteWriter(create_static_board(site, NO_OUTPUTS), site, tmp_path)
    assert "/lessons/playground" in writer.write_page("/lessons")
    assert "/get" in writer.write_page("/lessons/playground")
    assert "8888" not in (tmp_path / "lessons/playground.html").read_text(encoding="utf-8")


LEAD_TO_THE_BUILD_PAGE = {
    "/course": ["?task=1", "?task=8", "?task=pay"],
    "/lessons/dead_letters": ["?task=5"],
    "/lessons/playground": [""],
    "/scenarios/zombie": ["?task=3"],
    "/exercises/your_own_queue": [""],
    "/get": [""],
}


def test_a_lite_site_leads_to_the_build_page_and_asks_for_no_install():
    client = create_static_board(Site(has_lite=True), NO_OUTPUTS).test_client()
    for address, queries in LEAD_TO_THE_BUILD_PAGE.items():
        page = client.get(address).text
        assert [query for query in queries if f'href="{ROOT}/build{query}"' not in page] == [], address

    page = client.get("/exercises/your_own_queue").text
    assert f"index.html?path=exercise-notebooks/{get_kit_folder(OWN_QUEUE).name}.ipynb" in page
    assert re.findall("jobkit build|install|get the kit|needs threads", page) == []
    assert "This browser keeps your progress, and runs your code." in client.get("/course").text
    assert "you need Python" not in client.get("/course").text
    assert f"{ROOT}/build/your_queue_grows?task=1" in client.get("/lessons/heartbeats").text
    assert "exercise=" not in client.get("/course").text + client.get("/lessons/heartbeats").text
    assert ">Dead letters and redrive</a>" in client.get("/lessons/dead_letters").text


def test_no_page_leads_to_a_build_page_that_the_site_lacks():
    client = create_static_board(Site(), NO_OUTPUTS).test_client()
    for address in ("/", *LEAD_TO_THE_BUILD_PAGE):
        response = client.get(address)
        assert (response.status_code, f"{ROOT}/build" in response.text) == (200, False), address
    assert "in a later lesson" in client.get("/course").text
    assert "/exercises/your_own_queue" in client.get("/course").text


def test_a_recorded_lesson_names_no_folder_of_this_machine(tmp_path, monkeypatch):
    """Without PostgreSQL, the lesson shows an install command."""
    (tmp_path / "psycopg.py").write_text("raise ImportError")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    outputs = json.dumps(run_lesson("skip_locked"))
    assert "install the kit with its postgres extra" in outputs
    assert json.dumps(sys.executable)[1:-1] not in outputs


def test_the_bridge_answers_with_the_sites_own_addresses():
    top, form = "https://example.org/a/b/", {"Content-Type": "application/x-www-form-urlencoded"}
    status, headers, _ = answer(top, "POST", f"{top}missions/zombie/moves.html", form, b"move=a-polls")
    assert (status, dict(headers)["Location"]) == (303, "/a/b/missions/zombie.html?made=a-polls")
    status, _, page = answer(top, "GET", f"{top}missions/zombie.html?made=a-polls", {}, b"")
    assert (status, ROOT.encode() in page, b'id="python"' in page) == (200, False, False)
    assert b'href="/a/b/static/site.css"' in page
    assert answer(top, "GET", f"{top}missions/nothing.html", {}, b"")[0] == 404


class Page(HTMLParser):
    """What a page links to, its anchors, and its meta tags."""

    def __init__(self, text):
        super().__init__()
        self.links, self.ids, self.meta = re.findall(r'"href": "([^"]*)"', text), set(), {}
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        given = dict(attrs)
        assert given.get("method") != "post"
        self.ids.add(given.get("id"))
        if tag == "meta":
            self.meta[given.get("property") or given.get("name")] = given.get("content")
        if not (tag == "a" and given.get("href", "").startswith("https://")):
            self.links += [given[name] for name in ("href", "src", "action", "formaction") if name in given]


@pytest.mark.weekly
def test_the_whole_site_has_no_dead_link_and_nothing_of_this_machine(tmp_path):
    pytest.importorskip("PIL")
    build.build_site(tmp_path, Site(BASE), lambda _: None)
    texts = {
        path.relative_to(tmp_path).as_posix(): path.read_text(encoding="utf-8")
        for path in tmp_path.rglob("*.html")
    }
    pages = {name: Page(text) for name, text in texts.items()}
    assert set(pages) >= {
        *(f"scenarios/{name}.html" for name in SCENARIOS),
        *(f"lessons/{idea.lesson}.html" for idea in IDEAS.values()),
        *(f"paths/{name}.html" for name in PATHS),
        *(f"exercises/{exercise.short}.html" for exercise in catalogue()),
        *(
            f"manual/{path.relative_to(KIT).with_suffix('.html').as_posix()}"
            for path in KIT.glob("docs/**/*.md")
        ),
    }
    dead = []
    for name, page in pages.items():
        assert page.meta["og:title"], name
        assert page.meta["og:description"], name
        assert (tmp_path / page.meta["og:image"].removeprefix(BASE)).read_bytes().startswith(b"\x89PNG")
        for link in page.links:
            address = urlsplit(urljoin(BASE + name, link).removeprefix(BASE))
            is_there = not address.netloc and (tmp_path / address.path).is_file()
            if not is_there or (address.fragment and unquote(address.fragment) not in pages[address.path].ids):
                dead.append(f"{name}: {link}")
    assert dead == []
    private = [
        ROOT,
        "board.invalid",
        str(KIT),
        sys.executable,
        f"{Path.home()}/",
        f"{tempfile.gettempdir()}/jobkit",
    ]
    assert [(name, words) for name, text in texts.items() for words in private if words in text] == []
    for name in SCENARIOS:
        story = json.loads(re.search(r'id="story">(.*?)</script>', texts[f"scenarios/{name}.html"])[1])
        assert len(story["steps"]) == story["of"], name


def test_the_build_page_brings_every_step_and_nothing_of_the_machine_that_wrote_it(monkeypatch, tmp_path):
    monkeypatch.setenv(LESSONS_VARIABLE, "http://127.0.0.1:1/lab/tree/")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    page = create_static_board(Site(has_lite=True), outputs={}).test_client().get("/build").text
    beginning = json.loads(re.search(r'id="beginning">(.*?)</script>', page, re.DOTALL)[1])
    assert list(beginning["pictures"]) == [*"12345678", "pay", "play"]
    assert "Task 4: backoff" in beginning["pictures"]["4"]
    assert "class JobQueue" in beginning["file"]["text"]
    assert "saved only in this browser" in page
    assert [
        words for words in ("lab/tree", str(tmp_path), "jobkit build", "jobkit watch") if words in page
    ] == []


def test_each_exercises_card_opens_its_page_or_says_that_it_needs_the_kit():
    page = create_static_board(Site(has_lite=True), NO_OUTPUTS).test_client().get("/exercises").text
    cards = dict(re.findall(rf'(?s)class="item new"\s+href="{ROOT}(.*?)"(.*?)</a>', page))
    assert cards.keys() >= {
        "/build",
        "/build/your_queue_grows",
        "/build/tenants_and_cost",
        "/exercises/charge_and_receipt",
    }
    for address, card in cards.items():
        assert ("needs the kit" in card) is not address.startswith("/build")


def test_part_twos_page_shows_no_placeholder_before_python_has_started():
    page = (
        create_static_board(Site(has_lite=True), outputs={}).test_client().get("/build/your_queue_grows").text
    )
    assert '"file": null' in page
    assert "Part one must pass" not in page


@pytest.fixture
def pack(monkeypatch, tmp_path):
    """Return a function that writes a site's bundles, and returns their unpacked folder."""
    monkeypatch.setattr(bundle, "_compile_bundles", lambda *_: None)  # needs Pyodide
    monkeypatch.setattr(bundle, "_RUNTIME", ())

    def unpacked(site):
        bundle.write_bundle(tmp_path, site)
        for file in (tmp_path / site.static_folder).glob("*.zip"):
            shutil.unpack_archive(file, tmp_path / "unpacked")
        return tmp_path / "unpacked"

    return unpacked


def test_a_site_packs_the_checks_and_the_migration(pack, tmp_path):
    kit = pack(Site(has_lite=True)) / "exercises"
    assert (kit / "migration.py").exists()
    assert (kit / get_kit_folder(OWN_QUEUE).name / "checks.py").exists()
    assert (tmp_path / "static" / "own_queue.js").exists()
    with zipfile.ZipFile(tmp_path / "static" / "python.zip") as first_bundle:
        of_exercises = {name for name in first_bundle.namelist() if re.match(r"exercises/\d", name)}
    assert of_exercises == {f"exercises/{exercise.folder.name}/task.md" for exercise in catalogue()}


def test_a_teachers_exercise_keeps_its_number_in_a_browser():
    site = Site(has_lite=True, is_running=True, packed_exercises=("ex16",))
    page = create_static_board(site, NO_OUTPUTS).test_client().get("/missions/zombie").text
    table = json.loads(unescape(re.search(r'name="old-names" content="(.*?)"', page)[1]))
    assert (table["exercises"]["ex18"], "ex16" in table["exercises"]) == ("your_own_queue", False)


@pytest.mark.parametrize("is_published", [True, False])
def test_a_teachers_exercise_has_a_page_on_request_and_never_its_solution(
    pack, monkeypatch, tmp_path, is_published
):
    CliRunner().invoke(main, ["new-exercise", "rate_limit", "--exercises", str(tmp_path / "own")])
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path / "own"))
    site = Site(has_lite=True, publishes_checks=is_published)
    files = list(pack(site).rglob("ex51_*/*"))
    assert bool(files) is ("ex51" in site.exercises_with_editor) is is_published
    assert [file for file in files if b"self._limit" in file.read_bytes()] == []


@pytest.mark.parametrize("changed", ["webui/static/js/editor/drafts.js", "jobqueue/core.py"])
def test_a_changed_script_or_module_moves_all_scripts_and_bundles(monkeypatch, changed):
    site = Site(has_lite=True)
    before = bundle.compute_static_folder_name(site)
    assert bundle.compute_static_folder_name(site) == before
    read_bytes = Path.read_bytes
    monkeypatch.setattr(Path, "read_bytes", lambda path: b"new" if path == KIT / changed else read_bytes(path))
    assert bundle.compute_static_folder_name(site) != before


def test_pages_workers_and_the_packed_python_name_only_their_versions_folder(pack, monkeypatch, tmp_path):
    monkeypatch.setattr("webui.site.preview.is_pillow_installed", lambda: False)
    site = Site(has_lite=True, static_folder="static-1")
    monkeypatch.setattr(bridge, "_UNPACKED", pack(site))
    monkeypatch.setattr(bridge, "load_site_options", bridge.load_site_options.__wrapped__)
    monkeypatch.setattr(bridge, "application", bridge.application.__wrapped__)
    SiteWriter(create_static_board(site, NO_OUTPUTS), site, tmp_path).write_page(
        "/build/dead_letters_and_redrive"
    )

    texts = [
        (tmp_path / name).read_bytes()
        for name in ("build/dead_letters_and_redrive.html", "python.js", "static-1/own_queue.js")
    ]
    _, _, mission = answer(BASE, "GET", f"{BASE}missions/zombie.html", {}, b"")
    for text in [*texts, mission]:
        assert set(re.findall(rb"(static[\w-]*)/js/", text)) == {b"static-1"}
    assert bridge.load_site_options().exercises_with_editor == site.exercises_with_editor
