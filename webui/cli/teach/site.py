"""`jobkit site`: writes the course as a static website."""

import re
from pathlib import Path

import click

from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import catalogue
from jobqueue.installation import install_command, program
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say
from webui.serving.stopping import interrupt_on_stop_signals
from webui.site.build import build_site
from webui.site.files import SiteError
from webui.site.pages import Site
from webui.site.preview import is_pillow_installed

_WEB_ADDRESS = re.compile(r"https?://[\w.-]+(:\d+)?(/[\w.~%+/-]*)?")


def _parse_web_address(_context: click.Context, _option: click.Parameter, address: str) -> str:
    if address and not _WEB_ADDRESS.fullmatch(address):
        raise click.BadParameter("expected a URL like https://example.org/jobkit, with no password or query.")
    return address.rstrip("/")


@click.command(
    "site",
    epilog=format_examples(
        "jobkit site public", "jobkit site public --lite --base-url https://example.org/queues"
    ),
)
@click.argument("out", type=click.Path(path_type=Path, file_okay=False))
@click.option(
    "--lite",
    is_flag=True,
    help="Make the front page, missions, load lab, lessons and exercises run in the browser. This needs npm "
    "and pip.",
)
@click.option(
    "--publish-checks",
    is_flag=True,
    help="With --lite, run your own exercises in the browser too. Anyone can then read their checks and hints.",
)
@click.option(
    "--base-url",
    metavar="URL",
    default="",
    callback=_parse_web_address,
    help="The URL where you'll publish the site. Link previews and links to simulations need it.",
)
@click.option(
    "--source-url",
    metavar="URL",
    default="",
    callback=_parse_web_address,
    help="The repository from which readers can clone the kit.",
)
@own_exercises
def site(out: Path, base_url: str, source_url: str, *, lite: bool, publish_checks: bool = False) -> None:
    """Write the course and the manual to the folder OUT, as a static website.

    OUT must be new, empty, or a site that this command wrote. The first run takes a minute or two, because it
    runs every lesson.
    """
    if publish_checks and not lite:
        raise click.UsageError("--publish-checks needs --lite, which runs the checks in the browser.")
    options = Site(base_url and f"{base_url}/", source_url, has_lite=lite, publishes_checks=publish_checks)
    interrupt_on_stop_signals()  # so that `kill` too removes the unfinished files
    try:
        exercises = catalogue()  # it raises if one doesn't load; the pages would leave that one out
        pages = build_site(out, options, say)
    except (SiteError, ExerciseError) as error:
        raise click.ClickException(str(error)) from error
    except OSError as error:
        raise click.ClickException(f"The site can't be written to {out}: {error}") from error
    serve = f"{program('python', out)} -m http.server -b 127.0.0.1"
    say(f"Wrote {pages} pages to {out}. To view them, run this in that folder: {serve}")
    if lite and not publish_checks and any(exercise.is_teacher_made for exercise in exercises):
        say("Your own exercises' checks stay private. To run them in the browser, add --publish-checks.")
    if not is_pillow_installed():
        say(f"The pages have no preview pictures, because Pillow is missing: {install_command('demo')}")
    elif not base_url:
        say("Most apps show a link's preview picture only if you pass --base-url.")
