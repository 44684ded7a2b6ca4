"""Builds the lines that `jobkit mission` prints.

The sentences about the queue come from `exercises/missions/`; this module only lays them out.
"""

from collections.abc import Iterator

from exercises.course import IDEAS
from exercises.grader.lines import Line, Tone, wrap_lines
from exercises.missions import CHAPTERS, MISSIONS, Mission, Move, Play, played
from exercises.missions.proofs import won_words
from exercises.missions.words import code_of, happened, job_title, job_words, refusal, worker_words
from jobqueue.display.units import seconds
from jobqueue.installation import jobkit


def list_missions(wins: dict[str, int]) -> Iterator[Line]:
    """Yield lines that list all missions by chapter.

    `wins` maps the name of each mission that the learner has won to their fewest moves.
    """
    width = max(map(len, MISSIONS)) + 2
    for title, chapter in CHAPTERS.items():
        yield Line(title, "strong")
        for mission in chapter:
            summary = won_words(mission, wins.get(mission.name))
            tone: Tone = "good" if mission.name in wins else "plain"
            yield Line(f"  {mission.name:<{width}}{mission.goal}  {summary}", tone)
        yield Line()
    yield Line(
        f"{len(wins.keys() & MISSIONS.keys())} of {len(MISSIONS)} won. Play one: {jobkit()} mission NAME"
    )


def introduce_mission(mission: Mission) -> Iterator[Line]:
    """Yield lines with a mission's title, goal and story."""
    yield Line(mission.title, "strong")
    yield from wrap_lines(f"Your mission: {mission.goal}")
    yield Line()
    yield from wrap_lines(mission.story)
    yield from wrap_lines(
        "A worker acts only when you tell it to. If you leave a worker alone, it behaves as if it were frozen.",
        "quiet",
    )


def describe_game_state(play: Play, available_moves: list[Move]) -> Iterator[Line]:
    """Yield lines with the current state of the jobs and workers, and the available moves numbered from 1."""
    yield Line()
    yield Line(f"Move {len(play.steps) + 1}, at {seconds(play.now())}", "strong")
    rows = [(job_title(job), job_words(play, job)) for job in play.jobs()] or [("no jobs", "")]
    rows += [(f"worker {worker}", worker_words(play, worker)) for worker in play.hands]
    width = max(len(name) for name, _ in rows) + 2
    yield from (Line(f"  {name:<{width}}{description}".rstrip()) for name, description in rows)
    yield Line()
    yield from (Line(f"  {number}  {move.text}") for number, move in enumerate(available_moves, 1))
    yield Line("  u  undo    h  hint    q  quit", "quiet")


def describe_last_move(mission: Mission, moves: list[Move], *, right: bool) -> Iterator[Line]:
    """Yield lines that describe the effect of the last move.

    With `right`, the moves are played against the correct queue. If this is the first move at which the flawed
    queue behaves differently, the lines say so.
    """
    play = played(mission, moves, right=right)
    for sentence in happened(play, play.steps[-1]):
        yield from wrap_lines(sentence, indent="  ")
    difference = refusal(mission, moves) if right else None
    if difference and difference.number == len(moves):
        yield from wrap_lines(f"The flawed {mission.part}: {' '.join(difference.flawed)}", "quiet", indent="  ")
        yield from wrap_lines(
            f"Here the correct {mission.part} differs: {mission.missing}", "good", indent="  "
        )


def summarize_win(mission: Mission, winning_moves: tuple[Move, ...]) -> Iterator[Line]:
    """Yield lines that explain a won mission's broken guarantee and the queue's missing rule.

    They include the wrong and the correct code.
    """
    violation = played(mission, winning_moves).violation
    yield Line()
    yield Line(won_words(mission, len(winning_moves)), "good")
    yield from wrap_lines(f"Broken: {mission.invariant.title}. {violation.sentence if violation else ''}.")
    yield Line()
    yield Line("The rule that was missing", "strong")
    yield from wrap_lines(mission.missing, indent="  ")
    yield from wrap_lines(mission.flaw.breaks, indent="  ")
    for title, method in (("Wrong", mission.flaw.wrong), ("Right", mission.flaw.right)):
        yield Line()
        code = code_of(method)
        yield Line(f"{title}, in {code.where}", "strong")
        yield from (Line(f"  {line}") for line in code.text.splitlines())
    yield Line()
    if mission.elsewhere:
        yield Line("Where it has happened", "strong")
        yield from wrap_lines(mission.elsewhere, indent="  ")
        yield Line()
    yield Line(
        f"The lesson “{IDEAS[mission.lesson].title}” explains this rule, and you can implement it in "
        f"{mission.exercise}."
    )
    yield from _describe_first_difference(mission, winning_moves)


def _describe_first_difference(mission: Mission, winning_moves: tuple[Move, ...]) -> Iterator[Line]:
    """Yield lines on the first of the winning moves that the correct queue treats differently."""
    difference = refusal(mission, winning_moves)
    if difference:
        yield Line()
        yield Line(
            f"The correct {mission.part} differs at move {difference.number}, {difference.move.text!r}",
            "strong",
        )
        yield from wrap_lines(f"This {mission.part}: {' '.join(difference.flawed)}", indent="  ")
        yield from wrap_lines(f"The correct one: {' '.join(difference.right)}", indent="  ")
