"""Declares ex04's `Backoff` for the grader, and the checks that need code. The others are in exercise.toml."""

import random
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import count
from pathlib import Path

from exercises.grader.judging.case import Broken, Case, source_line
from exercises.grader.judging.records import SourceLine
from exercises.grader.process.answer_process import NoAnswer
from exercises.harness.driver import AnswerClass, Driver, Method, named_failures
from exercises.harness.random_scripts import drawn, tell_drawn
from exercises.harness.scripts import checks

JOBS = 40
MANY_JOBS = 100  # a right answer that misses one value of a small range has odds of one to ten million
MOST_ALIKE = 5
PARTS = 5  # of a range, to count the draws in each
MOST_CHI_SQUARED = 40  # even draws over five parts exceed it less than once in ten million times
KINDS = ("full", "equal", "decorrelated")
BASE, CAP = 1_000, 60_000
NAME = "Backoff({base:_}, {cap:_})"  # each step shows both, so that it can be tried by hand
DRAW = '{seed}, "{job}", {generation})'
# The ways in which a check can fail here, beside those that every exercise knows.
NOT_INT, TWICE, TOO_LONG, TOO_SHORT = "not an int", "twice", "too long", "too short"
MORE, LESS = "more than the most", "less than the least"
NO_LEAST, NO_MOST, ENDS_EARLY, NEVER = "never the least", "never the most", "ends early", "never drawn"
ALIKE, ALL_THE_SAME = "alike", "all the same"


def _wait(rests: Driver, _what: str, wanted: int, got: object) -> None:
    """Fail the check with a specific label if a wait is a float, doubled, too long or too short."""
    if isinstance(got, float):
        rests.case.broken(f"a delay of {wanted} ms, an int", f"{got}, a float", NOT_INT)
    if isinstance(got, int) and got != wanted:
        how = TWICE if got == 2 * wanted else TOO_LONG if got > wanted else TOO_SHORT
        rests.case.broken(f"a delay of {wanted} ms", f"a delay of {got} ms", how)


def draws(
    rests: Driver, kind: str, first: int | None, job: str = "J1", *, generation: int = 1, seed: int = 7
) -> int:
    """Call the answer's jitter method `kind` once, require an int, and return that wait."""
    got = rests.ask(kind, first, seed, job, generation, expected="a whole number")
    if type(got) is not int:
        rests.case.broken("a delay that is an int", repr(got), NOT_INT)
    return got


def within(
    rests: Driver, kind: str, first: int | None, least: int, most: int, *, jobs: int = JOBS
) -> list[int]:
    """Draw a wait for each of many jobs, require all to be in range, and return them. Adds one trace line."""
    before, found = rests.case.trace, []
    for number in range(1, jobs + 1):
        rests.case.retell(before)
        found.append(draws(rests, kind, first, f"J{number}"))
        check_range(rests, found[-1], least, most)
    ends = f"{min(found)} to {max(found)}, {len(set(found))} different values"
    words = f"{NAME.format(**rests.settings)}.{kind}({first}, ...) for J1 to J{jobs}, seed 7, generation 1"
    rests.case.retell((*before, f"{words} -> {ends}"))
    return found


def check_range(rests: Driver, got: int, least: int, most: int) -> None:
    """Require a wait to be from `least` to `most` milliseconds."""
    if not least <= got <= most:
        how = MORE if got > most else LESS
        rests.case.broken(f"a delay from {least} to {most} ms", f"a delay of {got} ms", how)


def uses(rests: Driver, kind: str, first: int | None, least: int, most: int) -> None:
    """Draw waits for many jobs, and require every value of a small range to occur."""
    found = {*within(rests, kind, first, least, most, jobs=MANY_JOBS)}
    if missing := [value for value in range(least, most + 1) if value not in found]:
        top = missing == [*range(missing[0], most + 1)]
        how = NO_LEAST if least in missing else NEVER if not top else ENDS_EARLY if missing[1:] else NO_MOST
        rests.case.broken(f"each of {least} to {most}, sooner or later", f"never {missing[0]}", how)


def spreads(rests: Driver, kind: str, first: int | None, least: int, most: int) -> None:
    """Draw waits for many jobs from a large range, and require at most `MOST_ALIKE` to be equal."""
    found = within(rests, kind, first, least, most)
    if (largest := max(found.count(value) for value in found)) > MOST_ALIKE:
        how = ALL_THE_SAME if largest == JOBS else ALIKE
        rests.case.broken("different delays", f"{largest} of {JOBS} jobs with the same delay", how)


def same_again(rests: Driver, kind: str, first: int | None) -> None:
    """Require the same arguments to give the same wait, after other draws and on another `Backoff` object."""
    got = draws(rests, kind, first)
    draws(rests, kind, first, "J2")
    rests.case.same("wait for J1", got, draws(rests, kind, first))
    rests.case.same("wait for J1", got, draws(backoff(rests.case), kind, first))


def seed_counts(rests: Driver, kind: str, first: int | None) -> None:
    """Require the wait to depend on the seed: eight seeds must not all give the same wait."""
    _differs(rests, [draws(backoff(rests.case), kind, first, seed=seed) for seed in range(8)], "seed")


def generation_counts(rests: Driver, kind: str, first: int | None) -> None:
    """Require the wait to depend on the generation: eight generations must not all give the same wait."""
    got = [draws(backoff(rests.case), kind, first, generation=one) for one in range(1, 9)]
    _differs(rests, got, "generation")


def _differs(rests: Driver, got: list[int], what: str) -> None:
    if len(set(got)) == 1:
        rests.case.broken(f"delays that depend on the {what}", f"{got[0]} ms each time", f"no {what}")


BACKOFF = AnswerClass(
    "Backoff",
    settings={"base": BASE, "cap": CAP},
    methods=(
        Method("rest(attempt)", NAME + ".rest({attempt})", "wait", " ms", _wait),
        Method("full(attempt, seed, job, generation)", NAME + ".full({attempt}, " + DRAW),
        Method("equal(attempt, seed, job, generation)", NAME + ".equal({attempt}, " + DRAW),
        Method("decorrelated(previous, seed, job, generation)", NAME + ".decorrelated({previous}, " + DRAW),
    ),
    steps=(within, uses, spreads, same_again, seed_counts, generation_counts),
)
backoff = partial(Driver, BACKOFF)


def happy_path(case: Case) -> None:
    """Require the wait after the first failure to be above 0 and within the cap."""
    rest = backoff(case).ask("rest", 1, expected="a delay")
    if not isinstance(rest, int | float) or not 0 < rest <= CAP:
        case.broken("a delay of more than 0 ms and at most 60,000 ms", repr(rest), "no wait")


def very_many(case: Case) -> None:
    """Require `rest` to return the cap quickly and without overflow, for up to a billion attempts."""
    rests = backoff(case)
    try:
        # Only a float overflows, and only calls within calls go too deep. There are other ways to break off.
        with named_failures({"overflow": "got OverflowError", "too deep": "got RecursionError"}):
            for attempt in (63, 64, 65, 1_000, 1_100, 100_000, 1_000_000_000):
                rests.rest(attempt, gives=60_000)
    except NoAnswer as late:
        case.line = _line_in_rest(case, late)
        case.broken("a delay of 60000 ms, immediately", "no result within a second", "too slow")
    try:
        backoff(case, 0, 60_000).rest(1_000_000_000, gives=0)
    except NoAnswer as late:
        case.line = _line_in_rest(case, late)
        case.broken("a delay of 0 ms, immediately", "no result within a second", "too slow for a base of 0")


def _line_in_rest(case: Case, late: NoAnswer) -> SourceLine | None:
    """Return the line of the answer's `rest` method that was running when the call timed out, or None."""
    place = next(((frame.line, frame.function) for frame in late.frames if frame.function == "rest"), None)
    return source_line(place, case.source)


def decorrelated_at_first(case: Case) -> None:
    """Require a first decorrelated wait, with `previous` None, to be from the base to three times the base."""
    for number in range(1, 11):
        case.retell(())
        rests = backoff(case)
        check_range(rests, draws(rests, "decorrelated", None, f"J{number}"), 1_000, 3_000)


def decorrelated_spreads(case: Case) -> None:
    """Require decorrelated waits to differ among forty jobs, both after a wait of 10 s and after none."""
    rests = backoff(case)
    try:
        spreads(rests, "decorrelated", 10_000, 1_000, 30_000)
        spreads(rests, "decorrelated", None, 1_000, 3_000)
    except Broken as broken:
        if broken.how == ALL_THE_SAME and "(None, " in case.trace[-1]:
            broken.how = "no chance at first"
        raise


def any_numbers(case: Case) -> None:
    """Call each method with random bases, caps and attempts, and compare with the task's formulas."""
    tell_drawn(case, (1, 2), _draw, _tell)
    tell_drawn(case, range(8), _draw_calls, _tell_calls)
    for kind, first, base, cap in (("full", 3, 1, 9), ("equal", 4, 1, 9), ("decorrelated", 2, 2, 9)):
        _evenly(backoff(case, base, cap), kind, first, jobs=1_000)
    for kind in KINDS:
        _evenly(backoff(case, 1_000, 10**9), kind, 10**9, jobs=300)
    for kind, first in (("full", 1), ("equal", 1), ("decorrelated", None), ("decorrelated", 500)):
        _evenly(backoff(case, 1_000, 2_000), kind, first, jobs=300)


def _range_of(rests: Driver, kind: str, first: int | None) -> tuple[int, int]:
    """Return a method's shortest and longest wait. `first` is its attempt, or its previous wait."""
    base, cap = rests.settings.values()
    if kind == "decorrelated":
        return base, max(base, min(cap, 3 * (base if first is None else first)))
    whole = min(cap, base << min(first - 1, cap.bit_length()))
    return {"rest": whole, "full": 0, "equal": whole // 2}[kind], whole


def _evenly(rests: Driver, kind: str, first: int | None, jobs: int) -> None:
    """Draw waits for many jobs in one step, and require about as many in each fifth of the range."""
    case = rests.case
    case.retell(())
    least, most = _range_of(rests, kind, first)
    caller = case.make("exercises.harness.interleaving.Caller", rests.object, library=True)
    words = f"{NAME.format(**rests.settings)}.{kind}({first}, ...) for J1 to J{jobs}"
    waits = case.call(words, caller, "results", jobs, kind, first, 7, "J{}", 1, tell=lambda _: "done")
    for wait in waits:
        if type(wait) is not int:
            case.broken("a delay that is an int", repr(wait), NOT_INT)
        check_range(rests, wait, least, most)

    by_part = Counter((wait - least) * PARTS // (most - least + 1) for wait in waits)
    counts = [by_part[part] for part in range(PARTS)]
    even = jobs // PARTS
    if sum((number - even) ** 2 / even for number in counts) > MOST_CHI_SQUARED:
        case.broken(f"about {even} delays in each fifth of {least} to {most} ms", counts, "uneven")
    if most - least >= jobs > 2 * len(set(waits)):
        case.broken(
            f"any delay from {least} to {most} ms", f"only {len(set(waits))} different values", "uneven"
        )


Call = tuple[int, int, str, int | None, int, int]  # base, cap, method, first argument, seed, generation


def _draw_calls(chance: random.Random) -> Iterator[Call]:
    """Draw calls for one job on one object, with attempts in any order and a cap near the base."""
    base = chance.choice((3, 77, 1_001))
    cap = chance.randint(base, base * chance.choice((2, 5, 40)))
    for kind in 3 * ("rest", *KINDS):
        firsts = (None, None, 0, base // 2, cap, 2 * cap) if kind == "decorrelated" else (1, 2, 3, 4, 6, 10**9)
        yield base, cap, kind, chance.choice(firsts), chance.randrange(2), chance.randint(1, 2)


def _tell_calls(case: Case, calls: Sequence[Call]) -> None:
    """Require each wait to be in its range, and the same when a new process asks in reverse order."""
    if not calls:
        return
    waits: dict[Call, int] = {}
    for in_order in (calls, reversed(calls)):
        case.make("exercises.harness.new_process.Restart", library=True)
        case.retell((*case.trace, "a new process creates this Backoff, and then a Backoff(1, 1)"))
        rests = backoff(case, *calls[0][:2])
        backoff(case, 1, 1, called="another")
        for call in in_order:
            _, _, kind, first, seed, generation = call
            least, most = _range_of(rests, kind, first)
            if kind == "rest":
                rests.rest(first, gives=most)
                continue
            got = draws(rests, kind, first, seed=seed, generation=generation)
            check_range(rests, got, least, most)
            case.same("wait for J1", waits.setdefault(call, got), got)


Numbers = tuple[str, int, int, int, int]


def _draw(chance: random.Random) -> Iterator[Numbers]:
    """Draw failures, each with a base, a cap, the attempt or previous backoff, and the number of the job."""
    jobs = count(1)

    def details(_: str) -> tuple[int, ...]:
        base = chance.choice((0, 1, 7, 1_000, 2**52 + 1))
        cap = base + chance.choice((0, 1, 5, 2**30, 2**53 - 1 - base))
        return base, cap, chance.randint(1, 70), next(jobs)

    return drawn(chance, {"fail": 1}, 24, details)


def _tell(case: Case, numbers: Sequence[Numbers]) -> None:
    for _, base, cap, attempt, number in numbers:
        rests = backoff(case, base, cap)
        whole = min(cap, base * 2 ** (attempt - 1))
        rests.rest(attempt, gives=whole)
        for kind in KINDS:
            least, most = _range_of(rests, kind, attempt)
            got = draws(rests, kind, attempt, f"J{number}", generation=number, seed=number)
            check_range(rests, got, least, most)


CODE = (happy_path, very_many, decorrelated_at_first, decorrelated_spreads, any_numbers)
CHECKS = checks(Path(__file__).parent, backoff, *CODE)
