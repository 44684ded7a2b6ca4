"""Runs the scenarios on one or two checkouts, and prints a row for each wait."""

import sys
from collections import defaultdict
from itertools import chain
from pathlib import Path

import click

from tests.benchmarks.waits import commands, exercises, lessons, pages, site
from tests.benchmarks.waits.user import Checkout, new_user, warm_up
from tests.worker.boards import ROOT

PARTS = {"commands": commands, "pages": pages, "exercises": exercises, "lessons": lessons, "site": site}


def run_scenario(scenario, checkouts, rounds):
    """Return each wait's fastest time by checkout, since a busy machine only adds time, and the failures."""
    fastest = defaultdict(dict)
    failures = {}
    for _ in range(rounds):
        for checkout in checkouts:
            with new_user(checkout) as user:
                try:
                    scenario(user)
                except Exception as error:
                    failures[checkout.name] = f"{type(error).__name__}: {error}".splitlines()[0]
            for wait, seconds in user.waits.items():
                fastest[wait][checkout.name] = min(seconds, fastest[wait].get(checkout.name, seconds))
    return fastest, failures


def format_row(label, seconds, checkouts):
    cells = [f"{seconds[each.name]:.2f} s" if each.name in seconds else "failed" for each in checkouts]
    if len(checkouts) > 1:
        cells.append(f"{seconds['here'] / seconds['there']:.2f}" if len(seconds) > 1 else "")
    return "".join(f"{cell:>10}" for cell in cells) + f"  {label}"


def report(scenarios, checkouts, rounds):
    """Print each scenario's rows when it has run, and then the longest waits. Exit with 1 if any has failed."""
    click.echo(f"{'here':>10}{'there':>10}{'ratio':>10}" if len(checkouts) > 1 else f"{'here':>10}")
    rows = {}
    failed = []
    for title, scenario in scenarios.items():
        fastest, failures = run_scenario(scenario, checkouts, rounds)
        for wait, seconds in fastest.items():
            label = f"{title}: {wait}" if wait else title
            rows[label] = seconds
            click.echo(format_row(label, seconds, checkouts))
        for name, reason in failures.items():
            failed.append(f"{title} ({name})")
            click.echo(f"{'failed':>10}  {title} ({name}): {reason}")

    click.echo("\nThe longest waits here:")
    for label in sorted(rows, key=lambda label: rows[label].get("here", 0), reverse=True)[:10]:
        click.echo(format_row(label, rows[label], checkouts))
    if failed:
        sys.exit(f"\nFailed: {'; '.join(failed)}")


@click.command()
@click.argument("parts", nargs=-1, type=click.Choice(list(PARTS)))
@click.option(
    "--beside", type=click.Path(exists=True, file_okay=False, path_type=Path), help="Another checkout to time."
)
@click.option("--rounds", type=click.IntRange(min=1), default=1, help="Report the fastest of this many runs.")
@click.option(
    "--only",
    multiple=True,
    metavar="TEXT",
    help="Run only the scenarios with one of these texts in their title.",
)
@click.option("--site", "own_site", default="", help="The folder or URL of a site that was built with --lite.")
@click.option("--site-beside", default="", help="The other checkout's site.")
def main(*, parts, beside, rounds, only, own_site, site_beside):
    """Time what a user waits for. By default, all parts run, but `site` only with --site."""
    parts = parts or [part for part in PARTS if part != "site" or own_site]
    checkouts = [Checkout("here", ROOT, own_site)]
    if beside:
        checkouts.append(Checkout("there", beside.resolve(), site_beside))
    if "site" in parts and not all(checkout.site for checkout in checkouts):
        raise click.UsageError("To time a site, pass --site. With --beside, pass --site-beside too.")

    scenarios = dict(chain.from_iterable(PARTS[part].list_scenarios() for part in parts))
    if only:
        scenarios = {title: scenarios[title] for title in scenarios if any(text in title for text in only)}
    if not scenarios:
        raise click.UsageError(f"No scenario has {' or '.join(map(repr, only))} in its title.")

    for checkout in checkouts:
        warm_up(checkout)
    report(scenarios, checkouts, rounds)


if __name__ == "__main__":
    main()
