"""In the design puzzles, any right design wins, a wrong one is told why, and the rehearsal comes next."""

import re

import pytest
from lesson.puzzles.judging import load_sample_solutions

from tests.notebooks.conftest import FILES
from tests.notebooks.puzzling import PLACES, SOLVED, session_after, verdict
from webui import create_app
from webui.jupyter.cell_roles import describe_code_cells

NAME = "the_design_round"
CRC32 = "zlib.crc32(str(key).encode())"
MD5 = "int(hashlib.md5(str(key).encode()).hexdigest(), 16)"
ONLY_SHOP_0 = "(key if shop == 0 else shop) % databases"


def write_shop(workers=15, databases=1, replicas=1, more=""):
    return f"def design(): return Design(workers={workers}, databases={databases}, replicas={replicas}, {more})"


def write_platform(route="key % databases", *, workers=3500, databases=14, replicas=2, api=True):
    return f"""
import hashlib, itertools, random, zlib
remembered = {{}}
def design():
    databases = {databases}
    turns = itertools.count()
    chosen = {{}}
    def route(shop, key):
        return {route}
    return Design(workers={workers}, databases=databases, replicas={replicas}, api={api}, route=route)"""


def write_limits(running=5, queued=100, more=""):
    limits = f"max_running_per_tenant={running}, max_queued_per_tenant={queued}, {more}"
    return f"def limits(): return Limits({limits})"


def assert_loses(puzzle, code, words):
    text = verdict(puzzle, code)
    assert words in text
    assert SOLVED not in text


@pytest.mark.parametrize("workers", [15, 20, "12 / 0.8"])
def test_a_shop_with_enough_workers_and_a_replica_wins(workers):
    assert SOLVED in verdict("shop", write_shop(workers))


@pytest.mark.parametrize(
    ("code", "words"),
    [
        (write_shop(workers=2), "100% of what 2 workers can do, and the limit is 80%"),
        (write_shop(workers=9), "40 jobs a second take 0.2 s each. That's 89%"),
        (write_shop(workers=14), "10 jobs a second take 1.2 s each. That's 86%"),
        (write_shop(workers=21), "costs $810 a month, but the budget is $800"),
        (write_shop(replicas=0), "had the only copy"),
        (write_shop(replicas=0, databases=2, more="route=lambda shop, key: key % 2"), "had the only copy"),
        (write_shop(replicas=2), "costs $1,050"),
        (write_shop(more="api=True"), "API ($300)"),
        (write_shop(10**6, 10**6, 10**6), "but the budget is $800"),
    ],
)
def test_a_wrong_shop_is_told_its_numbers(code, words):
    assert_loses("shop", code, words)


@pytest.mark.parametrize(
    ("code", "words"),
    [
        (write_platform(f"{CRC32} % databases", databases=13), "87% on average, and the limit is 80%"),
        (write_platform(f"{MD5} % 13"), "only 13 of your 14 databases"),
        (write_platform(f"{CRC32} % 16 % databases"), "the limit for the busiest database is 90%"),
        (write_platform(workers=3499), "81% of what 3,499 workers can do"),
        (write_platform(api=False), "accepts only 100"),
        (write_platform(api=False, databases=40, replicas=0), "accepts only 100"),
        (write_platform("0"), "only 1 of your 14 databases"),
        (write_platform("shop % databases", databases=24, replicas=1), "4,100 from shop 0"),
        (write_platform("0 if shop == 0 else 1 + shop % 13"), "gets 4,100 from 1 shop"),
        (write_platform("key // 1000"), "It must be a whole number from 0 to 13"),
        (write_platform("random.randrange(databases)"), "would run twice"),
        (write_platform("next(turns) % databases"), "would run twice"),
        (write_platform("(next(turns) if shop == 0 else shop) % databases", databases=15), "would run twice"),
        (write_platform("chosen.setdefault(key, len(chosen) % databases)"), "would run twice"),
        (write_platform("remembered.setdefault(key, len(remembered) % databases)"), "would run twice"),
        (write_platform(replicas=0), "unfinished jobs of 100 shops are lost"),
        (write_platform(ONLY_SHOP_0, databases=15, replicas=0), "had the only copy"),
        (write_platform(replicas=1), "pauses the 100 shops"),
        (write_platform(replicas=3), "costs $52,100 a month"),
    ],
    ids=lambda value: "" if "def " in value else value,
)
def test_a_wrong_platform_is_told_its_numbers(code, words):
    assert_loses("platform", code, words)


@pytest.mark.parametrize("databases", [14, 16])
@pytest.mark.parametrize("number", ["key", "hash(key)", "hash((shop, key))", CRC32, MD5])
def test_a_hash_of_the_key_wins_even_at_exactly_80_percent(number, databases):
    assert SOLVED in verdict("platform", write_platform(f"{number} % databases", databases=databases))


@pytest.mark.parametrize(
    "route",
    [ONLY_SHOP_0, f"({CRC32} if shop == 0 else shop) % databases", "10 + key % 5 if shop == 0 else shop % 10"],
)
def test_a_route_that_spreads_only_the_big_shop_gets_the_bill_below_45000(route):
    assert "you pay $44,300 a month" in verdict("platform", write_platform(route, databases=15, replicas=1))


@pytest.mark.parametrize(
    "code",
    [
        write_limits(4, 30),
        write_limits(5, 149),
        write_limits(None, 100, "max_running_per_band={'L': 11}"),
        write_limits(5, 50, "max_queued=10**9"),
    ],
)
def test_limits_that_protect_the_neighbor_win(code):
    assert SOLVED in verdict("neighbors", code)


@pytest.mark.parametrize(
    ("code", "words"),
    [
        (write_limits(None, 100), "waited up to 29 s"),
        (write_limits(12, 100), "waited up to 29 s"),
        (write_limits(6, 100), "Bo each submit 30 exports\n✗ Cy's emails waited up to 29 s"),
        (write_limits(3, 100), "24 of Ann's 30 exports are done"),
        (write_limits(0, 100), "24 of Cy's emails hadn't started"),
        ("def limits(): return Limits(5, 100)", "5 of 5 allowed jobs"),
        (write_limits(None, 10), "rejected 20 of Ann's exports"),
        (write_limits(5, 0), "rejected 24 of Cy's emails"),
        (write_limits(5, 299), "300 of 300 allowed jobs"),
        (write_limits(5, 300), "300 of 300 allowed jobs"),
        (write_limits(5, 1000, "max_queued=5000"), "300 of 300 allowed jobs"),
        (write_limits(5, None, "max_queued=100"), "of Cy's emails, and it must accept them all"),
        (write_limits(5, None, "max_queued_per_band={'H': 100}"), "band H"),
    ],
)
def test_wrong_limits_show_who_suffers(code, words):
    assert_loses("neighbors", code, words)


@pytest.mark.parametrize(
    "value", ["2.5", "-1", "10**5000", "None", "'3'", "True", "[1]", "float('nan')", "float('inf')", "..."]
)
def test_a_value_that_is_no_count_gets_one_sentence(value):
    for name in ("workers", "databases", "replicas"):
        assert re.fullmatch(f"✗ {name} is .*whole number.*", verdict("shop", write_shop(**{name: value})))
    assert re.fullmatch(
        r"✗ route\(0, \d+\) returned .* from 0 to 13\.", verdict("platform", write_platform(value))
    )
    assert verdict("neighbors", write_limits(running=value)).startswith(("✗", "Round 1"))


@pytest.mark.parametrize(
    ("puzzle", "code", "words"),
    [
        ("shop", write_shop(workers=0), "workers is 0"),
        ("shop", write_shop(databases=0), "databases is 0"),
        ("shop", "def design():\n    return Design(workers=15, databases=1)", "'replicas'"),
        ("shop", "def design():\n    return 15, 1, 1", "must return Design"),
        ("shop", write_shop(more="route=0"), "route must be a function"),
        ("shop", write_shop(more="route=lambda key: 0"), "route must take two arguments"),
        ("platform", write_platform(api="'no'"), "api must be True or False"),
        ("platform", write_platform("databases"), "returned 14"),
        ("platform", write_platform("key % 0"), "ZeroDivisionError"),
        ("platform", write_platform("next(n for n in turns if n < 0)"), "endless loop"),
        ("neighbors", "def limits():\n    return 5", "must return Limits"),
    ],
)
def test_a_slip_gets_one_sentence(puzzle, code, words):
    (line,) = verdict(puzzle, code).splitlines()
    assert words in line


@pytest.mark.parametrize("route", ["random.randrange(14)", "remembered.setdefault(key, len(remembered) % 14)"])
def test_the_same_code_gets_the_same_verdict(route):
    session = session_after("platform", write_platform(route))
    session.run("again", 'lesson.puzzle("platform", design)')
    assert session.text("again") == session.text("puzzle")


@pytest.mark.parametrize("number", ["hash(str(key))", "hash((str(shop), key))", "hash(str(key).encode())"])
def test_pythons_hash_of_a_string_does_not_survive_a_restart(number):
    assert_loses("platform", write_platform(f"{number} % databases", databases=16), "would run twice")


def test_a_cached_random_route_does_not_survive_a_restart():
    above = "import functools, random\npick = functools.cache(lambda key: random.randrange(16))"
    assert_loses("platform", f"{above}\n{write_platform('pick(key)', databases=16)}", "would run twice")


def test_a_repeated_submit_that_strays_is_drawn():
    code = load_sample_solutions("platform")["A random database for each submit"]
    text = verdict("platform", code)
    assert re.search(r"key (\d+)\.\nDatabase \d+: stores the job\.\nSame submit: shop \d+, key \1\.", text)
    assert "hasn't seen the key" in text


def test_only_the_part_that_fails_is_red_and_the_prices_are_beside_it():
    (shown, _printed) = session_after("shop", PLACES["shop"][1].rpartition("\n")[0]).shown["puzzle"]
    assert re.findall(r'class="ar-overloaded"[^>]*>(?:</rect>)?<text[^>]*>([^<]+)', shown.html) == ["1 worker"]
    assert "replica ($300): $310 of $800" in shown.text


def test_jupyter_does_not_offer_to_skip_the_rehearsal_and_a_puzzle_does_not_restart_it():
    cells = describe_code_cells(FILES[NAME])
    assert [name for name, cell in cells.items() if cell["isOptional"]] == ["follow", "follow-check"]
    assert cells["interview"]["buildsOn"] == "imports"


def test_the_page_folds_only_the_follow_up_questions(monkeypatch):
    monkeypatch.setattr("webui.app.read_cached_outputs", lambda _: {})
    page = create_app().test_client().get(f"/lessons/{NAME}").text
    assert re.findall(r"<b>Optional:</b> ([^<]+)", page) == ["follow-up questions"]
    assert 'id="at-rehearsal"' in page.partition("<b>Optional:</b>")[0]
