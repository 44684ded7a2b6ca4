"""Reads who is in the class from a roster or a gradebook, and matches the download's learners with them."""

import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path

from exercises.grader import ExerciseError
from exercises.grader.classroom.file_names import spaced
from exercises.grader.classroom.submissions import MOST_LEARNERS, Learner, Sorted
from exercises.grader.classroom.tables import Table, readings

_OF = "(?:student|learner|participant|user|preferred|legal)?s?"
# Headings as `letters` writes them: without case, accents and gaps.
HEADINGS = {
    "first": rf"{_OF}(?:first|given|fore)names?|first|vorname|prenom|voornaam",
    "last": rf"{_OF}(?:last|family|sur)names?|last|nachname|familienname|nomdefamille|apellidos?|achternaam",
    "login": r"(?:github)?username|user|login|(?:sis)?loginid|netid|anmeldename|e?mail\w*|\w+email|\w*courriel",
    "name": rf"{_OF}(?:full|display|sortable)?names?|students?|learners?|participants?|nom|nomcomplet|nombre"
    r"|nombrecompleto|naam|vollstandigername",
    "id": rf"{_OF}(?:id|idnumber|number)|studentno|identifier|identifiant|sisuserid|orgdefinedid|sid"
    r"|matrikel\w+",
    "role": r"roles?",
}
MOST_TITLE_ROWS = 30
PARTICIPANT = re.compile(r"(?i)(?:participante?|partecipante|teilnehmer(?:/in|in)?|deelnemer) ?(\d+)")
NO_LEARNER = re.compile(r"(?i)points possible|student, test|test student|(?:grand )?total\b.*|average|\d+ \w+s")
TITLE = re.compile(r"(?i)^#|:|\b(?:roster|list|course|class|export(?:ed)?|report|semester|generated|20\d\d)\b")
SURNAME_OR_TITLE = re.compile(r"(?i)\b(?:list|class|course)\b")
TITLE_WORD = re.compile(
    r"(?i)\b(?:students?|names?|participants?|learners?|spring|summer|fall|autumn|winter|my|of)\b"
)
STAFF = re.compile(r"(?i)teacher|instructor|\bta\b|assistant|designer|observer")
PLAIN_LETTERS = str.maketrans(
    {"ø": "o", "ł": "l", "đ": "d", "ð": "d", "\u0131": "i", "æ": "ae", "œ": "oe", "þ": "th"}
)
UMLAUTS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})  # codespell:ignore ue


@dataclass(frozen=True, slots=True)
class Entry:
    """One person on a roster.

    Args:
        row: The place of their row in the table.
        name: As written.
        ids: Student numbers and the like; in Canvas's and Moodle's files the system's own id comes first.
        logins: Usernames and email addresses.
        is_late: Whether Moodle's status says so.
    """

    row: int
    name: str
    ids: tuple[str, ...] = ()
    logins: tuple[str, ...] = ()
    is_late: bool = False

    @property
    def id(self) -> str:
        """The id to show."""
        return next(iter((*self.ids, *self.logins)), "")


@dataclass(frozen=True, slots=True)
class Roster:
    """A table of people, from its headings on. `system` is set where its ids are those of that system's zip.

    `titles` has the lines that were skipped in a list without headings, where a title can look like a name.
    """

    path: Path
    table: Table
    entries: tuple[Entry, ...]
    system: str = ""
    titles: tuple[str, ...] = ()


def read_roster(path: Path) -> Roster:
    """Read a course system's export, a spreadsheet, or a list with a name on each line.

    Raises:
        ExerciseError: It's no table, names nobody, or names too many.
    """
    tables = readings(path)
    headed = [
        (len(_columns(row)), -place, table)
        for table in tables
        for place, row in enumerate(table.rows[:MOST_TITLE_ROWS])
    ]
    known, place, table = max(headed, key=lambda one: one[:2], default=(0, 0, Table([])))
    if known:
        roster = _with_headings(path, replace(table, rows=table.rows[-place:]))
    else:
        table = max(tables, key=lambda one: sum(len(row) > 1 for row in one.rows), default=table)
        titles = tuple(", ".join(filter(None, map(spaced, row))) for row in table.rows if _is_title(row))
        roster = Roster(path, table, tuple(_without_headings(table)), titles=titles)
    if not roster.entries:
        raise ExerciseError(f"{path} names nobody. It needs a name on each line, or a column headed Name.")
    if len(roster.entries) > MOST_LEARNERS:
        raise ExerciseError(f"{path} names {len(roster.entries):,} people, and the limit is {MOST_LEARNERS:,}.")
    return roster


def _columns(row: Sequence[str]) -> dict[int, str]:
    """Return the kind of each column whose heading is known."""
    found: dict[int, str] = {}
    for place, cell in enumerate(row):
        heading = letters(re.sub(r"\(.*\)", "", cell))
        if kind := next((kind for kind, pattern in HEADINGS.items() if re.fullmatch(pattern, heading)), None):
            # An address like ada@mail.example is no heading, and neither is the username email7.
            found |= {} if "@" in cell or any(map(str.isdigit, heading)) else {place: kind}
    return found if {*found.values()} - {"role"} else {}


def _with_headings(path: Path, table: Table) -> Roster:
    headings, columns = table.rows[0], _columns(table.rows[0])
    is_canvas = {"id", "section"} <= {*map(letters, headings)} and "sisloginid" in map(letters, headings)
    system = "Canvas" if is_canvas or [*map(letters, headings[:2])] == ["student", "id"] else ""
    columns = dict(
        sorted(columns.items(), key=lambda one: letters(headings[one[0]]) != "id")
    )  # Canvas's own first
    entries: dict[object, Entry] = {}
    for place, whole in enumerate(table.rows[1:], 1):
        row = [_cleaned(cell) for cell in ([", ".join(whole)] if len(headings) == 1 else whole)]
        cells: dict[str, list[str]] = {kind: [] for kind in HEADINGS}
        for column, kind in columns.items():
            cells[kind] += filter(None, row[column : column + 1])
        # "Name" beside "First name" is the surname; beside both it's the whole name again.
        parts = [*(cells["first"] or cells["name"])[:1], *(cells["last"] or cells["name"])[:1]]
        name = " ".join(parts) if cells["first"] or cells["last"] else "".join(parts[:1])
        ids, logins = cells["id"], cells["login"]
        if participant := next(filter(None, map(PARTICIPANT.fullmatch, ids)), None):
            system, ids = "Moodle", [participant[1], *(one for one in ids if one != participant[0])]
            name = name or participant[0]
        shown = name or next(iter((*logins, *ids)), "")
        if whole == headings or NO_LEARNER.fullmatch(shown) or any(map(STAFF.search, cells["role"])):
            continue
        is_footnote = len(columns) > 1 and not ids and not logins and _is_title([name])
        if letters(shown) and not is_footnote:
            is_late = system == "Moodle" and any(re.search(r" - .*\d.* late\b", cell) for cell in row)
            entry = Entry(place, shown, tuple(ids), tuple(logins), is_late)
            entries.setdefault((name, entry.id or place), entry)  # somebody in two sections has two rows
    return Roster(path, table, tuple(entries.values()), system)


def _without_headings(table: Table) -> Iterator[Entry]:
    for place, row in enumerate(table.rows):
        cells = [cell for cell in map(_cleaned, row) if cell]
        line = re.sub(r"^(?:\d{1,3}[.)]|[-*\u2022]) ", "", "\t".join(cells))  # a numbered list
        if not line or _is_title(row):
            continue
        logins = re.findall(r"[\w.+-]+@[\w.-]+", line)
        cells = [cell.strip(" <>()") for cell in re.sub(r"[\w.+-]+@[\w.-]+", "", line).split("\t")]
        ids = [cell for cell in cells if re.fullmatch(r"\S*\d\S*", cell)]
        words = [cell for cell in cells if cell and cell not in ids]
        # Two cells are the two halves of a name, unless the first is a whole one and more columns follow.
        name = ", ".join(words[: 1 if words and " " in words[0] and len(cells) > 2 else 2])  # noqa: PLR2004
        if not NO_LEARNER.fullmatch(name) and any(map(str.isalnum, line)):
            yield Entry(place, name or (*logins, *ids, line)[0], tuple(ids), tuple(logins))


def _is_title(row: Sequence[str]) -> bool:
    """Whether a row is a title or a footnote, and no person.

    >>> [_is_title([one]) for one in ("Class List", "Student list", "CS 340 class", "Franz List")]
    [True, True, True, False]
    """
    cells = [cell for cell in map(_cleaned, row) if cell]
    if not cells:
        return False
    first = re.sub(r"\b20\d\d\b", "", row[0]) if len(cells) > 1 else row[0]
    if not TITLE.search(first):
        return False
    name = re.sub(r"^\d{1,3}[.)] |\S+@\S+", "", first if " " in first.strip() else " ".join(cells[:2]))
    rest = SURNAME_OR_TITLE.sub("", name, count=1)
    is_name = any(map(str.isalpha, rest)) and len(_words(rest)) <= 2  # noqa: PLR2004  first and middle name
    return not is_name or bool(TITLE.search(rest) or TITLE_WORD.search(rest) or re.search(r"\d", rest))


def _cleaned(cell: str) -> str:
    """Take off what guards a cell in a spreadsheet: Brightspace's #, Excel's ="..." and its .0 on a number."""
    text = spaced(unicodedata.normalize("NFC", cell))
    return re.sub(r"""^[#']|^="|(?<=\d)"$|(?<=\d)[.,]0+$|^-$""", "", text)


def letters(text: str) -> str:
    """Return only the letters and digits of a text, without case and accents.

    >>> letters("Łukasz O'Marrón")
    'lukaszomarron'
    """
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKD", text.casefold().translate(PLAIN_LETTERS))))


def _words(name: str) -> list[str]:
    """Split a name, with the given names first."""
    last, _, first = name.casefold().partition(",")
    return [word for word in re.split(r"[\s_.,]+", f"{first} {last}") if any(map(str.isalnum, word))]


def _orders(words: Sequence[str]) -> set[str]:
    """Return a name in one word, starting at each of its words: Canvas writes Ada Quill as quillada."""
    return {"".join(filter(str.isalnum, "".join((*words[n:], *words[:n])))) for n in range(len(words))}


def _as_written(name: str) -> set[str]:
    return _orders(_words(name))


def _without_accents(name: str) -> set[str]:
    # Canvas has also dropped accented letters whole.
    spellings = (name, name.casefold().translate(UMLAUTS), name.encode("ascii", "ignore").decode())
    return {letters(one) for spelling in spellings for one in _as_written(spelling)} - {""}


def _shortened(name: str) -> set[str]:
    """Return the name without its middle names, or with their initials, or without a second surname."""
    words = _words(name)
    if len(words) < 3:  # noqa: PLR2004  first, middle, last
        return set()
    first, *middle, last = words
    short = ([first, last], [first, *(one[0] for one in middle), last], [first, *words[2:]], words[:-1])
    return {letters(one) for words in short for one in _orders(words)}


def _single_words(name: str) -> set[str]:
    return {letters(word) for word in _words(name) if len(word) > 1}


def _id_key(id: str) -> str:
    return id.casefold().lstrip("0") or id


def _logins(entry: Entry) -> set[str]:
    return {letters(one) for login in entry.logins for one in (login, login.partition("@")[0])}


Rule = tuple[str, Callable[[Learner], Iterable[str]], Callable[[Entry], Iterable[str]]]


def _rules(*, has_same_ids: bool) -> list[Rule]:
    """Return the ways to match, the surest first: each gives the keys of a learner and those of an entry."""

    def id_with_name(name: str, ids: Iterable[str]) -> set[str]:
        # Another system's number can be the same by chance, so the name has to fit too.
        return {f"{_id_key(id)} {one}" for id in ids for one in _without_accents(name) | _shortened(name)}

    def login(one: Learner) -> set[str]:
        return {letters(text) for text in (one.email, one.id or one.name) if text and not text.isdecimal()}

    def exact_login(one: Learner) -> set[str]:
        return {text.casefold() for text in (one.email, one.id or one.name) if text and not text.isdecimal()}

    def exact_logins(entry: Entry) -> set[str]:
        return {one.casefold() for login in entry.logins for one in (login, login.partition("@")[0])}

    def id_in_name(one: Learner) -> set[str]:
        """Read `4712_Lark_Bo`."""
        ids = re.findall(r"[^\W_]*\d[^\W_]*", one.name)
        return {key for id in ids for key in id_with_name(one.name.replace(id, " "), [id])}

    own_ids: Rule = (
        "id",
        lambda one: [_id_key(one.id)] if one.id else [],
        lambda one: map(_id_key, one.ids[:1]),
    )
    return [
        *([own_ids] if has_same_ids else []),
        (
            "id and name",
            lambda one: id_with_name(one.name, [one.id]) if one.id else id_in_name(one),
            lambda one: id_with_name(one.name, one.ids),
        ),
        ("login", lambda one: exact_login(one) if one.id else [], exact_logins),
        ("login", lambda one: login(one) if one.id else [], _logins),
        ("name", lambda one: [" ".join(_words(one.name))], lambda one: [" ".join(_words(one.name))]),
        ("name", lambda one: _as_written(one.name), lambda one: _as_written(one.name)),
        ("login", exact_login, exact_logins),
        ("login", login, _logins),
        ("id", lambda one: [_id_key(one.name)], lambda one: map(_id_key, one.ids)),
        (
            "name, without accents",
            lambda one: _without_accents(one.name),
            lambda one: _without_accents(one.name),
        ),
        (
            "name, without middle names",
            lambda one: _without_accents(one.name),
            lambda one: _shortened(one.name),
        ),
        (
            "name, without middle names",
            lambda one: _shortened(one.name),
            lambda one: _without_accents(one.name),
        ),
        ("part of the name", lambda one: [letters(one.name)], lambda one: _single_words(one.name)),
    ]


def enrolled_in(rosters: Sequence[Roster]) -> Callable[[str], bool]:
    """Return a function that tells whether the name of a file or folder fits anybody on the rosters."""
    entries = [entry for roster in rosters for entry in roster.entries]
    rules = _rules(has_same_ids=False) if entries else []

    @cache
    def keys(of_entry: Callable[[Entry], Iterable[str]]) -> set[str]:
        return {key for entry in entries for key in of_entry(entry)}

    return lambda name: any(
        not keys(of_entry).isdisjoint(of_learner(Learner(name))) for _, of_learner, of_entry in rules
    )


@dataclass(slots=True)
class Matches:
    """Who is who on a roster, by the learners' labels, and by which rule."""

    entries: dict[str, Entry] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    unclear: dict[str, list[Entry]] = field(default_factory=dict)  # who could be any of these, or not alone
    unknown: list[str] = field(default_factory=list)  # handed in, and not on the roster
    missing: list[Entry] = field(default_factory=list)  # on the roster, and handed in nothing


def match(found: Sorted, roster: Roster) -> Matches:
    """Match learners with a roster's entries, each only where both sides leave no choice."""
    matches, has_same_ids = Matches(), roster.system == found.layout
    waiting = {label: one for label, one in found.learners.items() if not one.is_missing}
    taken: set[Entry] = set()
    for rule, of_learner, of_entry in _rules(has_same_ids=has_same_ids):
        if not waiting:
            break
        index: dict[str, set[Entry]] = {}
        for entry in roster.entries:
            for key in of_entry(entry):
                index.setdefault(key, set()).add(entry)
        claims: dict[frozenset[Entry], list[str]] = {}
        for label, learner in waiting.items():
            fitting = frozenset(entry for key in of_learner(learner) for entry in index.get(key, ()))
            # Under the same system another id is another person, whatever the name.
            if has_same_ids and learner.id and rule != "id":
                fitting = frozenset(entry for entry in fitting if not entry.ids)
            if fitting:
                claims.setdefault(
                    fitting - taken if rule == "name" and fitting - taken else fitting, []
                ).append(label)
        claimed = Counter(entry for fitting in claims for entry in fitting)
        for fitting, labels in claims.items():
            entries = sorted(fitting, key=lambda entry: entry.row)
            # A list that has Wei Lark twice, and nothing else about them, fits two Wei Larks in any order.
            are_alike = len({(entry.name, entry.id) for entry in entries}) == 1 and len(labels) == len(entries)
            if are_alike and not fitting & taken and all(claimed[entry] == 1 for entry in entries):
                matches.entries |= dict(zip(labels, entries, strict=True))
                matches.rules |= dict.fromkeys(labels, rule)
                taken |= fitting
            else:
                matches.unclear |= dict.fromkeys(labels, entries)
            for label in labels:
                del waiting[label]
    matches.unknown = list(waiting)
    _doubt_logins(found, matches, [entry for entry in roster.entries if entry not in taken])
    undecided = Counter(tuple(entries) for entries in matches.unclear.values())
    maybe = {entry for entries, learners in undecided.items() for entry in _maybe_there(entries, learners)}
    matches.missing = [entry for entry in roster.entries if entry not in taken and entry not in maybe]
    return matches


def _doubt_logins(found: Sorted, matches: Matches, unmatched: Iterable[Entry]) -> None:
    """Take back the match of a folder like `ada` with one person's login while another Ada has no work."""
    by_word: dict[str, list[Entry]] = {}
    for entry in unmatched:
        for word in _single_words(entry.name):
            by_word.setdefault(word, []).append(entry)
    for label, rule in list(matches.rules.items()):
        learner = found.learners[label]
        if rule == "login" and not learner.id and (others := by_word.get(letters(learner.name))):
            matches.unclear[label] = [matches.entries.pop(label), *others]
            del matches.rules[label]


def _maybe_there(entries: Sequence[Entry], learners: int) -> Sequence[Entry]:
    """Return the entries that can't be called missing. Of several that are alike, any stands for the others."""
    return entries[:learners] if len({(entry.name, entry.id) for entry in entries}) == 1 else entries


def enrol(found: Sorted, matches: Matches) -> None:
    """Add what a roster knows to the learners, and a row for each who handed in nothing."""
    late: dict[str, list[str]] = {}
    for one in found.submissions:
        late.setdefault(one.learner, []).append(one.exercise[:4])
    for label, entry in matches.entries.items():
        learner = found.learners[label]
        learner.id = learner.id or entry.id
        if entry.is_late and not learner.late:
            learner.late = late.get(label, [])
    for entry in matches.missing:
        found.add(Learner(entry.name, entry.id, is_missing=True))


def flag_unmatched(found: Sorted, roster: Roster, matches: Matches, *, needs_all: bool) -> None:
    """Flag who can't be placed. Unless `needs_all`, a stranger matters only while somebody is missing."""
    for label, entries in matches.unclear.items():
        names = " or ".join(f"{one.name} ({one.id})" if one.id else one.name for one in entries[:5])
        rival = "" if len(entries) > 1 else ", and so does another learner"
        found.learners[label].flags.append(f"In {roster.path.name} this learner fits {names}{rival}.")
    for label in matches.unknown if needs_all or matches.missing else ():
        found.learners[label].flags.append(f"Not found in {roster.path.name}.")
