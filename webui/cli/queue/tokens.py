"""`jobkit token`: creates a token for the HTTP API.

`webui/middleware/token_files.py` defines the token file's format.
"""

import click

from jobqueue.arguments import check_name
from webui.cli.terminal import format_examples, print_to_stderr, say_lines
from webui.middleware.auth import Role, new_token
from webui.middleware.token_files import ALL_TENANTS, format_token_table, read_tenants


@click.command(
    epilog=format_examples("jobkit token --name mailer --role worker --tenants acme,bo >> tokens.toml")
)
@click.option("--name", required=True, help="Who the token is for. Each redrive is recorded under this name.")
@click.option(
    "--role",
    required=True,
    type=click.Choice([role.value for role in Role]),
    help="What the token is allowed to do.",
)
@click.option(
    "--tenants",
    default="default",
    show_default=True,
    help="A comma-separated list of the tenants that the token covers, or * for all. "
    "A producer's token covers exactly one tenant.",
)
def token(name: str, role: str, tenants: str) -> None:
    """Create an API token, and print its entry for the token file.

    The entry stores only the token's hash. The token itself is shown once, on standard error. Pass the file to
    `jobkit board --token-file`.
    """
    names = ALL_TENANTS if tenants.strip() == ALL_TENANTS else [tenant.strip() for tenant in tenants.split(",")]
    try:
        check_name("name", name)
        covered = read_tenants(Role(role), names)
    except (TypeError, ValueError) as error:
        raise click.UsageError(f"--{error}") from error  # the message begins with the option's name
    secret = new_token()
    print_to_stderr(f"The token, shown this once: {secret}")
    say_lines(format_token_table(name, Role(role), covered, secret))
