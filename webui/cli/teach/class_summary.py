"""Builds the lines that `jobkit grade` prints after grading: the points, what changed, and what to upload."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path

from exercises.classroom.api import (
    ADJUSTMENTS,
    FEEDBACK,
    KIT,
    UPLOAD_MENUS,
    ClassRun,
    Course,
    Feedback,
    FilledGradebook,
    Grade,
    Record,
    format_points,
)
from exercises.grader import shorten_exercise_id
from exercises.grader.lines import Line
from jobqueue.wording import plural
from webui.cli.teach.class_report import MAX_SHOWN_ITEMS, build_item_lines, join_names


def summarize_grades(course: Course, hidden: Collection[str]) -> Iterator[Line]:
    """Yield a line with each learner's points, followed by notes and warnings for the teacher.

    Of the learners whose labels are in `hidden`, only the warnings are shown.
    """
    width = max((len(_get_name(record)) for record in course.records), default=0)
    notes = []
    problems = []
    undecided = []
    flags = []
    for record in course.records:
        late = f"  late: {', '.join(record.late)}" if record.late else ""
        flagged = "  flagged" if record.needs_review else ""
        if record.label not in hidden:
            yield Line(f"{_get_name(record):<{width}}  {_format_points(record)}{late}{flagged}")
            notes += [f"{grade.file}: {grade.note}" for grade in record.grades if grade.note]
        if record.needs_review:
            problems += [f"{grade.file}: {grade.problem}" for grade in record.problems]
            undecided += [f"{grade.file}: {grade.undecided_message}" for grade in record.undecided_grades]
            flags += [f"{_get_name(record)}: {flag}" for flag in record.all_review_flags]

    yield from build_item_lines("Note", notes, "quiet")
    yield from build_item_lines("Similar", list(_format_similar_groups(course)), "plain")
    yield from _describe_uncompared_answers(course)
    yield from build_item_lines("No grade", problems)
    yield from build_item_lines("Undecided", undecided)
    yield from build_item_lines(
        "Flagged for review", course.doubts, whole=True
    )  # grades.csv has no row for these
    yield from build_item_lines("Flagged for review", flags)
    if any(record.needs_review for record in course.records):
        yield Line(f"To settle a flag, give the student points in {ADJUSTMENTS}, and run this command again.")


def _get_name(record: Record) -> str:
    """Return a name that adjustments.csv accepts, and that is easier to read than Canvas's "quillada"."""
    if record.unique_name and record.roster_name and record.id:
        return f"{record.roster_name} ({record.id})"
    return record.unique_name or record.roster_name or record.learner


def _format_points(record: Record) -> str:
    """Return a learner's total and grades, such as "  14 of 20    newest_wins 4/10  ex51 10/10"."""
    if record.grades:
        total = f"{format_points(record.computed if record.final is None else record.final) or '-':>4}"
        return f"{total} of {record.maximum:<4g}  {'  '.join(map(_format_grade, record.grades))}"
    points = f"{format_points(record.final) or '-':>4}"
    if record.not_graded:
        return f"{points} handed in, not graded"
    return f"{points} nothing in the download" if record.flags else f"{points} handed in nothing"


def describe_changes(course: Course, earlier: Mapping[str, Record]) -> Iterator[Line]:
    """Yield a line for each learner who was regraded, and for each adjustment whose effect is new."""
    for record in course.records:
        before = earlier.get(record.label, Record(record.label, ()))
        if _is_regraded(record, earlier):
            points = f"{record.points} of the checks' {record.possible} points, and had {before.points}"
            yield Line(f"Regraded: {_get_name(record)} has {points}.")
        is_new = (record.marks, record.comment, record.doubts) != (before.marks, before.comment, before.doubts)
        if record.is_settled and is_new:
            computed = format_points(record.computed) or "nothing"
            settled = f" That settles: {' '.join(record.doubts)}" if record.doubts else ""
            final = f"{format_points(record.final)} of {record.maximum:g}"
            yield Line(f"Adjusted: {_get_name(record)} gets {final} (computed: {computed}).{settled}")


def _is_regraded(record: Record, earlier: Mapping[str, Record]) -> bool:
    before = earlier.get(record.label)
    if before is None:
        return False
    return before.points != record.points or _list_code(before) != _list_code(record)


def _list_code(record: Record) -> list[str]:
    return [grade.code[0][1] for grade in record.grades if grade.code]


def _format_grade(grade: Grade) -> str:
    """Return a grade as text with the exercise and its points, such as "newest_wins 4/10".

    The points read "4?" if a check reached no verdict, and "-" if the grading failed.
    """
    points = "-" if grade.problem else grade.points
    undecided_mark = "?" if grade.undecided_message else ""
    return f"{grade.short} {points}{undecided_mark}/{grade.possible}"


def _format_similar_groups(course: Course) -> Iterator[str]:
    """Yield the learners of each group of similar answers, such as "newest_wins: ada, bo"."""
    for exercise_id, groups in course.groups.items():
        for group in groups:
            kit = f", like {KIT}" if group.has_the_kits else ""
            yield f"{shorten_exercise_id(exercise_id)}: {join_names(group.learners, MAX_SHOWN_ITEMS)}{kit}"


def _describe_uncompared_answers(course: Course) -> Iterator[Line]:
    """Yield a line for each exercise, with the number of answers that the similarity search skipped."""
    for exercise_id, labels in course.not_compared.items():
        if labels:
            answers = [record for record in course.records if exercise_id not in record.missing]
            count = f"{len(labels)} of {plural(len(answers), 'answer')}"
            why = "too short, or can't be parsed"
            yield Line(
                f"Not compared for similarity: {shorten_exercise_id(exercise_id)}: {count} ({why})", "quiet"
            )


def describe_older_checks(course: Course, run: ClassRun) -> list[str]:
    """Return a warning if kept grades come from checks that have changed since."""
    names = []
    for record in course.records:
        is_current = all(grade.problem or run.is_current(grade) for grade in record.grades)
        if not is_current and not record.is_settled:
            names.append(_get_name(record))
    if not names:
        return []
    return [f"The checks have changed since these students were graded: {join_names(names)}. Grade them again."]


def describe_gradebook(
    filled: FilledGradebook, records: Sequence[Record], path: Path, learner_count: int
) -> Iterator[Line]:
    """Yield lines that report which students' points were written to the gradebook at `path`."""
    omitted = [record for record in records if record.needs_review or record.not_uploaded]
    reasons = [f"{_get_name(record)}: {record.not_uploaded or 'flagged for review'}" for record in omitted]
    yield from build_item_lines("Not in the gradebook", reasons, whole=True)
    absent = [record for record in records if not (record.has_work or record.needs_review or record.is_settled)]
    if absent:
        names = join_names(list(map(_get_name, absent)), MAX_SHOWN_ITEMS)
        yield Line(
            f"Without points, because they handed in nothing: {names}. You can enter 0 in {ADJUSTMENTS}."
        )
    yield from build_item_lines("Replaced", filled.replaced, "plain", whole=True)
    replaced = f" They replace {plural(len(filled.replaced), 'earlier grade')}." if filled.replaced else ""
    yield Line(f"Points for {filled.rows} of {learner_count} students are in {path}.{replaced}", "strong")


def describe_feedback(feedback: Feedback | None, layout: str, folder: Path) -> Iterator[Line]:
    """Yield lines that say where the students' reports are, and how they get back to the students."""
    if feedback is None:
        yield Line(
            f"jobkit knows no upload of feedback for {layout}. The reports are in {folder / 'learners'}."
        )
        return
    reasons = [
        f"{label}: {why}. Send their page in learners/ yourself." for label, why in feedback.left.items()
    ]
    yield from build_item_lines(f"Not in {FEEDBACK}", reasons, "plain", whole=True)
    reports = f"Reports for {plural(feedback.students, 'student')} are in {folder / FEEDBACK}"
    yield Line(f'{reports}, for "{UPLOAD_MENUS[layout]}" in {layout}.', "strong")


def build_closing_line(course: Course, folder: Path, *, is_stopped: bool, is_ready: bool) -> Line:
    """Return the report's last line, with the number of graded submissions and the results folder."""
    with_work = [record for record in course.records if record.has_work]
    graded = sum(len(record.grades) - len(record.problems) for record in with_work)
    total = sum(max(len(record.grades), 1) for record in with_work)
    stopped = "Stopped. " if is_stopped else ""
    verdict = "Nothing is left to review." if is_ready else "Review what is listed above before you upload."
    return Line(f"{stopped}{graded} of {total} graded by the checks. {verdict} Results: {folder}", "strong")


def describe_edited_files(saved: Sequence[Path]) -> str:
    """Return a warning that says where the teacher's edited files are now."""
    paths = join_names([str(path) for path in saved])
    return (
        f"Files that you edited, or that an older jobkit wrote, were moved aside: {paths}. "
        f"The new results don't have your edits. To change points, use {ADJUSTMENTS}."
    )
