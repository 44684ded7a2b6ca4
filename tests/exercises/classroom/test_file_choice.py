"""If another of a learner's files could be their answer, and no rule settles it, the teacher has to look."""

import json
import shutil
from datetime import datetime
from pathlib import Path, PurePosixPath

import pytest

from exercises.classroom.downloads.download import read_download
from exercises.classroom.grading.class_run import ClassRun
from exercises.classroom.grading.record import CheckMark, Grade
from exercises.classroom.grading.single import grade
from exercises.classroom.grading.worker_pool import Outcome
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find, load
from tests.exercises import grown_queue_stages
from tests.exercises.classroom.classes import EXERCISES, RIGHT, downloaded, jobkit, packed, sorted_out
from tests.exercises.own_queue_stages import after_task
from tests.small_exercise import EXERCISE
from webui.jupyter.copies import copy_lessons
from webui.jupyter.exercise_notebooks import write_exercise_notebooks

pytestmark = pytest.mark.slow

OWN_QUEUE = find("your_own_queue")
GROWN_QUEUE = find("your_queue_grows")


def headed(source, heading):
    """Return a source with another docstring."""
    return f'"""{heading}"""' + source.split('"""', 2)[2]


STARTER = after_task(0)
EARLY = headed(after_task(1), "your_own_queue: your answer.")
PART_ONE = headed(after_task(7), "your_own_queue: your answer.")
FRESH_COPY = headed(PART_ONE, "your_queue_grows: your answer.")
PART_TWO = headed(grown_queue_stages.after_task(1), "your_queue_grows: your answer.")
PASTED_PART_TWO = headed(PART_TWO, "your_own_queue: your answer.")
EXPORTED = f"import lesson\n\nget_ipython().run_cell_magic('exercise', 'your_own_queue', {PART_ONE!r})\n"
# Where a learner's first and second file are. Only the plain layout trusts the times of saving.
PLACES = {
    "plain": ("ada/", "ada/"),
    "Moodle": ("Ada_1_assignsubmission_file/", "Ada_1_assignsubmission_file/"),
    "Canvas": ("ada_1_91_", "ada_1_92_"),
    "Blackboard": ("HW_ada_attempt_2026-03-01-10-00-00_", "HW_ada_attempt_2026-03-04-10-00-00_"),
}


def in_order(layout, files):
    """Return one or two files of a download, of which the second is saved or sent three days later."""
    times = [(2026, 3, 1, 10, 0, 0), (2026, 3, 4, 10, 0, 0)]
    return {
        place + name: (text, time)
        for place, time, (name, text) in zip(PLACES[layout], times, files.items(), strict=False)
    }


def adas_files(folder, layout, files):
    return sorted_out(
        folder, in_order(layout, files), only=[OWN_QUEUE.id], is_enrolled=lambda name: name == "ada"
    )


def graded_names(found):
    return [submission.path.name for submission in found.submissions]


def as_notebook(source):
    return json.dumps({"cells": [{"cell_type": "code", "source": source}]})


@pytest.mark.parametrize(
    ("layout", "files"),
    [
        ("plain", {"your_own_queue.py": EARLY, "queue.py": PART_ONE}),
        ("plain", {"queue_final.py": PART_ONE, "your_own_queue.py": EARLY}),
        ("plain", {"your_own_queue.py": EARLY, "your_own_queue_draft.py": PART_ONE}),
        ("plain", {"queue.py": PART_ONE, "queue_old.py": EARLY}),
        ("Moodle", {"your_own_queue.py": EARLY, "queue_final.py": PART_ONE}),
        ("Moodle", {"queue.py": PART_ONE, "your_own_queue.py": EARLY}),
        (
            "Moodle",
            {"your_own_queue.py": EARLY, "queue.py": PART_ONE.replace("class JobQueue", "class Jobqueue")},
        ),
        ("Canvas", {"queue_final.py": PART_ONE, "your_own_queue.py": EARLY}),
        ("Canvas", {"your_own_queue task 3.py": PART_ONE, "your_own_queue task 2.py": EARLY}),
        (
            "Blackboard",
            {
                "your_own_queue.py": EARLY,
                "your_own_queue (1).py": PART_ONE.replace("class JobQueue", "class Mine"),
            },
        ),
        ("Blackboard", {"your_own_queue.py": EARLY, "your_own_queue.ipynb": "{damaged"}),
        ("Blackboard", {"your_own_queue.py": EARLY, "your_own_queue (1).py": EXPORTED}),
        ("Moodle", {"part1.py": PART_ONE, "part2.py": PASTED_PART_TWO}),
    ],
    ids=lambda value: value if isinstance(value, str) else ", ".join(value),
)
def test_two_answers_that_no_rule_orders_need_a_look(tmp_path, layout, files):
    [flag] = adas_files(tmp_path, layout, files).flags
    assert "The student has several different answers to your_own_queue" in flag
    assert all(name in flag for name in files)


@pytest.mark.parametrize(
    ("layout", "files", "counts"),
    [
        ("plain", {"queue.py": EARLY, "your_own_queue.py": PART_ONE}, "your_own_queue.py"),
        ("plain", {"your_own_queue.py": PART_ONE, "queue.py": f"{PART_ONE}# the same"}, "your_own_queue.py"),
        (
            "plain",
            {"your_own_queue.py": PART_ONE, "your_own_queue_demo.py": "from your_own_queue import JobQueue"},
            "your_own_queue.py",
        ),
        (
            "plain",
            {
                "your_own_queue_old.py": EARLY.replace("class JobQueue", "class Q"),
                "your_own_queue.py": PART_ONE,
            },
            "your_own_queue.py",
        ),
        ("Moodle", {"queue_final.py": PART_ONE, "queue.py": EARLY}, "queue_final.py"),
        ("Moodle", {"queue.py": PART_ONE, "old_queue.py": EARLY}, "queue.py"),
        ("Moodle", {"your_own_queue_final.py": PART_ONE, "queue.py": EARLY}, "your_own_queue_final.py"),
        ("Moodle", {"queue.py": PART_ONE, "your_own_queue.py": STARTER}, "queue.py"),
        (
            "Moodle",
            {"your_own_queue.py": "import core\nclass JobQueue(core.JobQueue): ...", "core.py": EARLY},
            "your_own_queue.py",
        ),
        ("Canvas", {"queue.py": EARLY, "queue-1.py": PART_ONE}, "queue-1.py"),
        ("Canvas", {"queue.py": EARLY, "mine_v2.py": PART_ONE}, "mine_v2.py"),
        ("Canvas", {"queue_old.py": EARLY, "mine.py": PART_ONE}, "mine.py"),
        ("Canvas", {"queue.py": STARTER, "mine.py": PASTED_PART_TWO}, "mine.py"),
        ("Canvas", {"queue_old.py": EARLY, "queue.py": PASTED_PART_TWO}, "queue.py"),
        ("Blackboard", {"your_own_queue.py": EARLY, "queue.py": PART_ONE}, "queue.py"),
        (
            "Blackboard",
            {"your_own_queue.ipynb": "{damaged", "your_own_queue.py": PART_ONE},
            "your_own_queue.py",
        ),
        (
            "Blackboard",
            {"your_own_queue.py": EARLY, "your_own_queue (1).py": PASTED_PART_TWO},
            "your_own_queue (1).py",
        ),
        ("Blackboard", {"a.py": PASTED_PART_TWO + "x = 1", "b.py": PASTED_PART_TWO}, "b.py"),
        *((layout, {"part1.py": PART_ONE, "part2.py": PART_TWO}, "part1.py") for layout in PLACES),
        ("Canvas", {"part1.py": EARLY, "part2.py": FRESH_COPY}, "part1.py"),
        ("Canvas", {"part1.py": EARLY, "your_queue_grows.py": PART_ONE}, "part1.py"),
        (
            "Canvas",
            {
                "part1.py": PART_ONE,
                "two.ipynb": as_notebook(f"%%exercise your_queue_grows\n{headed(PART_TWO, '')}"),
            },
            "part1.py",
        ),
        (
            "Canvas",
            {"mine.py": EARLY, "practice.py": headed(PART_ONE, "coding_round, the coding round")},
            "mine.py",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else ", ".join(value),
)
def test_where_a_rule_settles_it_nobody_has_to_look(tmp_path, layout, files, counts):
    found = adas_files(tmp_path, layout, files)
    [name] = graded_names(found)
    assert (name.endswith(counts), found.flags) == (True, [])


@pytest.mark.parametrize(
    ("other_place", "other", "is_rival"),
    [
        ("1-7 - Ada - Feb 1, 2026 215 PM", EARLY, True),
        ("1-7 - Ada - Feb 1, 2026 215 PM", STARTER, False),
        ("1-8 - Ada - Mar 1, 2026 215 PM (1)", EARLY, True),
    ],
    ids=["another assignment", "another assignment's starter", "an attempt without a date"],
)
def test_a_file_of_the_same_name_from_another_upload(tmp_path, other_place, other, is_rival):
    files = {
        "1-8 - Ada - Mar 1, 2026 215 PM/your_own_queue.py": PART_ONE,
        f"{other_place}/your_own_queue.py": other,
    }
    flags = sorted_out(tmp_path, files, only=[OWN_QUEUE.id]).flags
    assert (
        any("The student has several different answers to your_own_queue" in flag for flag in flags) == is_rival
    )


def test_a_helper_that_has_the_class_hides_no_rival(tmp_path):
    answer = "import core\nclass JobQueue(core.JobQueue): ..."
    files = {"ada/core.py": EARLY, "ada/your_own_queue.py": answer, "ada/queue_final.py": PART_ONE}
    [flag] = sorted_out(tmp_path, files, only=[OWN_QUEUE.id]).flags
    assert "ada/your_own_queue.py is graded, and ada/queue_final.py isn't" in flag


@pytest.mark.parametrize(("place", "helpers"), [("", ["keys.py"]), ("other/", [])])
def test_a_module_without_an_owner_serves_only_the_answers_in_its_folder(tmp_path, place, helpers):
    files = {
        "ada_1_91_your_own_queue.py": f"import keys\n{PART_ONE}",
        "bo_2_92_your_own_queue.py": EARLY,
        f"{place}keys.py": "",
    }
    adas, _ = sorted_out(tmp_path, files, only=[OWN_QUEUE.id]).submissions
    assert list(adas.helpers) == helpers


def test_of_a_learners_files_only_the_replaced_one_is_listed_as_not_graded(tmp_path):
    files = {"ada/ex60.py": RIGHT, "ada/your_own_queue.py": PART_ONE, "ada/your_own_queue_old.py": EARLY}
    found = sorted_out(tmp_path, files, only=[EXERCISE.id, OWN_QUEUE.id])
    [learner] = found.learners.values()
    assert learner.not_graded == {
        PurePosixPath("ada/your_own_queue_old.py"): "ada/your_own_queue.py is graded for your_own_queue instead"
    }
    assert (learner.older, found.unassigned) == (["ada/your_own_queue_old.py"], {})


class PoolOfKnownGrades:
    """Stands in for the worker pool. `points` has each source's points of 18, or a grade, or an interrupt."""

    seed = 0

    def __init__(self, points):
        self.points = points
        self.graded = []

    def grade(self, submissions, _at_once):
        for submission in submissions:
            self.graded.append(submission.path.name)
            known = self.points[submission.content.decode()]
            if known is KeyboardInterrupt:
                raise KeyboardInterrupt
            yield Outcome(submission, known if isinstance(known, Grade) else worth(known))


def worth(points, **fields):
    return Grade(OWN_QUEUE.id, OWN_QUEUE.title, "answer.py", points, possible=18, passed=points == 18, **fields)


def compared(folder, files, points, exercise=OWN_QUEUE):
    """Grade one learner's files. Return the flags in their record, and the names of the graded files."""
    found = sorted_out(folder, files, only=[exercise.id], is_enrolled=lambda name: name == "ada")
    pool = PoolOfKnownGrades(points)
    finished = []
    run = ClassRun(found, {exercise.id: exercise for exercise in EXERCISES}, pool)
    run.go(1, finished.append)
    assert [outcome.submission for outcome in finished] == ([] if run.stopped else found.submissions)

    [record] = run.build_course().records
    return list(record.flags), pool.graded


# The first file of each pair isn't the one that counts.
MISLEADING = [
    ("Canvas", {"hw2.py": PART_ONE, "hw1.py": EARLY}),
    ("Canvas", {"your_own_queue (1).py": PART_ONE, "your_own_queue.py": EARLY}),
    ("Canvas", {"my_queue.py": PART_ONE, "experiment.py": EARLY}),
    ("Moodle", {"your_own_queue_v2.py": PART_ONE, "your_own_queue_new.py": EARLY}),
    ("Moodle", {"your_queue_grows.py": PART_TWO, "your_own_queue.py": EARLY}),
    ("Moodle", {"your_queue_grows.py": FRESH_COPY, "your_own_queue.py": EARLY}),
    ("Moodle", {"queue_final.py": PART_TWO, "your_own_queue.py": EARLY}),
    ("Moodle", {"backup/your_own_queue_v2.py": PART_ONE, "backup/your_own_queue_new.py": EARLY}),
    ("Moodle", {"your_own_queue_from_scratch.py": PART_ONE, "your_own_queue.py": EARLY}),
    ("Moodle", {"your_own_queue final draft.py": PART_ONE, "your_own_queue.py": EARLY}),
    ("Moodle", {"test_version.py": PART_ONE, "your_own_queue.py": EARLY}),
    (
        "Moodle",
        {"answers/lessons/01_your_own_queue.ipynb": as_notebook(PART_ONE), "answers/your_own_queue.py": EARLY},
    ),
    ("Blackboard", {"part1.py": PART_ONE, "part2.py": PASTED_PART_TWO}),
    ("plain", {"week2/your_own_queue.py": PART_ONE, "your_own_queue.py": EARLY}),
]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("layout", "files"), MISLEADING, ids=[", ".join(files) for _, files in MISLEADING])
def test_another_answer_needs_a_look_only_if_it_earns_more(tmp_path, layout, files):
    download = in_order(layout, files)
    other_path, path = download
    other, counts = files.values()
    [flag], _ = compared(tmp_path, download, {other: 18, counts: 1})
    assert flag == (
        f"The student has several different answers to your_own_queue: {path} (1 of 18 points) is graded, "
        f"and {other_path} (18 of 18 points) isn't."
    )
    assert compared(tmp_path, download, {other: 5, counts: 5})[0] == []
    assert compared(tmp_path, download, {counts: 18}) == ([], [PurePosixPath(path).name])


def test_part_two_that_was_continued_in_part_ones_file_needs_a_look(tmp_path):
    further = headed(grown_queue_stages.after_task(2), "your_own_queue")
    files = {"ada/your_queue_grows.py": PART_TWO, "ada/your_own_queue.py": further}
    [flag], _ = compared(tmp_path, files, {PART_TWO: 8, further: 15}, GROWN_QUEUE)
    assert "ada/your_own_queue.py (15 of" in flag


@pytest.mark.parametrize(
    "other",
    [
        {"test_queue.py": "from your_own_queue import JobQueue\ndef test_it(): pass"},
        {"your_own_queue.backup-1.py": PART_ONE},
        {"lessons/Untitled.ipynb": as_notebook(EARLY), "lessons/lesson.py": ""},
        {"coding_round.py": headed(PART_ONE, "coding_round")},
        {"your_queue_grows.py": headed(EARLY, "your_queue_grows")},
        {"queue.py": STARTER},
        {"your_own_queue_demo.py": "from your_own_queue import JobQueue"},
    ],
    ids=", ".join,
)
def test_what_cannot_be_a_better_answer_is_not_even_graded(tmp_path, other):
    files = {
        f"Ada_1_assignsubmission_file/{name}": text
        for name, text in {**other, "your_own_queue.py": EARLY}.items()
    }
    assert compared(tmp_path, files, {EARLY: 1}) == ([], ["your_own_queue.py"])


def test_the_same_answer_with_other_modules_is_compared(tmp_path):
    source = f"import keys\n{EARLY}"
    files = {
        "ada/v1/your_own_queue.py": source,
        "ada/v1/keys.py": "A = 1",
        "ada/v2/your_own_queue.py": source,
        "ada/v2/keys.py": "",
    }
    assert compared(tmp_path, files, {source: 1}) == ([], ["your_own_queue.py", "your_own_queue.py"])


def test_a_look_at_rivals_shows_their_points_even_at_full_marks(tmp_path):
    files = {"ada/a.py": PART_ONE, "ada/bb.py": EARLY, "ada/cc.py": PASTED_PART_TWO}
    [flag], _ = compared(tmp_path, files, {PART_ONE: 18, EARLY: 1, PASTED_PART_TWO: 5})
    assert flag.endswith(
        "ada/a.py (18 of 18 points) is graded, "
        "and ada/bb.py (1 of 18 points), ada/cc.py (5 of 18 points) aren't."
    )


@pytest.mark.parametrize(
    ("outcome", "says"),
    [
        (KeyboardInterrupt, "no grade"),
        (worth(0, problem="The grader itself failed."), "no grade"),
        (worth(0, checks=(CheckMark("a", 2, "", "inconclusive", 0, 18, ("",)),)), "at least 0 of 18 points"),
    ],
    ids=["interrupted", "failed", "undecided"],
)
def test_another_answer_with_unknown_points_needs_a_look(tmp_path, outcome, says):
    files = {"ada/your_own_queue.py": EARLY, "ada/your_queue_grows.py": PART_TWO}
    [flag], _ = compared(tmp_path, files, {EARLY: 1, PART_TWO: outcome})
    assert f"ada/your_queue_grows.py ({says})" in flag


def test_a_better_answer_keeps_the_worse_ones_points_out_of_the_gradebook(tmp_path):
    download = downloaded(tmp_path, in_order("Canvas", {"hw2.py": PART_ONE, "hw1.py": EARLY}))
    export = tmp_path / "export.csv"
    export.write_text("Student,ID,Section,Week 2 (7)\nPoints Possible,,,18\nAda,1,A,")
    done = jobkit("grade", download, "--only", "your_own_queue", "--tasks", "2-3", "--gradebook", export)
    assert (done.exit_code, "Points for 0 of 1" in done.output) == (1, True)
    assert "hw1.py (0 of 27 points) is graded, and ada_1_91_hw2.py (27 of 27 points) isn't." in done.output


@pytest.mark.parametrize("name", ["ex18_your_queue_grows.py", "hw2_ex18.py", "hw2_your_own_queue.py"])
def test_part_two_counts_for_part_one_once_its_name_says_so(tmp_path, name):
    found = adas_files(tmp_path, "Canvas", {name: PART_TWO})
    assert (len(found.submissions), found.flags) == (1, [])


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    "only", [[], [OWN_QUEUE.id], [OWN_QUEUE.id, GROWN_QUEUE.id]], ids=["any", "your_own_queue", "both"]
)
@pytest.mark.parametrize(
    "files",
    [
        {"your_queue_grows.py": PART_TWO},
        {"your_queue_grows.py": FRESH_COPY},
        {"queue.py": PART_TWO},
        {"queue.py": FRESH_COPY},
        {"your_queue_grows.py": PART_TWO, "your_own_queue.py": STARTER},
        {"your_queue_grows.py": PART_TWO, "progress.json": "{}"},
        {"your_queue_grows.backup-1.py": PART_TWO},
        {"coding_round.py": PART_ONE, "your_own_queue.py": STARTER},
        {
            "lessons/Untitled.ipynb": as_notebook(PART_ONE),
            "lessons/lesson.py": "",
            "your_own_queue.py": STARTER,
        },
    ],
    ids=", ".join,
)
def test_work_on_part_one_that_is_only_in_another_file_needs_a_look(tmp_path, files, only):
    download = {f"ada/{name}": text for name, text in files.items()} | {"bo/your_own_queue.py": EARLY}
    [flag] = sorted_out(tmp_path, download, only=only).flags
    assert flag.startswith("ada: ")
    assert next(iter(files)) in flag


def test_part_two_that_was_written_into_part_ones_file_needs_a_look(tmp_path):
    found = sorted_out(
        tmp_path,
        {"ada/your_own_queue.py": PASTED_PART_TWO, "ada/your_queue_grows.py": FRESH_COPY},
        only=[GROWN_QUEUE.id],
    )
    assert found.flags == [
        (
            "ada: The only work on your_queue_grows is in ada/your_own_queue.py, "
            "but that file isn't graded as your_queue_grows."
        )
    ]


@pytest.mark.parametrize("part_two", [PART_TWO, PASTED_PART_TWO], ids=["copied", "pasted"])
def test_part_two_is_found_beside_part_one(tmp_path, part_two):
    found = sorted_out(
        tmp_path, in_order("Canvas", {"b.py": part_two, "a.py": PART_ONE}), only=[GROWN_QUEUE.id]
    )
    assert (graded_names(found), found.flags) == (["ada_1_91_b.py"], [])


def test_a_class_that_hands_in_only_part_two_needs_no_look(tmp_path):
    found = sorted_out(tmp_path, {"ada/your_queue_grows.py": PART_TWO, "bo/queue.py": PART_TWO})
    assert (found.assigned, found.flags) == ([GROWN_QUEUE.id], [])


def test_a_queue_that_names_no_exercise_needs_a_look_unless_the_teacher_names_it(tmp_path):
    files = {"ada/queue.py": headed(PART_ONE, "Mine."), "bo/your_own_queue.py": EARLY}
    [flag] = sorted_out(tmp_path, files).flags
    assert flag == "ada: ada/queue.py is graded as coding_round, but it may be the answer to your_own_queue."
    assert sorted_out(tmp_path, files, only=[OWN_QUEUE.id]).flags == []


def test_a_folder_can_name_the_exercise(tmp_path):
    files = {"your_own_queue/ada.py": headed(PART_ONE, "Mine."), "coding_round/bo.py": headed(EARLY, "Mine.")}
    assert sorted_out(tmp_path, files).flags == []


def test_part_two_is_graded_where_part_one_is_not_available(tmp_path):
    listing = read_download(downloaded(tmp_path, {"ada/your_queue_grows.py": PART_TWO}))
    assert sort_download_by_learner(listing, [EXERCISE, GROWN_QUEUE]).assigned == [GROWN_QUEUE.id]


@pytest.mark.parametrize(
    ("name", "text", "needs_a_look"),
    [
        ("03_zombies.ipynb", as_notebook(PART_ONE), False),
        ("01_your_own_queue.ipynb", as_notebook(PART_ONE), True),
        ("too_large.py", "#" * 300_000, True),
    ],
    ids=["a lesson's example", "the exercise's notebook", "unread"],
)
def test_the_lessons_are_not_graded_but_can_hold_the_only_work(tmp_path, name, text, needs_a_look):
    found = sorted_out(
        tmp_path, {"ada/answers/your_own_queue.py": STARTER, f"ada/answers/lessons/{name}": text}
    )
    assert (graded_names(found), bool(found.flags)) == (["your_own_queue.py"], needs_a_look)


def test_a_teachers_copy_of_an_exercise_can_keep_the_heading(tmp_path):
    own = load(Path(shutil.copytree(EXERCISE.folder, tmp_path / "ex51_mine")))
    listing = read_download(downloaded(tmp_path, {"ada/mine.py": f'"""ex60, tokens and zombies."""\n{RIGHT}'}))
    found = sort_download_by_learner(listing, [*EXERCISES, own], only=[own.id])
    assert ([submission.exercise for submission in found.submissions], found.flags) == ([own.id], [])


def test_a_heading_leaves_the_other_classes_in_its_file_alone(tmp_path):
    source = f'"""ex60, tokens and zombies."""\n{RIGHT}\nclass TenantQueue: ...'
    assert sorted_out(tmp_path, {"ada/all.py": source}).assigned == [find("tenants_and_cost").id, EXERCISE.id]


@pytest.fixture(scope="module")
def answers(tmp_path_factory):
    """The files in `answers/` after the course: the lessons, both parts, a backup and the project."""
    work = tmp_path_factory.mktemp("work")
    lessons = work / "answers/lessons"
    copy_lessons(lessons)
    write_exercise_notebooks(lessons)
    for exercise, source in ((OWN_QUEUE, PART_ONE), (GROWN_QUEUE, PART_TWO)):
        answer = AnswerFile.of(exercise, work)
        answer.start(exercise)
        answer.back_up(EARLY.encode())
        answer.path.write_text(source, encoding="utf-8")

    folder = work / "answers"
    files = {
        path.relative_to(folder).as_posix(): path.read_bytes() for path in folder.rglob("*.*") if path.is_file()
    }
    return files | {
        "progress.json": "{}",
        "my-queue/README.md": "# My queue",
        "my-queue/my_queue.py": f"{PART_TWO}\nWORKERS = 2\n",
        "my-queue/worker.py": "from my_queue import JobQueue",
        "my-queue/server.py": "#" * 300_000,
        "my-queue/test_project.py": "def test_order(make_queue): ...",
        "my-queue/helpers/your_own_queue_parts.py": EARLY,
        "my-queue/queue.db": "",
    }


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "only", [[], [OWN_QUEUE.id], [GROWN_QUEUE.id]], ids=["any", "your_own_queue", "your_queue_grows"]
)
def test_an_answers_folder_under_any_name_needs_no_look(tmp_path, answers, only):
    def below(folder):
        return {f"{folder}{name}": content for name, content in answers.items()}

    zips = {"ada": below("answers/"), "bo": below("bo_tern/"), "cy": below("")}
    canvas = {f"{name}_{number}_9_hw.zip": packed(zips[name]) for number, name in enumerate(zips, 1)}
    plain = below("ada/answers/") | below("bo/") | {"cy.zip": packed(answers)}
    expected = [f"{exercise}.py" for exercise in only or [OWN_QUEUE.id, GROWN_QUEUE.id]]
    for download, names in ((canvas, [*zips]), (plain, [*zips]), (answers, ["class"])):
        found = sorted_out(tmp_path, download, only=only)
        assert ([*found.learners], found.flags, found.doubts) == (names, [], [])
        assert graded_names(found) == expected * len(names)
        assert "my-queue" not in repr(found)


def test_in_an_answers_folder_only_part_two_is_compared_with_part_one(tmp_path, answers):
    files = {"ada.zip": packed(answers)}
    both = ["your_own_queue.py", "your_queue_grows.py"]
    assert compared(tmp_path, files, {PART_ONE: 5, PART_TWO: 5}) == ([], both)
    assert compared(tmp_path, files, {PART_TWO: 5}, GROWN_QUEUE) == ([], both[1:])


@pytest.mark.parametrize("unanswered", ["charge_and_receipt", "coding_round"])
def test_an_answers_folder_without_an_assigned_exercise_needs_no_look(tmp_path, answers, unanswered):
    assert sorted_out(tmp_path, {"ada.zip": packed(answers)}, only=[find(unanswered).id]).flags == []


@pytest.mark.parametrize(
    "files",
    [
        {"lessons/ada/your_own_queue.py": PART_ONE},
        {"ada/lessons/your_own_queue.py": PART_ONE},
        {"ada/my-queue/your_own_queue.py": PART_ONE, "ada/my-queue/worker.py": ""},
        {"ada/my-queue/your_own_queue.py": PART_ONE, "ada/progress.json": "{}"},
    ],
    ids=", ".join,
)
def test_a_folder_that_only_has_the_name_of_jobkits_is_graded(tmp_path, files):
    assert graded_names(sorted_out(tmp_path, files)) == ["your_own_queue.py"]


@pytest.mark.parametrize(
    ("files", "needs_a_look"),
    [
        ({"ada_1_91_your_own_queue.py": PART_ONE, "bo_2_92_your_own_queue.py": EARLY}, True),
        ({"ada_1_91_report.pdf": "", "bo_2_92_your_own_queue.py": EARLY}, True),
        ({"ada/your_own_queue.py": PART_ONE, "bo/your_own_queue.py": (EARLY, (2026, 3, 2, 0, 0, 0))}, True),
        ({"ada_1_91_ex60.py": RIGHT, "ada_1_92_your_own_queue.py": PART_ONE}, False),
        ({"queue/your_own_queue.py": PART_ONE, "room/ex60.py": RIGHT}, False),
    ],
)
@pytest.mark.usefixtures("small_exercise")
def test_one_learner_is_not_silently_given_a_classmates_file(tmp_path, files, needs_a_look):
    done = jobkit("grade", downloaded(tmp_path, files), "--learner", "ada", "--dry-run")
    assert (done.exit_code == 1) == ("leave out --learner" in done.output) == needs_a_look


ON_TIME, TOO_LATE = PLACES["Blackboard"]
WITH_A_HELPER = {f"{attempt}your_own_queue.py": f"import keys\n{PART_ONE}" for attempt in (ON_TIME, TOO_LATE)}


@pytest.mark.parametrize(
    ("files", "late"),
    [
        (in_order("Blackboard", {"your_own_queue.py": PART_ONE, "your_own_queue (1).py": PART_ONE}), []),
        (in_order("plain", {"your_own_queue.py": PART_ONE, "your_own_queue (1).py": PART_ONE}), []),
        ({"ada_1_91_your_own_queue.py": PART_ONE, "ada_LATE_1_92_your_own_queue-1.py": PART_ONE}, []),
        (WITH_A_HELPER | {f"{ON_TIME}keys.py": "A = 1", f"{TOO_LATE}keys.py": "A = 1"}, []),
        (
            WITH_A_HELPER | {f"{ON_TIME}keys.py": "A = 1", f"{TOO_LATE}keys.py": "A = 2"},
            ["your_own_queue by 3 days"],
        ),
        (
            in_order("Blackboard", {"your_own_queue.py": EARLY, "your_own_queue (1).py": PART_ONE}),
            ["your_own_queue by 3 days"],
        ),
        (in_order("Blackboard", {"your_own_queue.py": f"import keys\n{PART_ONE}", "keys.py": "A = 1"}), []),
        (
            {
                f"Old{ON_TIME}your_own_queue.py": PART_ONE,
                f"Old{ON_TIME[:-1]}.txt": "Name: Ada (ada)",
                f"{TOO_LATE}your_own_queue.py": PART_ONE,
            },
            ["your_own_queue by 3 days"],
        ),
    ],
)
def test_sending_the_same_files_again_does_not_make_them_late(tmp_path, files, late):
    due = datetime(2026, 3, 1, 12).timestamp()  # noqa: DTZ001  a download has the local time
    [learner] = sorted_out(tmp_path, files, due=due).learners.values()
    assert learner.late == late


@pytest.mark.parametrize(
    ("seconds", "late"),
    [
        (0, []),
        (1, ["your_own_queue by 1 min"]),
        (61, ["your_own_queue by 2 min"]),
        (7_199, ["your_own_queue by 120 min"]),
        (7_200, ["your_own_queue by 2 h"]),
        (172_799, ["your_own_queue by 48 h"]),
        (172_800, ["your_own_queue by 2 days"]),
    ],
)
def test_how_late_a_file_is(tmp_path, seconds, late):
    handed_in_at = datetime(2026, 3, 1, 10).timestamp()  # noqa: DTZ001  a download has the local time
    found = sorted_out(tmp_path, {f"{ON_TIME}your_own_queue.py": PART_ONE}, due=handed_in_at - seconds)
    [learner] = found.learners.values()
    assert learner.late == late


def test_an_exported_notebook_is_called_that(tmp_path):
    says = "a notebook that was exported as a script, so hand in the notebook itself"
    mark = grade(OWN_QUEUE, PurePosixPath("your_own_queue.py"), EXPORTED.encode(), seed=0)
    assert (says in mark.flag, mark.note) == (True, "")
    [flag] = sorted_out(tmp_path, {"ada/your_own_queue.py": EARLY, "ada/Untitled.py": EXPORTED}).flags
    assert says in flag


def test_a_damaged_notebook_is_called_that(tmp_path):
    [flag] = sorted_out(tmp_path, {"ada/your_own_queue.py": EARLY, "ada/Untitled.ipynb": "{"}).flags
    assert "it can't be read as a notebook" in flag


def test_a_right_script_can_have_an_exported_cell_in_it():
    source = f"{RIGHT}\nget_ipython().run_cell_magic('exercise', 'ex60', '')\n"
    mark = grade(EXERCISE, PurePosixPath("ex60.py"), source.encode(), seed=0)
    assert (mark.passed, mark.flag) == (True, "")


@pytest.mark.parametrize("layout", PLACES)
@pytest.mark.parametrize(
    "name", ["your_own_queue", "queue", "your_own_queue.v2", "your_own_queue.pyw", "your_own_queue.final"]
)
def test_a_later_file_without_py_needs_a_look_if_it_earns_more(tmp_path, layout, name):
    files = in_order(layout, {"your_own_queue.py": EARLY, name: PART_ONE})
    [flag, *others], _ = compared(tmp_path, files, {EARLY: 1, PART_ONE: 18})
    assert all(other.endswith("but its name doesn't end in .py.") for other in others)
    assert "your_own_queue.py (1 of 18 points) is graded" in flag
    assert f"{name} (18 of 18 points) isn't" in flag


@pytest.mark.parametrize(
    "other",
    [
        {"your_own_queue": EARLY},
        {"your_own_queue": STARTER},
        {"README": "Hello"},
        {"your_own_queue.pdf": PART_ONE},
        {"data": "x" * 300_000},
    ],
    ids=["earns less", "starter", "no code", "another kind", "too large"],
)
def test_other_files_without_py_need_no_look(tmp_path, other):
    answer = f"{EARLY}\nLIMIT = 1\n"
    files = in_order("Canvas", {"your_own_queue.py": answer, **other})
    assert compared(tmp_path, files, {answer: 5, EARLY: 1, PART_ONE: 18})[0] == []


def test_work_without_py_in_a_flat_folder_is_never_dropped_silently(tmp_path):
    found = sorted_out(
        tmp_path,
        {"ada_your_own_queue.py": EARLY, "bo_your_own_queue.py": EARLY, "mine": PART_ONE},
        only=[OWN_QUEUE.id],
    )
    assert found.doubts == ["No student was found for this file: mine: its name doesn't end in .py."]


@pytest.mark.parametrize(
    ("name", "heading", "graded"),
    [
        ("ex07_whole_queue.py", "ex07", []),
        ("ex07_whole_queue.py", "Mine", []),
        ("mine.py", "ex07", []),
        ("ex07.py", "Mine", ["your_own_queue"]),
        ("ex07.py", "your_own_queue", ["your_own_queue"]),  # a course can number its homework itself
        ("your_own_queue.py", "ex07", ["your_own_queue"]),
    ],
)
def test_an_answer_to_an_unknown_exercise_is_flagged_and_not_graded(tmp_path, name, heading, graded):
    answer = f'"""{heading}: my queue."""\nclass JobQueue:\n    pass\n'
    found = sorted_out(
        tmp_path,
        {f"ada/{name}": answer, "bo/your_own_queue.py": "class JobQueue: ..."},
        only=["your_own_queue"],
    )
    assert [one.exercise for one in found.submissions if one.learner == "ada"] == graded
    assert ("it answers ex07, which isn't an available exercise" in str(found.flags)) == (not graded)
