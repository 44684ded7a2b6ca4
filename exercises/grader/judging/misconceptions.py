"""Loads an exercise's known mistakes from mutants.toml, with their code edits and hints.

An entry of that file builds a mistake into the solution by replacing text, and says what to tell the learner:

    [[mutant]]
    id = "late_by_one"
    old = "now >= job.lease_until"
    new = "now > job.lease_until"
    killed_by = "at_the_instant"
    title = "..."  # and a `sentence`, and three `hints`

Other ways to write the same mistake follow as `[[mutant.form]]`. `jobkit verify --write` runs each form, and
records in verdicts.toml which checks it fails, and how. `diagnosis.py` recognizes the mistake by that record.
"""

import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from exercises.grader import BadExerciseError

FILE = "verdicts.toml"
SHARED = "misconceptions.toml"  # the texts about mistakes that several exercises share
HINTS = 3  # every mistake has exactly this many

Table = Mapping[str, Any]  # as read from a TOML file


@dataclass(frozen=True, slots=True)
class RecordedVerdicts:
    """The behavior of one variant of a mistake, as recorded in verdicts.toml.

    `fails` maps each check that it fails to how that check fails. `report` is the start of the learner's
    report; only a mistake's first variant has one.
    """

    fails: Mapping[str, str]
    report: str = ""


def read_verdicts(folder: Path) -> dict[str, list[RecordedVerdicts]]:
    """Return the recorded failures of each mistake's variants from verdicts.toml, by the mistake's id.

    The result is empty if the file is missing.
    """
    path = folder / FILE
    if not path.is_file():
        return {}
    try:
        return parse_verdicts(path.read_text(encoding="utf-8-sig"))
    except (ValueError, TypeError, AttributeError) as problem:
        is_bad_toml = isinstance(problem, ValueError)
        cause = problem if is_bad_toml else "each entry must be a [[table]] with only `fails` and `report`"
        advice = "Fix the file, or delete it and verify this exercise again with `--write`."
        raise BadExerciseError(f"{folder.name}: {FILE} can't be read: {cause}. {advice}") from problem


def parse_verdicts(text: str) -> dict[str, list[RecordedVerdicts]]:
    """Parse the text of a verdicts.toml into the records of each mistake's variants, by id."""
    table = tomllib.loads(text)
    return {name: [_read_recorded_verdicts(**form) for form in forms] for name, forms in table.items()}


def _read_recorded_verdicts(
    fails: Mapping[str, Sequence[str]] | None = None, report: str = ""
) -> RecordedVerdicts:
    """Build a `RecordedVerdicts` from its TOML table.

    The file groups the checks by failure label, so this function inverts that mapping.
    """
    how_by_check: dict[str, str] = {}
    for how, checks in (fails or {}).items():
        how_by_check |= dict.fromkeys(checks, how)
    return RecordedVerdicts(how_by_check, report)


def apply_replacements(text: str, edits: Sequence[tuple[str, str]], name: str) -> str:
    """Return `text` after applying each (old, new) replacement in `edits`.

    Raises:
        BadExerciseError: An old text is not there exactly once; the message calls the text by `name`.
    """
    for old, new in edits:
        if (count := text.count(old)) != 1:
            raise BadExerciseError(f"its old text occurs {count} times in {name}, but must occur once")
        text = text.replace(old, new)
    return text


@dataclass(frozen=True, slots=True)
class Form:
    """One variant of a known mistake, as the text replacements that build it into the solution.

    `killed_by` is the check whose trace shows the mistake best. `written` holds the checks that it fails.
    """

    edits: tuple[tuple[str, str], ...]
    killed_by: str
    written: RecordedVerdicts = field(default=RecordedVerdicts({}), repr=False)

    @property
    def fails(self) -> Mapping[str, str]:
        """The failure label for each check that this variant fails, by the check's name.

        It is empty until verdicts.toml has a record for this variant.
        """
        return self.written.fails

    def applied_to(self, solution: str) -> str:
        """Return the solution's source with this variant's edits applied.

        Raises:
            BadExerciseError: An old text is not there exactly once.
        """
        return apply_replacements(solution, self.edits, "solution.py")


@dataclass(frozen=True, slots=True)
class Misconception:
    """A known mistake of learners, with its explanation, hints and variants in code (`forms`).

    The first variant is the usual one. It passes the happy path, while the others may fail early. `sentence`
    and `hints` must be true of every variant. If they describe the code itself, an answer must match the
    pattern `code_has`, and not match `code_lacks`. If they explain one wrong value, `got` is that value, as the
    check `killed_by` must report it.
    """

    id: str
    title: str
    sentence: str
    hints: tuple[str, ...]
    forms: tuple[Form, ...]
    scenario: str = ""  # the name of a story on the board that shows the same mistake, if there is one
    code_has: str = ""
    code_lacks: str = ""
    also_in_tasks: tuple[int, ...] = ()  # tasks beside that of `killed_by`, whose code can bring it in too
    got: str = ""

    def matches_code_patterns(self, code: str) -> bool:
        """Return whether the code matches the pattern `code_has` and doesn't match `code_lacks`.

        The code must have no comments or docstrings.
        """
        flags = re.IGNORECASE | re.DOTALL
        if self.code_lacks and re.search(self.code_lacks, code, flags):
            return False
        return re.search(self.code_has, code, flags) is not None

    @property
    def killed_by(self) -> str:
        """The name of the check that best demonstrates this mistake's first variant."""
        return self.forms[0].killed_by

    def applied_to(self, solution: str) -> str:
        """Return the solution's source with this mistake's first variant built in."""
        return self.forms[0].applied_to(solution)


def read_misconception(
    entry: Table, verdicts: Mapping[str, Sequence[RecordedVerdicts]], shared: Mapping[str, Table]
) -> Misconception:
    """Build a `Misconception` from an entry of mutants.toml.

    The entry's own edit is the first variant, and its key `form` lists the others.

    Args:
        entry: The entry. With `words`, the title, sentence and hints that it leaves out are in `shared`.
        verdicts: The recorded failures of each form, by the mistake's id.
        shared: The texts of mistakes that several exercises share, and single `hints` by name.
    """
    texts = {**shared[entry["words"]], **entry} if "words" in entry else entry
    # A hint that is a single identifier is the name of a shared one.
    hints = tuple(shared["hints"][hint] if hint.isidentifier() else hint for hint in texts["hints"])

    recorded = verdicts.get(entry["id"], ())
    forms = []
    for index, table in enumerate([entry, *entry.get("form", [])]):
        edits = tuple(zip(_as_list(table["old"]), _as_list(table["new"]), strict=True))
        written = (
            recorded[index] if index < len(recorded) else RecordedVerdicts({})
        )  # a new form has no record yet
        forms.append(Form(edits, table.get("killed_by", entry["killed_by"]), written))

    return Misconception(
        id=entry["id"],
        title=texts["title"],
        sentence=texts["sentence"],
        hints=hints,
        forms=tuple(forms),
        scenario=entry.get("scenario", ""),
        code_has=texts.get("code_has", ""),
        code_lacks=texts.get("code_lacks", ""),
        also_in_tasks=tuple(entry.get("also_in_tasks", ())),
        got=entry.get("got", ""),
    )


def read_repairable_mistake(name: str, texts: Table) -> Misconception:
    """Build a `Misconception` without variants, for a mistake that `repairs` detects in any exercise."""
    return Misconception(name, texts["title"], texts["sentence"], tuple(texts["hints"]), forms=())


def merge_inherited_mutants(
    base: Sequence[Table], own: Sequence[Table], inherited: Mapping[str, Sequence[str]]
) -> list[Table]:
    """Merge some of a base exercise's mutants.toml entries with this exercise's own.

    Args:
        base: The base exercise's entries.
        own: This exercise's. One with an inherited id replaces just the keys that it has.
        inherited: Checks of this exercise, each with the ids in `base` that it shows best.
    """
    check_by_id: dict[str, str] = {}
    for check, ids in inherited.items():
        check_by_id |= dict.fromkeys(ids, check)

    found: dict[str, Table] = {}
    for entry in base:
        if check := check_by_id.pop(entry["id"], ""):
            # These keys are about the base exercise's own checks and tasks.
            found[entry["id"]] = {**entry, "killed_by": check, "form": [], "also_in_tasks": [], "got": ""}
    if check_by_id:
        raise ValueError(f"[inherited] names unknown mistakes: {', '.join(check_by_id)}")

    for entry in own:
        found[entry["id"]] = {**found.get(entry["id"], {}), **entry}
    return list(found.values())


def _as_list(value: str | list[str]) -> list[str]:
    return [value] if isinstance(value, str) else value


def describe_invalid_mistakes(known: Sequence[Misconception], checks: Sequence[str]) -> Iterator[str]:
    """Yield a message for each known mistake with an unknown check, a wrong number of hints or a reused id."""
    for mistake in known:
        for form in mistake.forms:
            if form.killed_by not in checks:
                yield f"{mistake.id}: killed_by names {form.killed_by!r}, which isn't a check"
    for mistake in known:
        if len(mistake.hints) != HINTS:
            yield f"{mistake.id}: needs {HINTS} hints, but has {len(mistake.hints)}"
    ids = [mistake.id for mistake in known]
    for name in sorted(set(ids)):
        if ids.count(name) > 1:
            yield f"{name}: two misconceptions have this id"
