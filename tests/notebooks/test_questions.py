"""Guess, run, reveal: what questions and answers say, with and without buttons."""

import tomllib
from typing import Any

import ipywidgets  # type: ignore[import-untyped]
import lesson  # type: ignore[import-not-found]
import pytest
from lesson.display import Shown
from lesson.questions import FEEDBACK, Quiz  # type: ignore[import-not-found]

from tests.notebooks.conftest import FILES

NAME = "leases_and_expiry/held"


@pytest.mark.parametrize("guess", ["nothing", "NOTHING", " Nothing "])
def test_a_guess_is_only_recorded(guess) -> None:
    """A guess, right or wrong, is repeated and not judged, whatever its case and spaces."""
    assert lesson.predict(NAME).guess(guess).text == "You guessed “nothing”. Now run the next cell."
    assert lesson.predict(NAME).guess("the invoice").text == "You guessed “the invoice”. Now run the next cell."


def test_the_experiment_says_whether_the_guess_held() -> None:
    """The reveal begins with the answer, then says what the guess assumed, then why it is different."""
    assert lesson.reveal(NAME, "nothing").text.startswith(
        "The answer is “nothing”. You didn't guess this time.\nTo the queue,"
    )
    lesson.predict(NAME).guess("nothing")
    assert lesson.reveal(NAME, "nothing").text.startswith(
        "The answer is “nothing”. That's what you guessed.\nTo the queue,"
    )
    lesson.predict(NAME).guess("the invoice")
    assert lesson.reveal(NAME, "nothing").text.startswith(
        "The answer is “nothing”. You guessed “the invoice”. You know that A has crashed"
    )


def test_another_result_judges_no_guess() -> None:
    """Where the experiment shows something else than the lesson's answer, that is said, and nothing more."""
    lesson.predict(NAME).guess("the invoice")
    shown = lesson.reveal(NAME, "the invoice").text
    assert shown.startswith(
        "Your run's answer is “the invoice”. The answer in the lesson as written is “nothing”."
    )
    assert "guess" not in shown


def test_what_is_no_option_is_no_guess() -> None:
    """It is answered with the options, and the guess before it stays."""
    asked = lesson.predict(NAME)
    assert asked.guess("LOST").text == "“LOST” isn't one of the options: “the invoice”, “nothing”."
    assert asked.said is None


def test_a_question_that_is_asked_again_knows_what_was_said() -> None:
    """Running its cell once more keeps the guess."""
    lesson.predict(NAME).guess("the invoice")
    assert "You guessed “the invoice”" in repr(lesson.predict(NAME))
    assert lesson.predict("zombies_and_fencing/invoices").said is None


def test_a_guess_outlives_a_restart_and_is_not_missed_again(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress._RECORDED_QUESTIONS", set())
    lesson.predict(NAME).guess("the invoice")
    monkeypatch.setattr("lesson.questions._ANSWERS", {})
    assert "You guessed “the invoice”" in lesson.reveal(NAME, "nothing").text
    assert not (tmp_path / "answers/progress.json").exists()
    (tmp_path / "answers/.guesses.json").write_text("[1]")
    assert lesson.predict(NAME).said is None


def test_a_question_says_how_to_answer_without_buttons() -> None:
    """In a terminal a box shows question, options and the call that answers it."""
    assert repr(lesson.predict(NAME)) == (
        "Worker A gets the only job, an invoice, and crashes while working on it. "
        "Right after the crash, worker B polls. What does B get? (“the invoice”, “nothing”)\n"
        'No guess yet. To answer: lesson.predict("leases_and_expiry/held").guess("the invoice")'
    )


def test_questions_are_shown_and_never_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """Words are text on a page, apart from bold, stress and code; so are guesses and results."""
    hostile = {
        "question": "<b>?",
        "options": ["<tt>", "a"],
        "answer": "<tt>",
        "because": "<s>",
        "why": {"a": "<u>"},
    }
    monkeypatch.setattr("lesson.questions.written", lambda _: hostile)
    pages = [lesson.predict("x/y")._repr_html_(), lesson.predict("x/y").guess("<x>").html]
    lesson.predict("x/y").guess("a")
    pages += [lesson.reveal("x/y", "<tt>").html, lesson.reveal("x/y", "<q>").html]
    assert not [tag for page in pages for tag in ("<b>?", "<tt>", "<s>", "<u>", "<x>", "<q>") if tag in page]


def every_question():
    for path in sorted(FEEDBACK.glob("*.toml")):
        for section, words in tomllib.loads(path.read_text(encoding="utf-8")).items():
            yield path, f"{path.stem}/{section}", words


def test_every_wrong_answer_has_its_words() -> None:
    """The answer is one of the options, each other option has its own words, and each question is asked."""
    for path, name, words in every_question():
        options, answer = list(map(str, words["options"])), str(words["answer"])
        assert answer in options, name
        assert set(words["why"]) == set(options) - {answer}, name
        assert len(words.get("because", "").split()) <= 60, f"{name} explains too much at once"
        notebook = FILES[path.stem].read_text(encoding="utf-8")
        assert f"{name}\\" in notebook, f"no lesson asks {name}"


def test_a_quiz_does_not_give_itself_away() -> None:
    """Neither silence nor the words to a wrong answer show the right one; the right one is praised."""
    for _, name, words in every_question():
        if "because" in words:
            continue
        asked = Quiz(name)
        assert "No answer yet." in repr(asked)
        for wrong in asked.why:
            assert asked.answer not in asked.guess(wrong).text.replace(wrong, ""), name
        assert asked.guess(asked.answer).text.startswith("✓")
        assert words["why_right"].replace("**", "") in asked.heard().text, name


def test_the_right_answer_is_not_always_at_the_same_place() -> None:
    """Always taking the same place is right for less than two thirds of all questions."""
    places = [list(map(str, words["options"])).index(str(words["answer"])) for *_, words in every_question()]
    assert max(places.count(place) for place in set(places)) < len(places) * 2 / 3


def test_a_click_is_a_guess() -> None:
    """A button for each option takes the guess, and what was recorded appears below, without a verdict."""
    question, row, reply = lesson.questions.buttons(lesson.predict(NAME)).children
    assert "What does B get" in question.value
    assert [button.description for button in row.children] == ["the invoice", "nothing"]
    row.children[1].click()
    assert lesson.predict(NAME).said == "nothing"
    assert "You guessed" in reply.value
    assert "✓" not in reply.value


def test_a_page_is_there_too_where_widgets_cannot_be_loaded(monkeypatch: pytest.MonkeyPatch) -> None:
    """The question, or the first picture, is an output of its own, which outlives the widget after it."""
    displayed: list[Any] = []
    monkeypatch.setattr("IPython.display.display", lambda bundle, **_: displayed.append(bundle))
    monkeypatch.setenv("JOBKIT_WIDGETS", "1")
    lesson.predict(NAME)._ipython_display_()
    lesson.drag(lambda n: lesson.bars({"n": [n]}, [0], title=f"{n} jobs"), "jobs", [8])._ipython_display_()
    assert ["application/vnd.jupyter.widget-view+json" in bundle for bundle in displayed] == [False, True] * 2
    question, _, picture, _ = displayed
    assert "If you don't see buttons" in question["text/html"]
    for kind in ("text/html", "text/plain"):
        assert "What does B get?" in question[kind]
        assert "8 jobs" in picture[kind]
    assert "Run All Above Selected Cell" in picture["text/html"]


def test_a_picture_follows_what_is_dragged() -> None:
    """With widgets there is a slider; without, a few values are shown below each other."""
    dragged = lesson.drag(lambda n: lesson.bars({"n": [n]}, [0], title=f"{n} jobs"), "jobs", range(1, 10))
    slider, picture = dragged.slider().children
    assert isinstance(slider, ipywidgets.SelectionSlider)
    slider.value = 7
    assert "7 jobs" in picture.value
    assert repr(dragged).splitlines()[::4] == ["jobs: 1", "jobs: 5", "jobs: 9"]


def test_without_widgets_each_still_picture_is_drawn_once(monkeypatch) -> None:
    monkeypatch.setenv("JOBKIT_WIDGETS", "0")
    drawn = []
    lesson.drag(lambda value: drawn.append(value) or Shown("", ""), "jobs", [1, 2, 3])._ipython_display_()
    assert drawn == [1, 2, 3]


def test_a_dragged_picture_is_marked_only_while_it_is_redrawn() -> None:
    marks = []

    def draw(_value):
        marks.append(picture._dom_classes)
        raise ZeroDivisionError

    slider, picture = lesson.drag(draw, "jobs", range(1, 10)).slider(Shown("", "")).children
    with pytest.raises(ZeroDivisionError):
        slider.value = 7
    assert marks == [("jobkit-busy",)]
    assert picture._dom_classes == ()


@pytest.mark.parametrize(
    ("wanted", "started_by", "expected"),
    [
        ("1", "", True),
        ("0", "JPY_SESSION_NAME", False),
        ("", "JPY_SESSION_NAME", True),
        ("", "VSCODE_CWD", True),
        ("", "", False),
    ],
)
def test_buttons_are_for_people(wanted, started_by, expected, monkeypatch: pytest.MonkeyPatch) -> None:
    """Buttons appear where a person's notebook started the kernel, unless JOBKIT_WIDGETS says otherwise."""
    for name in ("JPY_SESSION_NAME", "VSCODE_PID", "VSCODE_CWD"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("JOBKIT_WIDGETS", wanted)
    if started_by:
        monkeypatch.setenv(started_by, "03_zombies_and_fencing.ipynb")
    assert lesson.kernel.widgets_work() is expected
