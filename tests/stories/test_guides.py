"""Every story asks and answers, and what its texts say is what happens in its run."""

import re
from collections import Counter
from dataclasses import fields, is_dataclass

import pytest

from exercises.stories import GUIDES, SCENARIOS, find_scenario
from exercises.stories.guide import GROUPS
from exercises.stories.measures import Millis
from exercises.stories.saved_runs.free_lab import FREE, FreeLab
from exercises.stories.saved_runs.recipe import Intervention, Recipe
from tests.simulation.worlds import TOLD
from webui.stories.animation.animation import animation_of
from webui.stories.animation.placed_captions import original_run, place_guide

pytestmark = pytest.mark.slow

KNOBS = {name: guide.knob for name, guide in GUIDES.items() if guide.knob}
every_story = pytest.mark.parametrize("name", SCENARIOS)
every_story_and_stop = pytest.mark.parametrize("name", TOLD)

WORDS = dict(
    zip(["two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"], range(2, 11), strict=True)
)
NUMBER = re.compile(rf"(?<![\w:.])(\d+(?:\.\d+)?|{'|'.join(WORDS)})\b( s\b| seconds| ms\b)?", re.IGNORECASE)


def story(name):
    return animation_of(Recipe(name))


def numbers_in(text):
    """Return the numbers of a text as (value, is it a time); times are in milliseconds."""
    found = [(WORDS.get(word.lower()) or float(word), unit) for word, unit in NUMBER.findall(text)]
    return {(round(value * (1000 if unit in {" s", " seconds"} else 1)), bool(unit)) for value, unit in found}


def as_written(value):
    """Return a measured value as `numbers_in` finds it: a text rounds a time to a tenth of a second."""
    is_time = isinstance(value, Millis)
    return (round(value, -2) if is_time and value > 100 else value), is_time


def settings_in(value, name=""):
    """Yield the numbers that a scenario sets: a text can state these without measuring them."""
    if is_dataclass(value):
        for each in fields(value):
            if each.name not in {"flaw", "guide", "seed", "teaser_at", "priority"}:
                yield from settings_in(getattr(value, each.name), each.name)
    elif isinstance(value, tuple | dict):
        yield from [(len(value), False)] if name == "workers" else []
        for each in value.values() if isinstance(value, dict) else value:
            yield from settings_in(each, name)
    elif isinstance(value, int):
        yield value, name.endswith(("millis", "at"))
    elif name == "cycle":
        yield from ((slots, False) for slots in Counter(value).values())


def untrue(name, text, measures):
    """Return the numbers and tokens of a text that the run doesn't give, and the measures that it lacks."""
    run = original_run(name)
    values = [measure.of(run) for measure in measures]
    measured = {as_written(value) for value in values if isinstance(value, int)}
    stated = numbers_in(text)
    tenants = len({task.tenant for task in find_scenario(name).tasks}), False
    tokens = set(re.findall(r"J\d+:\d+", text)) - {each.move.get("token") for each in run.own + run.twin}
    return (stated - measured - {tenants, *settings_in(find_scenario(name))}) | (measured - stated) | tokens


def test_the_stories_and_the_tellings_are_the_same():
    assert GUIDES.keys() == SCENARIOS.keys()


@every_story_and_stop
def test_each_caption_has_a_moment_of_its_own_in_the_order_of_the_run(name):
    placed = place_guide(story(name))
    moments = [*(pin.moment for pin in placed.pins), placed.end]
    assert (4 if name in SCENARIOS else 2) <= len(placed.pins) <= 7
    assert moments == sorted(set(moments))


@every_story_and_stop
def test_every_number_in_the_texts_is_that_of_the_run(name):
    guide = TOLD[name]
    answer = guide.answer
    texts = {
        f"{guide.setup if guide.options else ''} {guide.question} {guide.teaser}": guide.numbers,
        f"{answer.headline} {answer.reason}": (answer.number, *answer.numbers),
    } | {f"{caption.claim} {caption.sentence}": caption.numbers for caption in guide.captions}
    assert {text: wrong for text, measures in texts.items() if (wrong := untrue(name, text, measures))} == {}
    assert re.match(rf"{re.escape(answer.lead or place_guide(story(name)).number)}[ :,]", answer.headline)


@every_story
def test_a_headline_answers_in_the_terms_of_the_right_option(name):
    placed = place_guide(story(name))
    answer, right = placed.guide.answer, placed.guide.options[placed.right_option]
    if answer.decided_by:  # the options stand for something other than the number
        assert answer.lead
    assert answer.lead.lower().removeprefix("it ") in right.text.lower()


@pytest.mark.parametrize(
    "text", ["It waits 5.5 s.", "It waits 10 s.", "4.5 s, behind seven jobs.", "4.5 s, J1:9"]
)
def test_a_wrong_number_would_be_noticed(text):
    measures = GUIDES["retry_storm"].captions[2].numbers
    assert not untrue("retry_storm", "It waits 4.5 s.", measures)
    assert untrue("retry_storm", text, measures)


@every_story
def test_the_run_picks_one_option_and_each_option_says_what_it_stands_for(name):
    placed = place_guide(story(name))
    options = placed.guide.options
    assert 2 <= len(options) == len({option.value for option in options}) <= 4
    assert placed.right_option in range(len(options))
    for option in options:
        if isinstance(option.value, int):
            slack = 0.05 if option.text.startswith("About") else 0
            assert all(
                number == pytest.approx(option.value, rel=slack) for number, _ in numbers_in(option.text)
            )


def test_neither_its_place_nor_its_length_gives_the_right_option_away():
    picks = [(GUIDES[name].options, place_guide(story(name)).right_option) for name in GUIDES]
    places = Counter(right for _, right in picks)
    last = sum(right == len(options) - 1 for options, right in picks)
    longest = sum(
        all(len(options[right].text) > len(other.text) for other in options if other != options[right])
        for options, right in picks
    )
    assert max(*places.values(), last, longest) <= 0.4 * len(picks)


@every_story_and_stop
def test_a_guide_names_only_jobs_workers_and_stories_that_exist(name):
    guide, scenario = TOLD[name], find_scenario(name)
    known = {each.move.get(field) for each in original_run(name).own for field in ("job", "tenant", "band")}
    assert guide.follow
    assert set(guide.follow) <= known
    for pin in place_guide(story(name)).pins:
        assert pin.about
        assert set(pin.about) <= known | GROUPS | set(story(name).workers)
    if guide.beside:
        assert find_scenario(guide.beside).tasks == scenario.tasks
        assert len(guide.labels) == 2


@every_story
def test_a_story_has_a_card_with_a_knob_or_stands_under_one(name):
    guide = GUIDES[name]
    assert bool(guide.teaser) == bool(guide.knob) == (not guide.under)
    assert not guide.under or GUIDES[guide.under].teaser
    assert bool(guide.switch) == bool(guide.under and SCENARIOS[name].flaw)


@pytest.mark.parametrize("name", KNOBS)
def test_each_stop_of_a_knob_is_another_run(name):
    knob, scenario = KNOBS[name], SCENARIOS[name]
    (own,) = (stop for stop in knob.stops if stop.answer is None)
    assert knob.turn(scenario, own.value) == scenario
    assert knob.suggested in {stop.value for stop in knob.stops} - {own.value}
    runs = [story(knob.name_at(name, stop)) for stop in knob.stops]
    assert 2 <= len({repr(run.steps) for run in runs}) == len(runs) <= 4


@every_story
def test_a_flawed_story_has_one_caption_where_it_diverges(name):
    cracks = [pin.position for pin in place_guide(story(name)).pins if pin.caption.is_crack]
    assert cracks == ([story(name).diverging_step + 1] if SCENARIOS[name].flaw else [])


def test_a_caption_can_stand_between_two_steps_or_at_the_twins():
    assert place_guide(story("flawed_check_then_act")).pins[0].moment == (1, 995)
    assert place_guide(story("jitter")).pins[-1].moment == (len(story("jitter").steps), 9000)


def test_a_changed_run_has_no_guide():
    woken = Recipe("zombie", interventions=(Intervention.of(5000, "thaw", {"worker": "A"}),))
    assert place_guide(animation_of(woken)) is None
    assert place_guide(animation_of(Recipe("life_of_a_job", seed=8))) is None
    assert place_guide(animation_of(Recipe("zombie", seed=8))) == place_guide(story("zombie"))


def test_the_free_lab_has_no_telling():
    assert place_guide(animation_of(Recipe(FREE, free=FreeLab()))) is None
