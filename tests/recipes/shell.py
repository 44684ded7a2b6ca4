"""Runs the manual's commands as they are printed."""

import json
import re
from urllib.request import ProxyHandler, build_opener

from tests.patience import PATIENCE
from tests.recipes.blocks import page, printed
from tests.recipes.processes import free_ports


class Shell:
    """Runs lines in the test's folder. The manual's port 8000 or 8001 is `port` here."""

    def __init__(self, processes):
        self.processes, self.folder = processes, processes.folder
        (self.port,) = free_ports(1)
        processes.environment |= {
            "JOBKIT_BOARD": f"http://127.0.0.1:{self.port}/",
            "JOBKIT_COMPARE": "recorded",
        }

    def here(self, lines):
        lines = re.sub(r":800[01]\b", f":{self.port}", lines).replace("0.0.0.0", "127.0.0.1")  # noqa: S104 - not used
        return lines.replace("jobkit board", f"jobkit board --port {self.port}")

    def run(self, lines, **variables):
        return self.processes.run("sh", "-ec", self.here(lines), **variables)

    def start(self, lines, until_it_says, **variables):
        process = self.processes.start("sh", "-ec", self.here(lines), **variables)
        self.processes.wait_for(process, until_it_says)
        return process

    def health(self):
        with build_opener(ProxyHandler({})).open(
            f"http://127.0.0.1:{self.port}/healthz", timeout=PATIENCE
        ) as answer:
            return json.load(answer)


def make_tokens(shell):
    """Write tokens.toml. Return the tokens by their roles' initials, and the line that starts the board."""
    *lines, board = printed(page("docs/running.md"), "jobkit token").splitlines()
    said = shell.run("\n".join(lines))
    text = (shell.folder / "tokens.toml").read_text()
    roles, secrets = re.findall(r'role = "(\w)', text), re.findall(r"shown this once: (\S+)", said)
    tokens = dict(zip(map(str.upper, roles), secrets, strict=True))
    return tokens, board
