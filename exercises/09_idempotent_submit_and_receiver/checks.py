"""The checks that need code: colliding joined strings, and random scripts. See also exercise.toml."""

import ast
import random
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.harness.queues.shop import Shop
from exercises.harness.random_scripts import drawn, tell_drawn
from exercises.harness.scripts import checks
from exercises.syntax import parse

SEAMS = ("", ":", "/", "|", "-", " ", ".", ",", "_", "\n")
RARE_SEAMS = ("::", "||", "#", ";", "\0", "\x1f")
LONGEST_SEAM = 16
MOST_OWN_SEAMS = 40


def _own_seams(case: Case) -> list[str]:
    """Return the short texts in the answer's code. If it joins names, it probably does so with one of them."""
    texts = set()
    for node in ast.walk(parse("\n".join(case.source))):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            texts.update(re.split(r"%[sd]|\{\w*\}", node.value))  # the parts of a format
    short = [text for text in sorted(texts) if len(text) <= LONGEST_SEAM]
    return sorted(short, key=len)[:MOST_OWN_SEAMS]


def _shops_with_seams(case: Case) -> Iterator[tuple[Shop, str]]:
    """Yield each separator to try, with a new shop and a new trace."""
    for seam in dict.fromkeys(["", *RARE_SEAMS, *_own_seams(case)]):
        case.retell(())
        yield Shop(case), seam


def seams(case: Case) -> None:
    """Require tenant "a" with key "b:c" to differ from tenant "a:b" with key "c", for several separators."""
    shop, number = Shop(case), 0
    for seam in SEAMS:
        number += 2
        shop.submit(f"b{seam}c", tenant="a", gives=f"J{number - 1}")
        shop.submit("c", tenant=f"a{seam}b", gives=f"J{number}")
    shop.waiting(gives=[f"J{one}" for one in range(1, number + 1)])
    for shop, seam in _shops_with_seams(case):  # these two collide, whichever part comes first
        shop.submit(f"a{seam}a", tenant="a", gives="J1")
        shop.submit("a", tenant=f"a{seam}a", gives="J2")


def seams_of_the_content(case: Case) -> None:
    """Type "pay" with payload "off:Ada" must conflict with "pay:off" and "Ada", whatever the separator."""
    shop = Shop(case)
    for number, seam in enumerate(SEAMS, start=1):
        shop.submit(f"order-{number}", "pay", f"off{seam}Ada", gives=f"J{number}")
        shop.submit(f"order-{number}", f"pay{seam}off" if seam else "payoff", "Ada", gives="refused")
    for shop, seam in _shops_with_seams(case):
        shop.submit("order-7", "a", f"a{seam}a", gives="J1")
        shop.submit("order-7", f"a{seam}a", "a", gives="refused")


CHECKS = checks(Path(__file__).parent, Shop, seams, seams_of_the_content)


# Scripts drawn at random: names that are alike, repeats at any time, power cuts, restarts.
SEEDS, STEPS = (1, 2, 3, 4, 5, 19), 50
Step = tuple[Any, ...]

REQUESTS = {"submit": 8, "repeat": 4, "submit another": 3, "finish": 3, "wait": 2}
KEYS = ("a", "A", "a ", "", "0")
TENANTS = ("shop", "Shop", "default", "")
TYPES = ("pay", "Pay", "p")
PAYLOADS = ("Ada 30", "Ada 3", "")
BACKLOG = 23
ALIKE = 2  # so many names of each kind are in one script


def _draw_requests(chance: random.Random) -> Iterator[Step]:
    names = [chance.sample(some, ALIKE) for some in (KEYS, TYPES, PAYLOADS, TENANTS)]
    names[0].append("")
    return drawn(chance, REQUESTS, STEPS, lambda _: (chance.randrange(1_000), *map(chance.choice, names)))


def _draw_backlog(chance: random.Random) -> Iterator[Step]:
    """Submit so many jobs that one id begins with another, and finish them in any order."""
    request = ("", "pay", "Ada 30", "shop")
    for number in range(BACKLOG):
        yield "submit another", number, *request
    for _ in range(BACKLOG):
        yield "finish", chance.randrange(1_000), *request
        yield "wait", 0, *request


def _tell_requests(case: Case, story: Sequence[Step]) -> None:
    shop = Shop(case)
    bound: dict[tuple[str, str], tuple[str, str, str]] = {}  # by tenant and key: type, payload and job
    waiting: list[str] = []
    for act, number, key, type, payload, tenant in story:
        match act:
            case "finish" if waiting:
                shop.finish(waiting.pop(number % len(waiting)))
            case "submit" | "submit another" | "repeat":
                if act == "submit another":
                    key = f"order-{number}"  # noqa: PLW2901
                if act == "repeat" and bound:
                    tenant, key = [*bound][number % len(bound)]  # noqa: PLW2901
                    type, payload, _ = bound[tenant, key]  # noqa: PLW2901
                new = f"J{len(bound) + 1}"
                *content, job_id = bound.setdefault((tenant, key), (type, payload, new))
                known = job_id if job_id == new else f"{job_id}+"
                waiting += [new] if job_id == new else []
                shop.submit(
                    key, type, payload, tenant, gives=known if content == [type, payload] else "refused"
                )
            case _:
                shop.waiting(gives=waiting)


DELIVERIES = {"deliver": 8, "again": 4, "cut": 3, "look": 3, "restart": 1}
ACCOUNTS = ("Ada", "ada", "J1", "A")
AMOUNTS = (30, 30, 20, 10, 0, -10, -20, -30)
JOBS = 30
CUTS = ("before", "after")


def _draw_deliveries(chance: random.Random) -> Iterator[Step]:
    choices = (range(1, JOBS), chance.sample(ACCOUNTS, ALIKE), AMOUNTS, CUTS)
    return drawn(chance, DELIVERIES, STEPS, lambda _: map(chance.choice, choices))


def _tell_deliveries(case: Case, story: Sequence[Step]) -> None:
    shop = Shop(case)
    balances: dict[str, int] = {}
    paid: dict[int, tuple[str, int, int]] = {}  # by job: account, amount and the first answer
    for time, (act, number, account, amount, when) in enumerate(story, start=1):
        token, balance = f"J{number}:{time}", balances.get(account, 0)
        if act == "cut" and (number in paid or balance + amount < 0):
            shop.tries(token, account, amount, when)
        match act:
            case "again" if paid:
                number = [*paid][number % len(paid)]  # noqa: PLW2901
                *content, answer = paid[number]
                shop.handle(f"J{number}:{time}", *content, gives=answer)
            case "restart":
                shop.restart()
            case "look" | "again":
                shop.balance(account, gives=balance)
            case _ if number in paid:
                *content, answer = paid[number]
                same = content == [account, amount]
                shop.handle(token, account, amount, gives=answer if same else ("refused", "KeyConflictError"))
            case _ if balance + amount < 0:
                shop.handle(token, account, amount, gives=("refused", "RefusedError"))
            case _:
                if act == "cut":
                    shop.cut_power(when)
                    shop.handle(token, account, amount, gives=("refused", "PowerCutError"))
                    if when == "before":
                        shop.balance(account, gives=balance)
                balances[account] = balance + amount
                paid[number] = account, amount, balances[account]
                shop.handle(f"{token}+", account, amount, gives=balances[account])


@check(
    task=2,
    points=1,
    promise="In a random sequence of requests, every result must follow the rules.",
    needs=(
        "a_repeat_after_the_end", "a_list_of_its_own", "keys_as_they_are", "an_empty_payload",
        "a_conflict_changes_nothing", "done_and_still_bound", "another_tenants_content", "seams",
        "seams_of_the_content",
    ),
)  # fmt: skip
def any_requests(case: Case) -> None:
    """The check runs many sequences of calls. Compare each step of this sequence with the task's rules."""
    tell_drawn(case, SEEDS, _draw_requests, _tell_requests)
    tell_drawn(case, (1, 2), _draw_backlog, _tell_requests)


@check(
    task=4,
    points=1,
    promise="In a random sequence of deliveries, every result must follow the rules.",
    needs=(
        "the_first_answer_later", "zero_is_an_answer", "nothing_is_paid", "names_that_are_alike",
        "another_account", "another_content", "refused_and_tried_again", "repeated_when_poor", "cut_before",
        "cut_after", "refused_without_power",
    ),
)  # fmt: skip
def any_deliveries(case: Case) -> None:
    """The check runs many sequences of calls. Compare each step of this sequence with the task's rules."""
    tell_drawn(case, SEEDS, _draw_deliveries, _tell_deliveries)
    for shop, seam in _shops_with_seams(case):
        account = f"a{seam}1"
        shop.handle("J1:1", account, 11, gives=11)
        shop.handle("J1:2", account, 11, gives=11)
        shop.balance(seam or "a", gives=0)
        # What the store might call the paid job. No account is called "done J1": the task leaves that out.
        if not any(character.isalpha() for character in seam):
            shop.balance(f"{seam}J1", gives=0)
            shop.balance(f"J1{seam}", gives=0)
