"""`jobkit mission`: plays a mission in the terminal, move by move, and records wins.

The rules are in `jobqueue/simulation/missions/`. A game's only state is `made`, the list of moves so far:
`played` replays it each turn, so an undo only drops the last move. `right` means that the moves are played
against the correct queue, instead of the flawed one.
"""

import time
from collections.abc import Iterator

import click

from exercises.grader.judging.answers import workplace
from exercises.grader.lines import Line, wrapped
from exercises.grader.progress.exercise_progress import note_win
from exercises.grader.progress.progress_file import Progress
from jobqueue.simulation.missions import CHAPTERS, MISSIONS, Mission, Move, Play, find_mission, played
from jobqueue.simulation.missions.proofs import proofs, won_words
from jobqueue.simulation.missions.search import search
from jobqueue.simulation.missions.words import code_of, happened, job_title, job_words, refusal, worker_words
from jobqueue.simulation.units import seconds
from webui.cli.exercises import explained, keep
from webui.cli.terminal import examples, say, show

HINT_SECONDS = 5.0
_UNDO, _HINT, _QUIT = "u", "h", "q"


@click.command(epilog=examples("jobkit mission           list all", "jobkit mission zombie    play one"))
@click.argument("name", required=False)
@explained
def mission(name: str | None) -> None:
    """Be the adversary: break a flawed queue in as few moves as possible.

    You decide who polls, who crashes, whose report is lost, and how time passes.
    """
    if name is None:
        show(_list(Progress.read(workplace()).missions))
        return
    try:
        chosen = find_mission(name)
    except LookupError as error:
        raise click.ClickException(str(error)) from error
    show(_opening(chosen))
    try:
        won = _play(chosen, right=False)
        if won is not None:
            _end(chosen, won)
    except click.Abort:  # Ctrl-C, or nobody is there to answer
        say()


def _list(wins: dict[str, int]) -> Iterator[Line]:
    width = max(map(len, MISSIONS)) + 2
    for title, chapter in CHAPTERS.items():
        yield Line(title, "strong")
        for listed in chapter:
            summary = won_words(listed, wins.get(listed.name))
            tone = "good" if listed.name in wins else "plain"
            yield Line(f"  {listed.name:<{width}}{listed.goal}  {summary}", tone)
        yield Line()
    yield Line(f"{len(wins.keys() & MISSIONS.keys())} of {len(MISSIONS)} won. Play one: jobkit mission NAME")


def _opening(mission: Mission) -> Iterator[Line]:
    yield Line(mission.title, "strong")
    yield from wrapped(f"Your mission: {mission.goal}")
    yield Line()
    yield from wrapped(mission.story)
    yield from wrapped("Workers do only what you make them do. One that you leave alone is frozen.", "quiet")


def _play(mission: Mission, *, right: bool) -> tuple[Move, ...] | None:
    """Prompt for moves until the learner wins or quits. Return the winning moves, or None."""
    made: list[Move] = []
    hints = 0  # asked for in a row
    while True:
        play = played(mission, made, right=right)
        if play.is_won:
            return tuple(made)
        offered = play.moves()
        show(_position(play, offered))
        typed = str(click.prompt(">", prompt_suffix=" ", default="", show_default=False)).strip().lower()
        if typed in {_QUIT, "quit", "exit"}:
            return None
        hints = hints + 1 if typed in {_HINT, "hint"} else 0
        if typed in {_UNDO, "undo"}:
            made = made[:-1]
        elif hints:
            show(_hint(mission, made, right=right, is_first=hints == 1))
        elif typed.isascii() and typed.isdigit() and 1 <= int(typed) <= len(offered):
            made.append(offered[int(typed) - 1])
            show(_outcome(mission, made, right=right))
        else:
            say(f"Type a number from 1 to {len(offered)}, or u, h or q.")


def _position(play: Play, offered: list[Move]) -> Iterator[Line]:
    yield Line()
    yield Line(f"Move {len(play.steps) + 1}, at {seconds(play.now())}", "strong")
    rows = [(job_title(job), job_words(play, job)) for job in play.jobs()] or [("no jobs", "")]
    rows += [(f"worker {worker}", worker_words(play, worker)) for worker in play.hands]
    width = max(len(name) for name, _ in rows) + 2
    yield from (Line(f"  {name:<{width}}{words}".rstrip()) for name, words in rows)
    yield Line()
    yield from (Line(f"  {number}  {move.text}") for number, move in enumerate(offered, 1))
    yield Line("  u  undo    h  hint    q  quit", "quiet")


def _outcome(mission: Mission, made: list[Move], *, right: bool) -> Iterator[Line]:
    """Yield lines on the last move's result and, against the correct queue, on where that first differs."""
    play = played(mission, made, right=right)
    for sentence in happened(play, play.steps[-1]):
        yield from wrapped(sentence, indent="  ")
    found = refusal(mission, made) if right else None
    if found and found.number == len(made):
        yield from wrapped(f"The flawed {mission.part}: {' '.join(found.flawed)}", "quiet", indent="  ")
        yield from wrapped(f"Here the right {mission.part} differs: {mission.missing}", "good", indent="  ")


def _hint(mission: Mission, made: list[Move], *, right: bool, is_first: bool) -> Iterator[Line]:
    """Yield a hint's lines: first the situation to bring about, and on a repeat request the next move."""
    if right and mission.name in proofs():
        bound = proofs()[mission.name].bound
        yield Line(f"There's no hint: the search found no way to break this queue in {bound} moves.")
        return
    begun = time.monotonic()
    found = search(
        mission, mission.bound, made=made, right=right, is_over=lambda: time.monotonic() - begun > HINT_SECONDS
    )
    if found.way:
        hint = mission.nudge if is_first and mission.nudge else f"{found.way[0].text}."
        enough = "1 move is" if len(found.way) == 1 else f"{len(found.way)} moves are"
        yield from wrapped(f"Hint: {hint} From here, {enough} enough.", "strong")
    elif found.is_complete:
        yield Line(f"From here nothing wins within {found.bound} moves. Undo (u) and ask again.", "strong")
    else:
        yield Line(f"The search found nothing within {HINT_SECONDS:g} s.")


def _end(mission: Mission, won: tuple[Move, ...]) -> None:
    """Record a win, print its summary, and offer to replay the mission against the correct queue."""
    progress = Progress.read(workplace())
    if note_win(progress.missions, mission.name, len(won)):
        keep(progress)
    show(_card(mission, won))
    if click.confirm("Play it against the right queue?", default=False):
        show(wrapped("The same mission, the right rule. Try what you like; q ends it."))
        _play(mission, right=True)


def _card(mission: Mission, won: tuple[Move, ...]) -> Iterator[Line]:
    """Yield the summary of a win: the broken promise, the missing rule, and the wrong and the right code."""
    broken = played(mission, won).violation
    yield Line()
    yield Line(won_words(mission, len(won)), "good")
    yield from wrapped(f"Broken: {mission.invariant.title}. {broken.sentence if broken else ''}.")
    yield Line()
    yield Line("The rule that was missing", "strong")
    yield from wrapped(mission.missing, indent="  ")
    yield from wrapped(mission.flaw.breaks, indent="  ")
    for title, method in (("Wrong", mission.flaw.wrong), ("Right", mission.flaw.right)):
        yield Line()
        code = code_of(method)
        yield Line(f"{title}, in {code.where}", "strong")
        yield from (Line(f"  {line}") for line in code.text.splitlines())
    yield Line()
    if mission.elsewhere:
        yield Line("Where it has happened", "strong")
        yield from wrapped(mission.elsewhere, indent="  ")
        yield Line()
    yield Line(
        f"Lesson {mission.lesson.partition('_')[0]} is about it, and you can build it in {mission.exercise}."
    )
    yield from _refusal(mission, won)


def _refusal(mission: Mission, won: tuple[Move, ...]) -> Iterator[Line]:
    """Yield lines on the first of the winning moves that the correct queue treats differently."""
    found = refusal(mission, won)
    if found:
        yield Line()
        yield Line(f"The right {mission.part} differs at move {found.number}, {found.move.text!r}", "strong")
        yield from wrapped(f"This {mission.part}: {' '.join(found.flawed)}", indent="  ")
        yield from wrapped(f"The right one: {' '.join(found.right)}", indent="  ")
