"""`jobkit site --lite`, built whole and served as plain files below a path: Python runs in the browser."""

# ruff: noqa: F811 - imported fixtures

import re
import zipfile
from contextlib import contextmanager

import pytest
from playwright.sync_api import expect

from exercises.course import IDEAS
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.in_browser import missing_feature
from jobqueue.simulation.load import PRESETS
from tests.browser.built_site import NEEDS_NPM, STARTED, Host, OnlyFiles, folder, own_exercise, top, visitor  # noqa: F401 - fixtures
from tests.browser.conftest import ALL_LOOKS, check_access, is_uncovered
from tests.notebooks.conftest import code_cells
from tests.notebooks.puzzling import PLACES, SOLVED
from tests.stored.samples import SIMULATIONS
from webui.jupyter.lite import MISSING_FEATURES

pytestmark = [pytest.mark.slow, NEEDS_NPM]


def loads_of_python():
    return sum(path.endswith("python.zip") for path in Host.asked)


def press(page, *moves):
    for move in moves:
        before = page.url
        page.get_by_role("button", name=move).click()
        page.wait_for_url(lambda url, before=before: url != before)


@pytest.mark.usefixtures("top")
def test_a_visitor_gets_the_bytecode_of_the_standard_library_beside_its_source(folder):
    with zipfile.ZipFile(folder / "a/b/lite/static/pyodide/python_stdlib.zip") as library:
        names = set(library.namelist())
    assert {"asyncio/__init__.pyc", "dataclasses.py", "dataclasses.pyc"} <= names
    assert "imaplib.pyc" not in names  # no page needs it, so it would only add to the download


def test_a_zombie_pays_twice_and_a_mission_is_won_with_one_start_of_python(visitor, top):
    page = visitor
    page.goto(f"{top}/index.html")
    expect(page.locator("[data-count=running]")).to_be_visible()
    check_access(page, ALL_LOOKS)
    page.set_viewport_size({"width": 1280, "height": 844})
    assert loads_of_python() == 0
    expect(page.locator("#caption")).to_contain_text("The queue isn't running yet")
    expect(page.locator("#pause")).to_have_text("Play")
    page.set_viewport_size({"width": 1366, "height": 600})
    assert is_uncovered(page, "#pause")
    page.set_viewport_size({"width": 1280, "height": 844})
    page.emulate_media(reduced_motion="no-preference")
    recording = page.locator("#recording img")
    expect(recording).to_be_hidden()
    page.get_by_role("button", name="Play in your browser").click()
    expect(page.get_by_role("progressbar")).to_be_visible()
    expect(recording).to_be_visible()
    expect(recording).to_have_js_property("naturalWidth", 1088)
    expect(page.locator("#caption")).to_contain_text("Python ...")
    expect(page.locator("#python")).to_be_hidden(**STARTED)
    expect(recording).to_have_count(0)
    caption = page.get_by_role("status")
    page.get_by_role("button", name="Freeze", exact=True).click()
    expect(caption).to_contain_text("Now wake A", **STARTED)
    page.get_by_role("button", name="Wake", exact=True).click()
    expect(caption).to_contain_text("Paid twice!", **STARTED)
    page.reload()
    expect(page.locator("[data-found=zombie]")).to_be_visible()

    page.get_by_role("button", name="More").click()
    page.get_by_role("link", name="Missions").click()
    page.locator(".mission-list a[href$='zombie.html']").click()
    press(page, "A polls", "10 s pass", "A reports success")
    expect(page.locator("#goal")).to_contain_text("Promise broken")
    with page.expect_download() as download:
        page.get_by_role("link", name="Save as a test").click()
    assert "def test_" in download.value.path().read_text()
    page.get_by_role("button", name="More").click()
    page.get_by_role("link", name="Missions").click()
    expect(page.locator("#begin")).to_contain_text("1 of 17 won")
    assert loads_of_python() == 1

    page.goto(f"{top}/lessons/life_of_a_job.html")
    page.goto(f"{top}/index.html")
    expect(page.locator("#world [name=returning]")).to_have_count(1)


@pytest.mark.long
def test_when_the_browser_ends_python_a_click_says_so_and_the_cards_stay(visitor, top):
    page = visitor
    page.goto(f"{top}/index.html")
    page.get_by_role("button", name="Freeze", exact=True).first.click()
    expect(page.locator("[data-found=zombie]")).to_be_visible(**STARTED)
    page.get_by_role("button", name="Pause").click()
    expect(page.locator("#pause")).to_have_text("Play")
    page.get_by_role("link", name="Play", exact=True).click()
    expect(page.get_by_role("button", name="Wake")).to_be_visible()
    devtools = page.context.new_cdp_session(page)
    devtools.send("ServiceWorker.enable")
    devtools.send("ServiceWorker.stopAllWorkers")
    page.locator("#pause").click()
    expect(page.get_by_role("progressbar")).to_be_visible()
    expect(page.locator("#caption")).to_contain_text("The fixes that you unlocked", **STARTED)
    expect(page.get_by_role("progressbar")).to_be_hidden()
    expect(page.locator("[data-found=zombie]")).to_be_visible()


@pytest.mark.long
def test_the_presets_need_no_python_and_the_load_lab_and_old_links_do(visitor, top):
    page = visitor
    page.goto(f"{top}/load.html")
    page.get_by_role("link", name=PRESETS["outage"].title, exact=True).click()
    expect(page.locator("legend").first).to_have_text(PRESETS["outage"].question)
    page.get_by_role("link", name=PRESETS["storm"].title, exact=True).click()
    assert loads_of_python() == 0
    page.get_by_role("switch").first.click()
    expect(page.locator("#settings")).to_contain_text("changed", **STARTED)

    lab = SIMULATIONS["links"]["the lab's own address, with every setting"]["address"]
    page.goto(top + lab.replace("?", ".html?"))
    page.wait_for_selector("#stage.set [data-worker]")
    page.reload()
    page.wait_for_selector("#stage.set [data-worker]")

    page.goto(top + SIMULATIONS["missions"]["from the form"]["search"].replace("?", ".html?"))
    expect(page.locator(".choices button").first).to_be_enabled()
    assert loads_of_python() == 1

    # As JupyterLite does in another tab; then the visitor comes back.
    page.evaluate("async () => (await navigator.serviceWorker.ready).unregister()")
    page.evaluate("dispatchEvent(new Event('focus'))")
    is_active = "async () => Boolean((await navigator.serviceWorker.getRegistration())?.active)"
    assert any(page.evaluate(is_active) for _ in range(20_000))
    page.reload()
    expect(page.locator(".choices button").first).to_be_enabled(**STARTED)


@pytest.mark.long
def test_a_move_starts_python_and_so_does_a_shared_play(visitor, top, new_context):
    visitor.goto(f"{top}/missions/zombie.html")
    press(visitor, "A polls")
    friend = new_context().new_page()
    friend.goto(visitor.url)
    expect(friend.get_by_role("navigation", name="Your moves")).to_contain_text("A polls", **STARTED)


@contextmanager
def newer_version(site):
    """Put the same site on the host under another version's name."""
    (old,) = site.glob("static-*")
    new = old.rename(site / "static-new")
    before = {
        path: path.read_bytes() for path in (site / "python.js", new / "own_queue.js", *site.glob("*.html"))
    }
    for path, content in before.items():
        path.write_bytes(content.replace(old.name.encode(), new.name.encode()))
    try:
        yield
    finally:
        for path, content in before.items():
            path.write_bytes(content)
        new.rename(old)


@pytest.mark.long
def test_after_a_new_version_is_published_no_old_script_meets_its_python(visitor, top, folder):
    page = visitor
    page.goto(f"{top}/index.html")
    page.get_by_role("button", name="Play in your browser").click()
    expect(page.locator("#python")).to_be_hidden(**STARTED)
    page.goto(f"{top}/missions/zombie.html")
    editor = page.context.new_page()
    editor.add_init_script("window.Worker = class extends Worker { worker = (window.python = this) }")
    editor.goto(f"{top}/build.html")
    expect(editor.locator("#verdict")).to_contain_text("0 of 7 checks pass", **STARTED)
    new_script = "script[src*='static-new/js/site/python.js']"

    with newer_version(folder / "a" / "b"):
        lab = page.context.new_page()
        lab.goto(f"{top}/open.html")
        expect(lab.locator(new_script)).to_be_attached()
        lab.get_by_role("button", name="Play in your browser").click()
        expect(lab.locator("#python")).to_be_hidden(**STARTED)
        post = "address => fetch(address, {method: 'POST'}).then(reply => reply.status)"
        assert page.evaluate(post, f"{top}/play/moves.html") == 409

        editor.context.new_cdp_session(editor).send("Network.clearBrowserCache")
        editor.evaluate("python.onerror({message: 'a crash'})")
        editor.get_by_role("button", name="Reload").click()
        expect(editor.locator(new_script)).to_be_attached()
        expect(editor.locator("#verdict")).to_contain_text("0 of 7 checks pass", **STARTED)


TENANTS = find("tenants_and_cost")
RIGHT_QUEUE = f"{TENANTS.text('solution.py')}MINE = True\n"
WRONG_QUEUE = TENANTS.find_mistake("limit_stops_all").applied_to(RIGHT_QUEUE)
STUBBORN_LOOP = "while True:\n    try:\n        print(2 ** 10**18)\n    except:\n        pass\n"


def open_notebook(page, link="a notebook"):
    """Follow a link on an exercise's page, and return the notebook's tab."""
    with page.expect_popup() as opened:
        page.get_by_role("link", name=link).first.click()
    lab = opened.value
    lab.set_viewport_size(page.viewport_size)
    expect(lab.locator("#jp-main-statusbar")).to_contain_text("Idle", **STARTED)
    return lab


def run_cell(lab, source, expected):
    """Type into the answer's cell, press the toolbar's button, and wait for a text in the output."""
    cell = lab.locator(".jp-CodeCell").nth(1)
    cell.scroll_into_view_if_needed()
    cell.locator(".cm-line").first.click()
    lab.keyboard.press("ControlOrMeta+a")
    lab.keyboard.insert_text(source)
    lab.locator("[data-command='notebook:run-cell-and-select-next']").click()
    output = cell.locator(".jp-OutputArea")
    expect(output).to_contain_text(expected, **STARTED)
    return output


@pytest.mark.weekly
def test_a_link_opens_an_exercises_notebook_in_its_folder(visitor, top):
    name = "01_your_own_queue.ipynb"
    visitor.goto(f"{top}/exercises/your_own_queue.html")
    lab = open_notebook(visitor)
    current_path = "() => jupyterapp.shell.currentWidget?.context?.path"
    assert lab.evaluate(current_path) == f"exercise-notebooks/{name}"
    listed = lab.evaluate("async () => (await jupyterapp.serviceManager.contents.get('')).content")
    assert [file["name"] for file in listed if file["name"].startswith("ex")] == ["exercise-notebooks"]
    run_cell(lab, "import lesson; print(lesson.workplace.folder(), 'is the folder')", "/drive is the folder")


SAVE_FILES = """async files => {
  const { contents } = jupyterapp.serviceManager;
  for (const [path, model] of Object.entries(files)) await contents.save(path, model);
}"""
READ_FILE = "async path => (await jupyterapp.serviceManager.contents.get(path, { content: true })).content"


def as_notebook(text):
    cells = [{"cell_type": "markdown", "id": "notes", "metadata": {}, "source": text}]
    metadata = {"kernelspec": {"name": "python", "display_name": "Python"}}
    content = {"cells": cells, "metadata": metadata, "nbformat": 4, "nbformat_minor": 5}
    return {"type": "notebook", "format": "json", "content": content}


@pytest.mark.weekly
def test_links_open_the_notebooks_that_a_visitor_has_saved_under_a_releases_names(visitor, top):
    redrive = f"{IDEAS['redrive'].notebook}.ipynb"
    saved = {
        "02b_heartbeats.ipynb": "My lesson",
        "exercise-notebooks/ex09_tenants_and_cost.ipynb": "My exercise",
        "ex05_dead_letters_and_redrive.ipynb": "Beside the lessons",
        "ex51_rate_limit.ipynb": "My teacher's",
        "05b_redrive.ipynb": "The older copy",
        redrive: "The newer copy",
    }
    visitor.goto(f"{top}/exercises/your_own_queue.html")
    lab = open_notebook(visitor)
    lab.evaluate(SAVE_FILES, {path: as_notebook(text) for path, text in saved.items()})
    lab.close()

    visitor.goto(f"{top}/lite/lab/index.html?path=02b_heartbeats.ipynb")  # a bookmark
    expect(visitor.locator(".jp-Notebook:visible")).to_contain_text("My lesson", **STARTED)
    expect(visitor.locator(".Toastify")).to_contain_text("have been renamed")
    assert visitor.evaluate(READ_FILE, "05b_redrive.ipynb")["cells"][0]["source"] == "The older copy"
    assert visitor.evaluate(READ_FILE, redrive)["cells"][0]["source"] == "The newer copy"
    visitor.goto(f"{top}/lite/lab/index.html?path={redrive}")
    expect(visitor.locator(".Toastify")).to_contain_text("05b_redrive.ipynb", **STARTED)
    for exercise, text in {
        "tenants_and_cost": "My exercise",
        "dead_letters_and_redrive": "Beside the lessons",
        "ex51": "My teacher's",
    }.items():
        visitor.goto(f"{top}/exercises/{exercise}.html")
        with visitor.expect_popup() as opened:
            visitor.get_by_role("link", name="a notebook").first.click()
        lab = opened.value
        expect(lab.locator(".jp-Notebook:visible")).to_contain_text(text, **STARTED)
        tabs = lab.locator("#jp-main-dock-panel .lm-TabBar-tabLabel")
        expect(tabs).to_have_text([f"{find(exercise).folder.name}.ipynb"])
        lab.close()


@pytest.mark.weekly
def test_a_notebook_continues_with_the_answers_that_a_release_has_saved(visitor, top):
    visitor.goto(f"{top}/exercises/tenants_and_cost.html")
    lab = open_notebook(visitor)
    texts = {
        "answers/ex09_tenants_and_cost.py": RIGHT_QUEUE,
        "answers/.versions/ex09_tenants_and_cost/task-1.py": WRONG_QUEUE,
    }
    folders = ("answers", "answers/.versions", "answers/.versions/ex09_tenants_and_cost")
    files = {path: {"type": "directory"} for path in folders}
    files |= {path: {"type": "file", "format": "text", "content": text} for path, text in texts.items()}
    lab.evaluate(SAVE_FILES, files)
    run_cell(lab, "import lesson\n!jobkit check tenants_and_cost", "34 of 34 points")
    for path, text in texts.items():
        assert lab.evaluate(READ_FILE, path.replace("ex09_", "")) == text


def as_own_work(exercise):
    """The kit's answer with one more statement, since a plain copy is refused."""
    return f"%%exercise {exercise.short}\n{exercise.text('solution.py')}\nMINE = True\n"


@pytest.mark.long
@pytest.mark.parametrize(("width", "height"), [(1366, 768), (390, 664)])
def test_a_student_passes_tenants_and_cost_in_its_notebook(visitor, top, width, height):
    page = visitor
    page.set_viewport_size({"width": width, "height": height})
    page.goto(f"{top}/exercises/tenants_and_cost.html")
    lab = open_notebook(page)
    page.close()
    assert lab.locator(".jp-Notebook").bounding_box()["width"] > 0.7 * width

    output = run_cell(lab, f"%%exercise tenants_and_cost\n{WRONG_QUEUE}", "of 34 points")
    output.get_by_role("button", name="Hint").click()
    expect(output).to_contain_text("Hint 2", **STARTED)
    run_cell(lab, f"%%exercise tenants_and_cost\n{STUBBORN_LOOP}", " 0 of 34 points")
    run_cell(lab, f"%%exercise tenants_and_cost\n{RIGHT_QUEUE}", "34 of 34 points")
    with lab.expect_download() as download:
        output.get_by_role("link", name="Download").click()
    assert download.value.suggested_filename == "tenants_and_cost.py"
    assert download.value.path().read_text() == RIGHT_QUEUE
    with lab.expect_popup() as opened:
        output.get_by_role("link", name="Course map").click()
    expect(opened.value.locator("a.item.done")).to_have_attribute("href", "build/tenants_and_cost.html")

    page = opened.value
    page.goto(f"{top}/exercises/your_own_queue.html")
    lab = open_notebook(page)
    expect(lab.locator("#jp-main-dock-panel .lm-TabBar-tabLabel")).to_have_text(["01_your_own_queue.ipynb"])
    with lab.expect_popup() as opened:
        lab.get_by_role("link", name="Build your own queue", exact=True).click()
    opened.value.wait_for_url(f"{top}/build.html*")


@pytest.mark.long
def test_each_exercise_is_checked_or_says_what_it_needs_and_the_map_counts_it(visitor, top):
    page = visitor
    page.goto(f"{top}/exercises/coding_round.html")
    expect(page.locator("main")).to_contain_text("This exercise needs threads")
    page.goto(f"{top}/exercises/ex51.html")
    lab = open_notebook(page)
    page.goto(f"{top}/course.html")
    for exercise in catalogue():
        if feature := missing_feature(exercise):
            expected = f"{exercise.short} needs {feature}"
        elif exercise.short == "your_own_queue":
            expected = "Task 8 runs on the page"
        elif exercise.short == "your_queue_grows":
            expected = "Run it on the exercise's page"
        else:
            expected = re.compile(rf"{exercise.short}:? .* {exercise.points} of {exercise.points} points")
        run_cell(lab, as_own_work(exercise), expected)
    expect(page.locator("a.item.done[data-key*=your_own_queue]")).to_have_count(7)

    output = run_cell(lab, "!jobkit check your_own_queue", "Run it on the exercise")
    assert "install" not in output.inner_text()
    run_cell(lab, "!jobkit solution tenants_and_cost", "class TenantQueue")
    run_cell(lab, "jobkit check tenants_and_cost", "34 of 34 points")
    run_cell(
        lab, f"%%exercise tenants_and_cost\n{RIGHT_QUEUE}while __name__ == '__main__': pass", "was stopped"
    )
    output = run_cell(
        lab, "import lesson\nlesson.finish('zombies_and_fencing')\nlesson.mission('zombie')", "Play the mission"
    )
    expect(output.get_by_role("link")).to_have_attribute("href", f"{top}/missions/zombie.html")
    expect(page.locator("a.item.done[href*='zombies_and_fencing']")).to_have_count(1)
    output = run_cell(lab, "lesson.finish('exactly_one_worker')", "Open task 8")
    expect(output.get_by_role("link", name="Open task 8")).to_have_attribute("href", f"{top}/build.html?task=8")


@pytest.mark.long
def test_each_puzzle_that_needs_no_threads_can_be_lost_and_won(visitor, top):
    visitor.goto(f"{top}/exercises/tenants_and_cost.html")
    lab = open_notebook(visitor)
    for puzzle, (name, starter, solution) in PLACES.items():
        if name in MISSING_FEATURES:
            continue
        imports = code_cells(name)["imports"].replace("lesson.pin_board", "# lesson.pin_board")
        for code, words in [(starter, "✗"), (f"{solution}\n{starter.splitlines()[-1]}", SOLVED)]:
            # The printed name tells this run's output from the previous one's.
            output = run_cell(
                lab, f"{imports}\nprint('{puzzle}', {len(code)})\n{code}", f"{puzzle} {len(code)}"
            )
            expect(output).to_contain_text(words, **STARTED)
