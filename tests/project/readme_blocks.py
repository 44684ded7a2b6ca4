"""The parts of the manual that are made from the project itself: `make docs` writes them."""

import re
import textwrap
from itertools import chain
from pathlib import Path

from exercises.course import (
    IDEAS,
    PATHS,
    PAY_ONCE_FOLLOWS,
    find_topic_for_exercise,
    get_part_title,
    glossary,
    task_words,
)
from exercises.course.pace import format_path_duration
from exercises.grader.judging.catalogue import catalogue
from jobqueue import RetryPolicy
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import FINISHED
from jobqueue.retry import RetryRule
from jobqueue.stores.fast_path import leased
from jobqueue.stores.postgres.sql import claim
from jobqueue.transitions import TRANSITIONS
from tests.project import reference
from webui.compare.recorded import recorded_runs, table
from webui.compare.systems import STORIES, SYSTEMS

ROOT = Path(__file__).parents[2]
PAGES = [
    *(ROOT / f"{name}.md" for name in ("README", "CONTRIBUTING", "CHANGELOG")),
    *(ROOT / folder / "README.md" for folder in ("exercises", "notebooks")),
    *sorted(ROOT.glob("docs/*.md")),
    *sorted(set(ROOT.glob("docs/reference/*.md")) - set(reference.GENERATED)),
]
"""The pages that people write; `reference` generates the others."""
_BLOCK = re.compile(r"<!-- (\w+) -->\n.*?<!-- /\1 -->", re.DOTALL)
_SIZE = re.compile(r"^(\|[^|]+\| `[^|]+` \| )about ([\d,]+) \|$", re.MULTILINE)


def blocks() -> dict[str, str]:
    """Return each block's text by its name."""
    return {
        "states": _states(),
        "claim": _claim(),
        "lessons": _course(),
        "notebooks": _notebooks(),
        "exercises": _exercises(),
        "paths": _paths(),
        "stories": _other_queues(),
        "glossary": _glossary(),
    }


def written(text: str, size_tolerance: float = 0) -> str:
    """Return a text with its blocks and sizes made again. A size that is off by at most this share stays."""
    made = blocks()

    def block(found: re.Match[str]) -> str:
        name = found[1]
        return f"<!-- {name} -->\n\n{made[name]}\n<!-- /{name} -->" if name in made else found[0]

    counted: set[Path] = set()
    return _SIZE.sub(lambda row: _size(row, size_tolerance, counted), _BLOCK.sub(block, text))


def _size(row: re.Match[str], tolerance: float, counted: set[Path]) -> str:
    """Return a row of the table of sizes, rounded to two digits. `counted` has the files of earlier rows."""
    paths = [ROOT / name for name in re.findall(r"`(.*?)`", row[1])]
    files = [file for path in paths for file in (path, *path.rglob("*")) if file.suffix in {".py", ".js"}]
    lines = sum(file.read_bytes().count(b"\n") for file in set(files) - counted if "vendor" not in file.parts)
    counted.update(files)
    is_near = abs(int(row[2].replace(",", "")) - lines) <= lines * tolerance
    return row[0] if is_near else f"{row[1]}about {round(lines, 2 - len(str(lines))):,} |"


def _states() -> str:
    """Return the lifecycle as a diagram that Markdown pages draw, one arrow a line."""
    arrows = [f"    {arrow.source or '[*]'} --> {arrow.target}: {verb}" for verb, arrow in TRANSITIONS.items()]
    ends = [f"    {status} --> [*]" for status in sorted(FINISHED)]
    return "\n".join(["```mermaid", "stateDiagram-v2", *arrows, *ends, "```"]) + "\n"


def _claim() -> str:
    """Return PostgreSQL's claim for jobs of any type. Only its line breaks are made here."""
    columns = leased(Lifecycle(RetryRule(RetryPolicy(3, 1000, 60_000))), "A", 30_000).columns
    sql = " ".join(claim(columns, has_types=False).split()).replace(" ,", ",").replace("( ", "(")
    lines, depth = [""], 0
    for part in re.split(
        r"(\b\w+ AS (?:MATERIALIZED )?\(|[()]|\b(?:SELECT|FROM|WHERE|AND|WHEN|ELSE|ORDER BY)\b)", sql
    ):
        if re.fullmatch(r"\w+ AS .*\(", part):
            lines += [part, "    "]
        elif (
            re.fullmatch(r"SELECT|FROM|WHERE|AND|WHEN|ELSE|ORDER BY", part) and depth <= 1 and lines[-1].strip()
        ):
            lines.append("    " * (depth + (part in {"AND", "WHEN", "ELSE"})) + part)
        else:
            lines[-1] += part
        depth += part.endswith("(") - (part == ")")
    wrapped = (textwrap.fill(line, 110, subsequent_indent=" " * 12) for line in lines)
    return "```sql\n" + "\n".join(wrapped) + "\n```\n"


def _course() -> str:
    """Return the course's ideas, each with its lesson and exercises."""
    path = PATHS["all"]
    rows = []
    for idea in chain(*path.parts.values()):
        work = dict.fromkeys(step.exercise for step in path.steps if step.idea == idea and step.exercise)
        lesson = f"[{idea.title}](../../notebooks/{idea.notebook}.ipynb)"
        tasks = idea.tasks or idea.part_two
        names = [f"`{name}`" for name in work]
        then = ", ".join([*names, task_words(tasks)] if tasks else names)
        if PAY_ONCE_FOLLOWS in idea.tasks:
            then += "; Pay once"
        practice = ", ".join(f"`{name}`" for name in path.practice(idea))
        part = get_part_title(idea)
        is_first_of_part = all(row[0] != part for row in rows)
        rows.append((part if is_first_of_part else "", lesson, then, practice))
    return reference.table(("Part", "Lesson", "Then", "Optional practice"), rows) + "\n"


def _paths() -> str:
    """Return the course and its shortcuts, each under a heading that other pages can link to."""
    sections = []
    for name, path in PATHS.items():
        title = "The whole course" if name == "all" else path.title
        sections.append(
            f"### {title}\n\n{path.for_whom} {len(path.ideas)} lessons, about {format_path_duration(path)}. "
            f"Choose it with `jobkit progress --path {name}`.\n"
        )
    return "\n".join(sections)


def _notebooks() -> str:
    """Return the lessons, for the README in their folder."""
    parts = []
    for title, ideas in PATHS["all"].parts.items():
        lessons = "".join(f"- [{idea.title}]({idea.notebook}.ipynb): {idea.question}\n" for idea in ideas)
        parts.append(f"**{title}**\n\n{lessons}")
    return "\n".join(parts)


def _exercises() -> str:
    """Return the course's exercises in order, and then the others, for the README in their folder."""
    rows = {}
    for exercise in catalogue():
        idea = find_topic_for_exercise(exercise.short)
        lesson = f"[{idea.title}](../notebooks/{idea.notebook}.ipynb)" if idea else ""
        rows[exercise.short] = (
            f"[{exercise.title}]({exercise.folder.name}/task.md)",
            f"`{exercise.id}`",
            lesson,
        )

    in_course = dict.fromkeys(step.exercise for step in PATHS["all"].steps if step.exercise)
    course = reference.table(("Exercise", "Name", "Start it after"), [rows.pop(short) for short in in_course])
    practice = reference.table(("Exercise", "Name", "Its lesson"), list(rows.values()))
    return f"## The course\n\n{course}\n\n## Optional practice\n\n{practice}\n"


def _glossary() -> str:
    """Return the terms, each under a heading that a lesson can link to."""
    lessons = {
        idea.lesson: f" [Open its lesson](../notebooks/{idea.notebook}.ipynb)" for idea in IDEAS.values()
    }
    parts = []
    for title, terms in {"The field's terms": glossary.FIELD, "The kit's own terms": glossary.KIT}.items():
        parts.append(f"## {title}")
        parts += [
            f"### {name}\n\n{term.meaning}{lessons[term.lesson] if term.lesson else ''}"
            for name, term in terms.items()
        ]
    return "\n\n".join(parts) + "\n"


def _other_queues() -> str:
    """Return the recorded outcomes of the five stories, and what they were recorded with."""
    rows = [(title, *(run.brief.replace("*", "\\*") for run in runs)) for title, runs in table().items()]
    notes = ""
    for name, system in SYSTEMS.items():
        versions = next(run.versions for run in recorded_runs() if run.system == name)
        safer = ", ".join(f"`{setting}={value}`" for setting, value in system.safer.items())
        notes += f"- **{system.title}** ({versions}). In the safer setup, it {system.safer_words} ({safer}).\n"
        notes += f"  {system.caveat}\n" if system.caveat else ""
    return f"{reference.table(('System', *STORIES), rows)}\n\n{notes}"


if __name__ == "__main__":
    for path, text in reference.pages().items():
        path.write_text(text, encoding="utf-8")
    for path in PAGES:
        path.write_text(written(path.read_text(encoding="utf-8")), encoding="utf-8")
