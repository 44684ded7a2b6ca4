"""The notebooks and the board are one course: where a lesson opens, the order of its lists, and its end."""

import json
import re
import shutil
from html import unescape
from pathlib import Path

import pytest

from exercises.course import IDEAS, OWN_QUEUE
from exercises.course.progress.built import DIGESTS, SOLVED_EIGHT, SOLVED_SEVEN, digest
from exercises.course.progress.outlook import build_outlook
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import catalogue, find
from tests.stored.samples import KEPT
from tests.webui.course_steps import build_up_to, continues_with, jobkit, lesson
from tests.webui.exercise_tab import Page
from tests.webui.next_steps import CASES, Case
from webui import create_app

JUPYTER = "http://127.0.0.1:8888/lab/tree/"
PARTS = ["Part one: build a queue", "Part two: your queue grows", "Safe jobs", "In production"]
LESSONS = [
    (
        "start_here life_of_a_job leases_and_expiry zombies_and_fencing backoff_and_jitter dead_letters "
        "exactly_one_worker"
    ),
    "heartbeats priorities_and_fairness durability_and_idempotency",
    "is_your_job_safe submitting_safely",
    "skip_locked capacity_and_overload running_it your_queue_for_real",
    "your_first_real_job redrive the_queue_you_use_at_work the_design_round",
]
MAIN_WAY = " ".join(LESSONS[:-1])


@pytest.fixture(autouse=True)
def own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("answers").mkdir()
    return create_app({"WORK_FOLDER": str(tmp_path)}).test_client()


@pytest.fixture
def signed_in(own, monkeypatch):
    """A browser that has followed the link of `jobkit lab`."""
    monkeypatch.setenv("JOBKIT_LESSONS", JUPYTER)
    monkeypatch.setenv("JOBKIT_SIGNED_IN", "today")
    own.set_cookie("jobkit_signed_in_8000", "today")
    return own


def save(done, path="all"):
    progress = Case(done, "", "", path).on_a_board()
    progress.path = Path("answers/progress.json")
    progress.write()


def finish_in_a_notebook(name):
    progress = Progress.read(Path())
    progress.course.note_finished(name)
    progress.write()


# -- the next step ----------------------------------------------------------------------------------------


@pytest.mark.sampled(5)
@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case.path}: {case.done} / {case.after}")
def test_the_board_chooses_the_next_step_of_the_table(case):
    ahead = build_outlook(case.on_a_board(), IDEAS.get(case.after), can_pay=True)
    assert (ahead.step.key if ahead.step else "", ahead.is_done) == (case.expected_key, case.is_done)
    assert ahead.ends_part_one == case.ends_part_one


def test_the_lesson_skip_locked_leads_to_the_next_lesson_and_offers_its_exercise_beside_that(own, monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    offer = "Optional: the exercise “SKIP LOCKED”"
    save("..submitting_safely")
    assert offer not in own.get("/course").text
    assert re.search(
        r"Optional practice: .*skip_locked.*\nNext: Capacity and overload", lesson.finish("skip_locked").text
    )
    assert continues_with(own) == "/lessons/capacity_and_overload"
    assert offer in own.get("/course").text
    assert offer in jobkit("progress")
    build_up_to(None, "skip_locked")
    assert offer not in own.get("/course").text
    save("..skip_locked redrive", path="interview")
    assert continues_with(own) == "/lessons/capacity_and_overload"


@pytest.mark.slow
def test_without_postgresql_the_exercises_main_button_skips_it(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBKIT_PG_DSN", f"postgresql:///none?host={tmp_path}")
    save("..skip_locked")
    page = Page(tmp_path, "skip_locked")
    page.run(find("skip_locked").text("starter.py"))
    assert re.search(
        r'id="next-step"[^>]*/lessons/capacity_and_overload[^>]*>Skip to “Capacity and overload”', page.html
    )


# -- where a lesson opens ---------------------------------------------------------------------------------


def lesson_links(client, address):
    """Return a page's links to lessons, without the second choices."""
    page = re.sub(r'<a class="second-choice".*?</a>', "", client.get(address).text, flags=re.DOTALL)
    return re.findall(r'href="([^"]*/(?:lessons/(?!playground)|tree/\d\d)[^"]*)"', page)


WITH_LINKS_TO_LESSONS = [
    "/",
    "/course",
    "/lessons",
    "/exercises/dead_letters_and_redrive",
    "/build?task=1",
    "/load",
    "/manual/docs/reference/course",
]


@pytest.mark.parametrize("address", WITH_LINKS_TO_LESSONS)
def test_every_link_to_a_lesson_follows_the_learners_choice(signed_in, address):
    build_up_to(0)
    for choice, beginning in ("notebook", JUPYTER), ("page", "/lessons/"):
        signed_in.post("/progress/lessons", data={"as": choice})
        links = lesson_links(signed_in, address)
        assert links
        assert all(link.startswith(beginning) for link in links)


@pytest.mark.parametrize("address", ["/", "/course"])
def test_the_course_begins_in_a_notebook_and_offers_the_page_second(signed_in, address):
    assert lesson_links(signed_in, address)[0] == f"{JUPYTER}00_start_here.ipynb"
    assert re.search(r'href="/lessons/start_here"\s+data-opens="page"', signed_in.get(address).text)


def test_the_choice_of_pages_lasts_until_a_lesson_is_finished_in_a_notebook(signed_in):
    signed_in.post("/progress/lessons", data={"as": "page"})
    assert continues_with(signed_in) == "/lessons/start_here"
    finish_in_a_notebook("start_here")
    assert continues_with(signed_in) == f"{JUPYTER}01_life_of_a_job.ipynb"
    finish_in_a_notebook("your_first_real_job")
    signed_in.post("/progress/finished", data={"lesson": "start_here"})  # again, on its page
    assert continues_with(signed_in) == "/lessons/life_of_a_job"
    assert signed_in.post("/progress/lessons", data={"as": "video"}).status_code == 422


@pytest.mark.parametrize("lacks", ["Jupyter", "today's sign-in", "a work folder"])
def test_the_page_comes_first_where_a_notebook_wouldnt_do(signed_in, monkeypatch, lacks):
    client = create_app().test_client() if lacks == "a work folder" else signed_in
    client.set_cookie("jobkit_signed_in_8000", "yesterday" if lacks == "today's sign-in" else "today")
    if lacks == "Jupyter":
        monkeypatch.delenv("JOBKIT_LESSONS")
    assert continues_with(client) == "/lessons/start_here"
    assert "second-choice" not in client.get("/course").text


@pytest.mark.usefixtures("signed_in")
def test_a_puzzle_on_a_page_opens_in_jupyter(monkeypatch):
    ideas = {"puzzle": [("ideas", [("Submit", "pass", "<p>Done</p>")])]}
    monkeypatch.setattr("webui.app.read_cached_outputs", lambda _: ideas)
    client = create_app({"WORK_FOLDER": "."}).test_client()
    button = (
        rf'class="b primary"\s+href="{JUPYTER}00_start_here.ipynb#cell-id=puzzle-intro"[^>]*>Solve this puzzle'
    )
    assert not re.search(button, client.get("/lessons/start_here").text)
    client.set_cookie("jobkit_signed_in_8000", "today")
    assert re.search(button, client.get("/lessons/start_here").text)


# -- titles, in one order ---------------------------------------------------------------------------------


def test_each_list_of_lessons_has_the_same_parts_and_order(own):
    expected = []
    for part, names in zip([*PARTS, "Optional lessons"], LESSONS, strict=True):
        expected += [part, *(IDEAS[name].title for name in names.split())]
    lists = [
        own.get("/course").text.partition('class="map')[2],
        own.get("/lessons").text.partition('id="begin"')[2].partition("</div>")[2],
        jobkit("progress").partition("Your path")[2],
        lesson.course().text,
    ]
    for text in lists:
        assert re.search(".*".join(map(re.escape, expected)), unescape(text), re.DOTALL)


def test_each_list_of_exercises_has_the_same_parts_and_order(own):
    expected = [PARTS[0], "your_own_queue", PARTS[1], "your_queue_grows"]
    expected += [PARTS[2], "charge_and_receipt", "resumable_import", "newest_wins"]
    names = {exercise.title: exercise.id for exercise in catalogue()}
    headings = re.findall(r"<h[23]>(.*?)<", own.get("/exercises").text)
    lists = [" ".join(names.get(title, title) for title in headings), jobkit("list"), jobkit("progress")]
    for text in lists:
        found = re.findall("|".join([*PARTS, "Optional practice", *names.values()]), text)
        assert found[:10] == [*expected, "Optional practice", "dead_letters_and_redrive"]


@pytest.mark.parametrize(
    ("path", "name", "part"),
    [
        ("all", "heartbeats", PARTS[1]),
        ("all", "the_design_round", "Optional lessons"),
        ("interview", "the_design_round", PARTS[3]),
    ],
)
def test_a_lessons_heading_names_its_part_on_the_learners_map(own, path, name, part):
    own.post("/progress/path", data={"path": path})
    assert f"{part} · lesson {IDEAS[name].number}" in own.get(f"/lessons/{name}").text


def test_the_terminals_list_marks_what_has_passed():
    build_up_to(None, "charge_and_receipt")
    build_up_to(3)
    assert [" ".join(line.split()) for line in jobkit("list").splitlines() if "done" in line] == [
        "charge_and_receipt Charge and receipt, 20 points (done)"
    ]


def test_the_map_has_a_row_for_tasks_6_and_7_and_one_for_the_finale(own):
    save("..your_own_queue:5")
    rows = own.get("/course").text.split('<div class="idea')
    assert [re.findall(r"/build\?task=(\d)", row) for row in rows[6:8]] == [["5"], ["6", "7"]]
    assert [row.startswith(" next") for row in rows[6:8]] == [False, True]
    (finale,) = (row for row in rows if "task=day" in row)
    assert 'Or skip to <a href="/lessons/your_queue_for_real">' in finale


# -- the last screen --------------------------------------------------------------------------------------


def last_screens(own, monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    card = own.get("/course").text.partition('class="continue')[2].partition("<footer")[0]
    return [
        unescape(card),
        jobkit("progress").partition("finished the course")[2],
        lesson.finish("your_queue_for_real").text,
    ]


def test_the_last_screen_lists_only_what_has_passed_and_where_it_is(own, monkeypatch, tmp_path):
    save("..your_queue_for_real -your_queue_grows:5 -your_queue_grows:6 -resumable_import -newest_wins")
    build_up_to(1, "resumable_import")
    Path(f"answers/{OWN_QUEUE}.py").touch()
    Path("answers/my-queue").mkdir()
    for screen in last_screens(own, monkeypatch):
        assert "Build your own queue: all 8 tasks, and “Pay once”" in screen
        assert "Your queue grows: tasks 1 to 4 of 6" in screen
        assert "Charge and receipt" in screen
        assert "A resumable import" not in screen
        assert re.findall(r"\w+_\w+\.py|my-queue/", screen) == [f"{OWN_QUEUE}.py", "my-queue/"]
        assert str(tmp_path / "answers") in screen
        assert not re.search("interview|coding round|coding_round", screen)


@pytest.mark.parametrize(("worker", "has_passed"), [("solved", True), ("edited since", False), (None, False)])
def test_the_last_screen_says_whether_the_worker_as_it_is_has_passed(worker, has_passed):
    save("..your_queue_for_real")
    project = Path("answers/my-queue")
    project.mkdir()
    (project / DIGESTS).write_text(json.dumps({SOLVED_SEVEN: digest("solved")}), encoding="utf-8")
    if worker:
        (project / "worker.py").write_text(worker, encoding="utf-8")
    said = jobkit("progress")
    assert ("has passed 7 rounds" in said, "hasn't passed yet" in said) == (has_passed, not has_passed)


def test_the_last_screen_sums_up_only_what_has_passed(own, monkeypatch):
    save("..your_queue_for_real -your_queue_grows:5 -your_queue_grows:6 -resumable_import")
    for screen in last_screens(own, monkeypatch):
        assert "a lock, heartbeats, fair shares, tenants and jitter." in screen
        assert "You wrote a payment and a data sync that passed the crash test." in screen
        assert "a herd of retries" in screen
        assert not re.search("a lost reply|a power cut|rounds|README", screen)
    assert continues_with(own) == "/lessons/your_queue_for_real"


@pytest.mark.parametrize(("record", "rounds"), [(SOLVED_SEVEN, 7), (SOLVED_EIGHT, 8)])
def test_the_last_screen_leads_to_the_learners_own_readme(own, monkeypatch, record, rounds):
    save("..your_queue_for_real")
    project = Path("answers/my-queue")
    project.mkdir()
    (project / DIGESTS).write_text(json.dumps({record: digest("solved")}), encoding="utf-8")
    (project / "worker.py").write_text("solved", encoding="utf-8")
    (project / "README.md").write_bytes(b"# Mine\n\n<script>\xe9")
    for screen in last_screens(own, monkeypatch):
        assert "a payment, an import and a data sync" in screen
        assert f"a worker that passed {rounds} rounds" in screen
        assert "README" in screen
    assert continues_with(own) == "#readme"
    assert re.search(r'(?s)id="readme".*<h2>Mine</h2>\s*<p>&lt;script&gt;', own.get("/course").text)
    assert 'href="answers/my-queue/README.md"' in lesson.finish("your_queue_for_real").html
    (project / "worker.py").write_text("edited", encoding="utf-8")
    assert f"An earlier version of your worker passed {rounds} rounds" in jobkit("progress")

    save("..your_queue_grows:6")  # by the finale's shortcut
    assert "README" in lesson.finish("your_queue_for_real").text
    assert "README" not in lesson.finish("durability_and_idempotency").text


def test_the_last_screen_of_a_reader_claims_no_work(own, monkeypatch):
    save(MAIN_WAY)
    assert all("None of your exercises has passed" in screen for screen in last_screens(own, monkeypatch))


def test_a_shared_board_ends_the_course_too():
    shared = create_app().test_client()
    for name in MAIN_WAY.split():
        shared.post("/progress/finished", data={"lesson": name})
    page = shared.get("/course").text
    assert "You've finished the course." in page
    assert "This page can't see your exercises" in page
    assert "Continue with the course" not in page


def test_whoever_finished_0_9_0_stays_finished_and_is_offered_the_last_lesson(own):
    shutil.copy(KEPT / "10c8dc71/progress_everything.json", "answers/progress.json")
    build_up_to(None, "your_queue_grows")
    assert "You've finished the course." in own.get("/course").text
    assert continues_with(own) == "/lessons/your_queue_for_real"
    assert "One lesson is left, “Your queue, for real”: jobkit lab" in jobkit("progress")
