"""The commands `jobkit trace` and `jobkit scenarios`, which print the board's stories as text."""

import click

from jobqueue.simulation import SCENARIOS, find_scenario, run
from jobqueue.simulation.trace import trace as trace_of
from webui.cli.terminal import format_examples, say, say_lines


@click.command(epilog=format_examples("jobkit trace zombie", "jobkit trace life_of_a_job --seed 7"))
@click.argument("name")
@click.option("--seed", type=int, help="A different random seed for the jobs' durations.")
def trace(name: str, seed: int | None) -> None:
    """Print each event of the story NAME, with its time and the rule behind it.

    `jobkit scenarios` lists the names.
    """
    try:
        scenario = find_scenario(name)
    except LookupError as error:
        raise click.ClickException(str(error)) from error
    say_lines(trace_of(run(scenario, seed)))


@click.command(epilog=format_examples("jobkit scenarios"))
def scenarios() -> None:
    """List the stories, each with its question."""
    width = max(map(len, SCENARIOS))
    for scenario in SCENARIOS.values():
        say(f"{scenario.name:<{width}}  {scenario.title}: {scenario.question}")
