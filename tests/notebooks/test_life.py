"""“The life of a job” tells the truth: in its pictures, and in its quiz."""

NAME = "life_of_a_job"


def test_the_pictures_have_the_facts_and_not_the_answer(in_order) -> None:
    """A doesn't have the job yet."""
    assert in_order.shown["one"][-2].text.replace("\xa0", " ").splitlines() == [
        "It's 1 s.",
        "The email (job J1): ready.",
    ]
