"""In the claims puzzle, right SQL wins, wrong SQL hears why it lost, and a recording replaces a server."""

import lesson
import pytest
from lesson.props.skip_locked.server import PostgresSessions
from lesson.puzzles.judging import load_sample_solutions

from tests.databases import need_postgres
from tests.notebooks.puzzling import PLACES, SOLVED, edited, verdict

FIND_SERVER = "lesson.props.skip_locked.sessions._find_server_url"

LOCK = " FOR UPDATE SKIP LOCKED"
COUNT = "generation = generation + 1"
LEASE = "clock_timestamp() + interval '30 s'"
RETURNING = "RETURNING number, generation"
FENCE = "generation = :generation"
IN_TIME = "lease_until > clock_timestamp()"
NEXT_JOB = "SELECT number FROM jobs WHERE status = 'PENDING'"
TAKE = (
    "UPDATE jobs SET status = 'RUNNING', worker = :worker, "
    f"generation = jobs.generation + 1, lease_until = {LEASE}"
)
SUCCEED = "UPDATE jobs SET status = 'SUCCEEDED'"


def changed(old, new):
    return edited("claims", old, new)


def with_statement(name, sql):
    """Return the solution, with another value for one of its two variables."""
    *_, solution = PLACES["claims"]
    return f"{solution}\n{name} = {sql!r}"


@pytest.fixture
def live(monkeypatch):
    url = need_postgres()
    monkeypatch.setattr(FIND_SERVER, lambda: url)
    return url


@pytest.fixture
def recorded(monkeypatch):
    monkeypatch.setattr(FIND_SERVER, lambda: "")


@pytest.fixture
def bystander(live):
    """Sessions in a schema of their own, on the puzzle's server."""
    server = PostgresSessions(live, "bystander")
    server.reset(["CREATE TABLE jobs AS SELECT 1 AS number, 'PENDING' AS status"])
    yield server
    server.end_all_sessions()


RESPELLED = {
    "a star": changed(RETURNING, "RETURNING *"),
    "swapped columns": changed(RETURNING, "returning generation,number;"),
    "now()": changed("clock_timestamp()", "NOW ()"),
    "current_timestamp": changed("clock_timestamp()", "CURRENT_TIMESTAMP"),
    "statement_timestamp()": changed("clock_timestamp()", "statement_timestamp()"),
    "a cast": changed("interval '30 s'", "'30 seconds'::interval"),
    "comments": changed(LOCK, " for  update /* it's; 100% */\n\tskip locked -- don't wait; :ever"),
    "the lock before the limit": changed(f"LIMIT 1{LOCK}", f"{LOCK} LIMIT 1"),
    "one plus": changed(COUNT, "generation=1+generation"),
    "another order": with_statement(
        "complete", f"{SUCCEED} where now()<=lease_until and :Generation=generation and number=:number ; "
    ),
    "the worker too": changed(FENCE, f"worker = :worker AND {FENCE}"),
}
RIGHT = {
    **RESPELLED,
    "more columns": changed(RETURNING, "RETURNING worker, generation, lease_until, number"),
    "a weaker lock": changed("FOR UPDATE", "FOR NO KEY UPDATE"),
    "a join": with_statement(
        "claim",
        f"WITH next AS (SELECT * FROM jobs WHERE status = 'PENDING' ORDER BY number LIMIT 1{LOCK}) "
        f"{TAKE} FROM next WHERE jobs.number = next.number RETURNING *",
    ),
    "a transaction id as the token": changed(COUNT, "generation = txid_current() % 1000000"),
    "a percent sign in a string": changed("status = 'PENDING'", "status LIKE 'PEND%' AND ';:x' <> ''"),
    "cast placeholders": changed(FENCE, "generation::text = :generation::text"),
    "a claim that takes over": changed(
        "status = 'PENDING'", "status = 'PENDING' OR status = 'RUNNING' AND lease_until <= now()"
    ),
    "a report that tidies up": changed("'SUCCEEDED'", "'SUCCEEDED', worker = NULL, lease_until = NULL"),
    "a report that locks first": with_statement(
        "complete",
        "WITH mine AS MATERIALIZED (SELECT * FROM jobs WHERE number = :number FOR UPDATE) "
        f"{SUCCEED} FROM mine WHERE jobs.number = mine.number AND mine.{FENCE} AND mine.{IN_TIME} RETURNING *",
    ),
}
WRONG = {
    "no lock": (changed(LOCK, ""), 1, "A and B both got job 1"),
    "a second look": (changed(f"{LOCK}\n)", ") AND status = 'PENDING'"), 1, "B got no job, although job 2"),
    "nowait": (changed("SKIP LOCKED", "NOWAIT"), 1, "could not obtain lock"),
    "key share": (changed("FOR UPDATE", "FOR KEY SHARE"), 1, "A and B both got job 1"),
    "no status": (changed("status = 'RUNNING', ", ""), 1, "both got job"),
    "only a lock": (
        with_statement("claim", f"SELECT * FROM jobs ORDER BY number LIMIT 1{LOCK}"),
        1,
        "A and C both",
    ),
    "a lock on every row": (
        with_statement(
            "claim", f"{TAKE} WHERE number = (SELECT min(number) FROM ({NEXT_JOB}{LOCK}) free) {RETURNING}"
        ),
        1,
        "B got no job",
    ),
    "every job": (with_statement("claim", f"{TAKE} {RETURNING}"), 1, "returned 3 rows"),
    "the last job": (changed("ORDER BY number", "ORDER BY number DESC"), 1, "the first free job was job 1"),
    "a quoted placeholder": (changed(":worker", "':worker'"), 1, "must be RUNNING, worker A"),
    "no lease": (changed(LEASE, "NULL"), 1, "left lease_until empty"),
    "an endless lease": (changed(LEASE, "'infinity'"), 1, "longer than 30 s"),
    "30 minutes": (changed("30 s", "30 min"), 1, "longer than 30 s"),
    "15 seconds": (changed("30 s", "15 s"), 1, "much shorter than 30 s"),
    "a lease in the past": (changed("+ interval", "- interval"), 1, "has already expired"),
    "nothing returned": (changed(RETURNING, ""), 1, "but it returned nothing"),
    "no generation returned": (changed(RETURNING, "RETURNING number"), 1, "but it returned number."),
    "an empty generation": (changed(COUNT, "generation = NULL"), 1, "must both be integers"),
    "a misspelled column": (changed("SET status = 'RUN", "SET state = 'RUN"), 1, 'column "state"'),
    "a driver's placeholder": (changed(":worker", "%s"), 1, 'syntax error at or near "%"'),
    "waiting": (changed(" SKIP LOCKED", ""), 2, "A convoy: B and C had to wait for A"),
    "share": (changed("FOR UPDATE", "FOR SHARE"), 2, "Many sessions can lock one row FOR SHARE"),
    "a look at xmax": (
        changed(f"\n    ORDER BY number LIMIT 1{LOCK}", " AND xmax = 0 ORDER BY number LIMIT 1"),
        2,
        "B got job 1",
    ),
    "no order": (changed("ORDER BY number", ""), 3, "B got job 2, but the first free job was job 1"),
    "finished jobs too": (changed("status = 'PENDING'", "status <> 'RUNNING'"), 3, "had already SUCCEEDED"),
    "any old lease": (changed("'PENDING'", "'PENDING' OR lease_until < now()"), 3, "had already SUCCEEDED"),
    "no fence": (changed(f" AND {FENCE}", ""), 3, "which B is running"),
    "a constant token": (changed(COUNT, "generation = 1"), 3, "Both claims returned generation 1"),
    "an older token too": (changed(FENCE, "generation >= :generation"), 3, "which B is running"),
    "no report counts": (changed(IN_TIME, "false"), 3, "B's lease was valid"),
    "a misspelled report": (changed(FENCE, "generations = :generation"), 3, "Perhaps you meant"),
    "the worker's name": (changed(FENCE, "worker = :worker"), 4, "Both threads send 'A'"),
    "no number": (changed("number = :number", "worker = :worker"), 4, "but job 2 changed"),
    "no lease check": (
        changed(f" AND {IN_TIME}", ""),
        5,
        "A's lease had expired, but its report changed job 1",
    ),
    "a grace period": (changed(IN_TIME, f"{IN_TIME} - interval '5 s'"), 5, "A's lease had expired"),
    "Python's clock": (
        "import datetime\n"
        + changed(IN_TIME, "lease_until > 'NOW'")
        + '.replace("NOW", str(datetime.datetime.now(datetime.UTC)))',
        5,
        "A's lease had expired",
    ),
    "a report that skips": (
        changed("number = :number", f"number = (SELECT number FROM jobs WHERE number = :number{LOCK})"),
        5,
        "a report has to wait",
    ),
    "a lease by the worker's clock": (changed(LEASE, ":now + interval '30 s'"), 6, "has already expired. :now"),
    "a report by the worker's clock": (changed(IN_TIME, "lease_until > :now"), 6, ":now comes from A's clock"),
    "both clocks": (changed(IN_TIME, f"{IN_TIME} AND lease_until > :now"), 6, "B's lease was valid"),
    "a takeover by the worker's clock": (
        changed("status = 'PENDING'", "status = 'PENDING' OR status = 'RUNNING' AND lease_until <= :now"),
        6,
        "A and B both got job 1",
    ),
}


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.usefixtures("live")
@pytest.mark.parametrize("name", RIGHT)
def test_right_sql_wins(name):
    text = verdict("claims", RIGHT[name])
    assert SOLVED in text
    assert "recorded" not in text


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.usefixtures("live")
@pytest.mark.parametrize("name", WRONG)
def test_wrong_sql_loses_in_its_round_and_hears_what_happened(name):
    code, place, words = WRONG[name]
    title, _, fault = verdict("claims", code).partition("\n✗ ")
    assert title.splitlines()[-1].startswith(f"Round {place} of 6")
    assert words in fault.splitlines()[0]


@pytest.mark.usefixtures("recorded")
@pytest.mark.parametrize(
    ("name", "sql", "words"),
    [
        ("claim", "", "claim is empty"),
        ("complete", " -- later\n;", "complete is empty"),
        ("claim", "UPDATE jobs SET lease_until = '2030-01-01 12:00:30'", "has a fixed date"),
        ("claim", None, "must be a string of SQL"),
        ("claim", f"BEGIN; {TAKE}; COMMIT", "must be one statement"),
        ("complete", "DROP TABLE jobs", "starts with “DROP”"),
        ("complete", "UPDATES jobs SET status = 'SUCCEEDED'", "starts with “UPDATES”"),
        ("complete", "UPDATE jobs SET status = 'SUCCEEDED", "never closed"),
        (
            "complete",
            f"{SUCCEED} WHERE number = :id",
            "can't use :id. Its placeholders are :worker, :now, :number",
        ),
        ("claim", f"{TAKE} WHERE number = :number", "claim can't use :number"),
    ],
)
def test_sql_of_the_wrong_form_gets_one_line_even_without_a_server(name, sql, words):
    (line,) = verdict("claims", with_statement(name, sql)).splitlines()
    assert words in line


@pytest.mark.usefixtures("recorded")
@pytest.mark.parametrize("name", RESPELLED)
def test_the_recording_knows_other_spellings_and_marks_each_round(name):
    text = verdict("claims", RESPELLED[name])
    assert SOLVED in text
    assert text.count("(recorded)") == 6


@pytest.mark.usefixtures("recorded")
@pytest.mark.parametrize(
    ("code", "place"),
    [
        (changed("'PENDING'", "'pending'"), 1),
        (changed("worker = :worker", ":worker = worker"), 1),
        (changed("30 s", "30 min"), 1),
        (changed(f"AND {FENCE}", f"OR {FENCE}"), 3),
        (changed(IN_TIME, "lease_until < clock_timestamp()"), 3),
    ],
    ids=["a string's case", "a swapped assignment", "another lease", "or", "a reversed comparison"],
)
def test_sql_that_is_not_recorded_is_neither_right_nor_wrong(code, place):
    *passed, _title, reason, advice = verdict("claims", code).splitlines()
    assert len(passed) == place - 1
    assert reason.startswith("Undecided: There's no PostgreSQL server here")
    assert advice.startswith(("To use a real server", "The reason"))


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.parametrize("label", load_sample_solutions("claims"))
@pytest.mark.usefixtures("live")
def test_each_prepared_idea_is_replayed_as_a_server_judges_it(label, monkeypatch):
    code = load_sample_solutions("claims")[label]
    on_a_server = verdict("claims", code)
    monkeypatch.setattr(FIND_SERVER, lambda: "")
    assert verdict("claims", code).replace(" (recorded)", "") == on_a_server


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.parametrize("spelling", ["{}.jobs", '"{}" . "jobs"'])
def test_a_table_in_another_schema_is_left_alone(bystander, spelling):
    ((schema,),) = bystander.query("SELECT current_schema()")
    code = with_statement("complete", f"UPDATE {spelling.format(schema)} SET status = 'SUCCEEDED'")
    assert "isn't the puzzle's table" in verdict("claims", code)
    assert bystander.query("SELECT status FROM jobs") == [("PENDING",)]


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.parametrize("name", ["no lock", "nowait", "waiting", "a report that skips", "both clocks"])
@pytest.mark.usefixtures("live")
def test_a_try_leaves_no_connection_open(name, monkeypatch):
    psycopg = pytest.importorskip("psycopg")
    connections = []
    connect = psycopg.connect

    def connect_and_remember(*args, **options):
        connections.append(connect(*args, **options))
        return connections[-1]

    monkeypatch.setattr(psycopg, "connect", connect_and_remember)
    verdict("claims", WRONG[name][0])
    assert connections
    assert all(connection.closed for connection in connections)


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_a_statement_that_never_ends_is_stopped(monkeypatch):
    monkeypatch.setattr("lesson.props.skip_locked.server._TIMEOUT_SECONDS", 1)
    endless = "WITH RECURSIVE loop AS (SELECT 1 UNION ALL SELECT * FROM loop) SELECT count(*) FROM loop"
    assert "statement timeout" in verdict("claims", with_statement("claim", endless))


@pytest.mark.store
@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_the_puzzle_and_an_open_experiment_leave_each_other_alone():
    sessions = lesson.five_jobs()
    sessions.say("A", "BEGIN")
    sessions.say("A", "SELECT number FROM jobs WHERE number = 1 FOR UPDATE")
    assert SOLVED in verdict("claims", RIGHT["a star"])
    assert "row 1  PENDING, locked by A" in sessions.table().text
    sessions.close()


def test_a_server_that_has_gone_gets_one_line(monkeypatch, tmp_path):
    pytest.importorskip("psycopg")
    monkeypatch.setattr(FIND_SERVER, lambda: f"host={tmp_path}")
    (line,) = verdict("claims", RIGHT["a star"]).splitlines()
    assert "The puzzle couldn't use its table" in line
