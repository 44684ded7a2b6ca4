"""The stories, as data. Each is one block: its scenario, and the guide with its question, captions and answer.

    leases.py     leases and tokens: the life of a job, the late poll, the heartbeat, the zombie, the crash loop
    failures.py   backoff, jitter, retry storms, deadlines, redrives
    effects.py    work that happens twice
    fairness.py   who is next
    flawed_leases.py, flawed_tokens.py, flawed_turns.py   a queue with one mistake, beside the correct one

Each of these files ends with `STORIES`: its stories, in the best order to watch them. A story is made of:

    story.py      `story`, which each block calls
    guide.py      `Guide`: a question with its options, captions, an answer, and a knob
    measures.py   finds the event that a caption is tied to, and measures the numbers in its text
    knobs.py      the settings that a reader can vary in a story, and the resulting scenarios

saved_runs/ stores a story that somebody has changed. `webui/stories/` plays the stories in a browser.
"""

from difflib import get_close_matches

from exercises.stories import effects, failures, fairness, flawed_leases, flawed_tokens, flawed_turns, leases
from exercises.stories.knobs import stops_of
from exercises.stories.story import Story

CHAPTERS = {
    "Leases and tokens": leases.STORIES,
    "Failures and retries": failures.STORIES,
    "Side effects and duplicates": effects.STORIES,
    "Who is next": fairness.STORIES,
    "Flawed queues": flawed_leases.STORIES + flawed_tokens.STORIES + flawed_turns.STORIES,
}
"""The scenarios by topic, in the best order to watch them."""

SCENARIOS = {scenario.name: scenario for chapter in CHAPTERS.values() for scenario in chapter}
"""All scenarios by name, in the same order."""

GUIDES = {name: scenario.guide for name, scenario in SCENARIOS.items() if scenario.guide}
"""The guide of each story, by its name."""

_TWINS = {failures.NO_JITTER.name: failures.NO_JITTER}
VARIANTS = _TWINS | {
    stop.name: stop for scenario in SCENARIOS.values() for stop in stops_of(scenario, SCENARIOS | _TWINS)
}
"""The unlisted scenarios by name: the variants that knobs select, and those used only for comparison."""


def find_scenario(name: str) -> Story:
    """Return a scenario by its name.

    Raises:
        LookupError: there is none; the message suggests a similar name, or the command that lists them.
    """
    if found := SCENARIOS.get(name) or VARIANTS.get(name):
        return found
    close = get_close_matches(name, SCENARIOS, n=1)
    hint = (
        f"did you mean {close[0]}?"
        if close
        else f"there are {len(SCENARIOS)}, and `exercises.stories.SCENARIOS` has their names"
    )
    raise LookupError(f"no scenario is called {name[:60]!a}; {hint}")
