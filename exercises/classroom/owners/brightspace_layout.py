"""Finds the learners and the dates in a download from Brightspace.

A path like `4711-8800 - Ada Quill - Mar 1, 2026 215 PM/newest_wins.py` means learner 4711 and assignment 8800.
The date is in the teacher's own format and language, so most of this module parses dates. Dates matter because
a learner's latest attempt counts.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from exercises.classroom.downloads.download import DownloadListing
from exercises.classroom.downloads.zip_members import to_local_timestamp
from exercises.classroom.owners.uploads import Upload, find_matching_files

BRIGHTSPACE_NAME = re.compile(
    r"""
    (?P<id>\d+)-(?P<assignment>\d+) [ ]-[ ]
    (?P<name>.+?) [ ]?-[ ]
    (?P<at> (?:(?![ ]-[ ]).)* \b20\d\d\b .*? )  # a date in any format, known by its year
    (?: [ ]-[ ](?P<file>.+) | \.zip )?
    """,
    re.VERBOSE,
)
# How months begin in English, German, French, Spanish, Portuguese and Dutch.
MONTHS = (
    "jan|ene", "f[eé][bv]", "m[aä]r|mrt", "a[pvb]r", "ma[yi]|mei", "jui?n",
    "jui?l", "a[ou][gtuû]|ago", "se[pt]", "o[cku]t", "nov", "d[eéi][cz]",
)  # fmt: skip
# The time at the end of a date, such as "215 PM", "14_15" or "14h15".
CLOCK = re.compile(r"(?i)(?P<hour>\d{1,2})[ :_.h]?(?P<minute>\d\d)(?: ?(?P<half>[ap])\.? ?m\.?)?$")


def read_brightspace_uploads(listing: DownloadListing) -> Iterator[Upload]:
    """Yield an upload for each file that is named in Brightspace's format.

    An upload gets its submission time or order only if its date is unambiguous.
    """
    hits = find_matching_files(listing, BRIGHTSPACE_NAME)
    dates_by_learner: dict[str, set[str]] = {}
    for hit in hits:
        dates_by_learner.setdefault(hit.match["id"], set()).add(hit.match["at"])

    # One download has one date format, so a single date like 14-3-2026 shows where the day is in all of them.
    all_dates = {hit.match["at"] for hit in hits}
    valid_day_first = len(_parse_timestamps(all_dates, is_day_first=True))
    valid_month_first = len(_parse_timestamps(all_dates, is_day_first=False))
    is_day_first = valid_day_first >= valid_month_first
    is_format_known = valid_day_first != valid_month_first

    for path, match, own_path in hits:
        # In the attempt's folder: the upload asks for the download's layout, according to the project cqc_cpcc.
        feedback = f"{match.string[: match.end('at')]}/feedback.html"
        upload = Upload(
            path, match["name"], match["id"], own_path, assignment=match["assignment"], feedback_path=feedback
        )
        own_dates = dates_by_learner[upload.id]
        times = _parse_timestamps(own_dates, is_day_first=is_day_first)
        other_times = times if is_format_known else _parse_timestamps(own_dates, is_day_first=False)
        yield _add_submission_date(upload, match["at"], times, other_times)


def _add_submission_date(
    upload: Upload, date: str, times: Mapping[str, float], other_times: Mapping[str, float]
) -> Upload:
    """Return the upload with its submission time, or with only its attempt number if the time is unclear.

    `times` and `other_times` are the learner's dates, parsed in the two possible formats. If they disagree even
    on the order, the upload is marked as undated.
    """
    order = _sort_earliest_first(times)
    if date not in times or order != _sort_earliest_first(other_times):
        return replace(upload, undated_attempt=date)
    if times == other_times:
        return replace(upload, submitted_at=times[date])
    return replace(upload, number=order.index(date) + 1, is_numbered_by_attempt=True)


def _parse_timestamps(dates: Iterable[str], *, is_day_first: bool) -> dict[str, float]:
    """Return the timestamp of each date that is valid with the given order of day and month."""
    times = {date: _parse_date(date, is_day_first=is_day_first) for date in dates}
    return {date: timestamp for date, timestamp in times.items() if timestamp is not None}


def _sort_earliest_first(times: Mapping[str, float]) -> list[str]:
    return sorted(times, key=lambda date: (times[date], date))


def _parse_date(text: str, *, is_day_first: bool) -> float | None:
    """Parse a date in the teacher's own format into a timestamp, or return None.

    `is_day_first` decides how to read a date like 3-1-2026.
    """
    clock = CLOCK.search(text)
    if clock is None:
        return None
    hour = int(clock["hour"])
    minute = int(clock["minute"])
    if clock["half"]:
        hour %= 12  # 12 AM is midnight, and 12 PM is noon
        if clock["half"].lower() == "p":
            hour += 12

    date = text[: clock.start()]
    numbers = [int(digits) for digits in re.findall(r"\d+", date)]
    named_months = [month for month, names in enumerate(MONTHS, 1) if re.search(rf"(?i)\b(?:{names})", date)]
    match named_months, numbers:
        case [month, *_], [_, _]:  # Mar 1, 2026
            day, year = sorted(numbers)
            return to_local_timestamp(year, month, day, hour, minute)
        case [], [year, month, day] if year == max(numbers):  # 2026-03-01
            return to_local_timestamp(year, month, day, hour, minute)
        case [], [first, second, year] if year == max(numbers):  # 3-1-2026 or 1.3.2026
            # Where dates are written with dots, the day comes first.
            day, month = (first, second) if is_day_first or "." in date else (second, first)
            return to_local_timestamp(year, month, day, hour, minute)
    return None
