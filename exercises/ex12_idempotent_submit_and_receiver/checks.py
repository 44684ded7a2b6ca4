"""Where the words of ex12 have seams. What else an answer must promise is in exercise.toml."""

from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.staging.shop import Shop
from exercises.staging.story_tables import checks

SEAMS = ("", ":", "/", "|", "-", " ", ".", ",", "_", "\n")


def seams(case: Case) -> None:
    """Put signs between tenant and key."""
    shop, number = Shop(case), 0
    for seam in SEAMS:
        number += 2
        shop.submit(f"b{seam}c", tenant="a", gives=f"J{number - 1}")
        shop.submit("c", tenant=f"a{seam}b", gives=f"J{number}")
    shop.waiting(gives=[f"J{one}" for one in range(1, number + 1)])


def seams_of_the_content(case: Case) -> None:
    """To pay "off Ada" is not to payoff "Ada"; the same holds with any sign between."""
    shop = Shop(case)
    for number, seam in enumerate(SEAMS, start=1):
        shop.submit(f"order-{number}", "pay", f"off{seam}Ada", gives=f"J{number}")
        shop.submit(f"order-{number}", f"pay{seam}off" if seam else "payoff", "Ada", gives="refused")


CHECKS = checks(Path(__file__).parent, Shop, seams, seams_of_the_content)
