"""Finds the steps of a failing run that took effect again, such as a retry's second charge.

A report marks those with "<-- again", and the advice is based on them. A loop makes a call several times
without any fault, so a step is a repeat only beyond what the same line of code does in the run without faults.
"""

from collections import Counter, defaultdict

from jobqueue.testing.story import Line, Story


def repeats(story: Story, plain: Story) -> dict[Line, Line]:
    """Map each step that repeats a side effect to the step that first had that effect.

    `story` is the failing run, and `plain` is the run without faults.

    If `auto` has found differences, only the effects that differ when the run ends count. Job numbers are
    then ignored, so a sub-task that was submitted twice counts as one job.
    """
    by_job = not story.differences
    # Content that only one of the runs has can hold a time or an id, so it says nothing.
    stable = {step.content_hash for step in plain.lines} & {step.content_hash for step in story.lines}

    def get_call_key(step: Line) -> object:
        return step.words, step.content_hash if step.content_hash in stable else None

    usual_by_site: dict[object, Counter[object]] = defaultdict(Counter)  # the counts, by call
    for step in plain.lines:
        if step.changed:
            usual_by_site[get_call_site_key(step, by_job=by_job)][get_call_key(step)] += 1

    earlier: dict[object, list[Line]] = defaultdict(list)
    first_of = {}
    for step in _list_suspect_write_steps(story):
        site = get_call_site_key(step, by_job=by_job)
        usual = usual_by_site[site]
        is_in_loop = usual.total() > 1  # then other arguments are just the next item, and no repeat
        same_calls = earlier[site, get_call_key(step) if is_in_loop else None]
        # A call's text can hold ids that differ between runs. Then use the line's highest usual count.
        allowed = usual[get_call_key(step)] or max(usual.values(), default=1)
        if len(same_calls) >= allowed:
            first_of[step] = same_calls[0]
        same_calls.append(step)
    return first_of


def _list_suspect_write_steps(story: Story) -> list[Line]:
    """Return the steps of a run that changed something.

    If the run has `differences`, only the steps on a table or service with an extra or changed effect are
    returned.
    """
    effects = [step for step in story.lines if step.changed]
    if not story.differences:
        return effects
    wrong_subjects = {difference.subject for difference in story.differences if difference.how != "missing"}
    return [step for step in effects if (step.subject or step.name) in wrong_subjects]


def get_call_site_key(step: Line, *, by_job: bool = True) -> object:
    """Return a key that identifies a call across runs, whatever its arguments."""
    return (step.job, step.name, step.where) if by_job else (step.name, step.where)
