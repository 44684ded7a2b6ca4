"""Builds the static site in a temporary folder, and moves it into place only when it is complete."""

import tempfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from exercises.course import IDEAS
from exercises.system.files import rename
from jobqueue.installation import plain_commands
from webui.jupyter import lite
from webui.jupyter.lite_tools import LiteFailedError
from webui.reading.contents import manual_folder
from webui.reading.outputs import LessonFailedError, Outputs, read_cached_outputs, run_lesson
from webui.site.bundle import compute_static_folder_name, write_bundle
from webui.site.files import SiteError, SiteWriter
from webui.site.pages import LITE_FOLDER, Site, create_static_board

MARKER = ".jobkit-site"
"""Lists the files and folders that the last build put into a folder. The next build replaces only those."""

_PAGES_PER_REPORT = 25


@plain_commands()
def build_site(out: Path, site: Site, report: Callable[[str], None]) -> int:
    """Write the static site into the folder `out`, and return its number of pages.

    `report` is called with each progress message.

    Raises:
        SiteError: the folder holds something else, or a part can't be made. The folder is then unchanged.
    """
    out = out.resolve()
    previous_paths = _list_previous_build(out)
    if manual_folder() is None:
        raise SiteError("This installation has no manual (README.md and docs/). Run the command in a clone.")

    out.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f".{out.name}-", dir=out.parent) as scratch:
        new_site = Path(scratch, "fresh")
        old = Path(scratch, "old")
        new_site.mkdir()
        old.mkdir()
        if site.has_lite:  # first: it needs npm and the network, so it is the likeliest part to fail
            site = replace(site, static_folder=compute_static_folder_name(site))
            _write_jupyterlite_and_bundle(new_site, site, report)

        writer = SiteWriter(create_static_board(site, _collect_lesson_outputs(report)), site, new_site)
        start_urls = ["/"]
        if site.has_lite:  # no link has to lead to these
            start_urls += ["/404", *(f"/exercises/{name}" for name in site.exercises_with_editor)]
        pages = _write_pages(writer, start_urls, report)
        (new_site / ".nojekyll").touch()  # else GitHub Pages, serving a branch, drops names that begin with _
        (new_site / MARKER).write_text("\n".join(_list_relative_paths(new_site)), encoding="utf-8")
        _swap_in_new_site(out, previous_paths, new_site, old)
    return pages


def _list_previous_build(out: Path) -> list[Path]:
    """Return the top-level paths in `out` that the previous build wrote.

    Raise `SiteError` if replacing the site would delete other files.
    """
    if not (out / MARKER).is_file():
        if not out.exists() or all(path.name.startswith(".") for path in out.iterdir()):  # such as .git
            return []
        raise SiteError(f"{out} isn't empty, and isn't a site that jobkit wrote. Choose a new or empty folder.")
    written = {MARKER, *(out / MARKER).read_text(encoding="utf-8", errors="replace").splitlines()}
    for name in _list_relative_paths(out):
        is_in_our_folder = name.partition("/")[0] in written
        if is_in_our_folder and name not in written and not name.endswith("/.DS_Store"):
            raise SiteError(
                f"The new site would delete {out / name}, which jobkit didn't write. Move it, then try again."
            )
    return [path for path in out.iterdir() if path.name in written]


def _list_relative_paths(folder: Path) -> list[str]:
    """Return all files and folders below a folder, as relative paths."""
    return sorted(path.relative_to(folder).as_posix() for path in folder.rglob("*"))


def _write_jupyterlite_and_bundle(folder: Path, site: Site, report: Callable[[str], None]) -> None:
    report("Building the lessons that run in the browser; this takes a minute or two ...")
    try:
        lite.build_lite_site(
            folder / LITE_FOLDER,
            publishes_checks=site.publishes_checks,
            static_folder=site.static_folder,
        )
    except LiteFailedError as error:
        raise SiteError(str(error)) from error
    report("Packing the pages that run in the browser ...")
    write_bundle(folder, site)


def _collect_lesson_outputs(report: Callable[[str], None]) -> dict[str, Outputs]:
    """Return every lesson's outputs by its name, from the cache or else from a run."""
    outputs = {}
    for number, idea in enumerate(IDEAS.values(), 1):
        lesson_outputs = read_cached_outputs(idea.lesson)
        if lesson_outputs is None:
            report(f"Running the lesson “{idea.title}” ({number} of {len(IDEAS)}) ...")
            try:
                lesson_outputs = run_lesson(idea.lesson)
            except LessonFailedError as error:
                raise SiteError(f"The lesson “{idea.title}” failed, so no site was written: {error}") from error
        outputs[idea.lesson] = lesson_outputs
    return outputs


def _write_pages(writer: SiteWriter, start_urls: list[str], report: Callable[[str], None]) -> int:
    """Write the pages at `start_urls` and all pages that their links reach, and return the page count."""
    report("Writing the pages ...")
    writer.copy_static_files()
    addresses = list(start_urls)
    for count, address in enumerate(addresses, 1):  # the list grows as links are found
        for link in writer.write_page(address):
            if link not in addresses:
                addresses.append(link)
        if count % _PAGES_PER_REPORT == 0:
            report(f"  {count} pages written")
    return len(addresses)


def _swap_in_new_site(out: Path, previous_paths: list[Path], new_site: Path, old: Path) -> None:
    """Replace the previous site in `out` with the new site, and undo every move if one fails.

    Other files, such as .git, stay.
    """
    # The former site moves into `old`, and is deleted with the temporary folder.
    moves = [(path, old / path.name) for path in previous_paths]
    moves += [(path, out / path.name) for path in new_site.iterdir()]
    out.mkdir(exist_ok=True)
    completed: list[tuple[Path, Path]] = []
    try:
        for source, target in moves:
            if target.exists():
                raise SiteError(f"{target} is in the way, and jobkit didn't write it. Move it, then try again.")  # noqa: TRY301
            rename(source, target)
            completed.append((source, target))
    except BaseException:
        # The last move first: a new file has to leave before the former one of that name can return.
        for source, target in reversed(completed):
            rename(target, source)
        raise
