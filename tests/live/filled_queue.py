"""A live queue that is filled with awkward texts."""

from jobqueue import JobQueue, ManualClock, RetryPolicy, WeightedBands
from tests.live.conftest import BEGIN, Live

HOSTILE = "<script>window.__x=1</script>\"'&{{7*7}}</pre><b onclick=x>"


def filled(text: str) -> Live:
    """Return pages of a queue in which every text that a stranger can choose is this one."""
    clock = ManualClock(BEGIN)
    live = Live(JobQueue(clock, RetryPolicy(1, 0, 0), scheduler=WeightedBands()), clock)
    name = text.strip()[:200] or "x"
    for number in range(6):
        live.store.submit_once(f"{number}{name}"[:200], name, text, tenant=name)
    leases = live.store.poll_many(name, 9000, 5)
    for lease in leases[:2]:
        live.store.fail(lease.job_id, lease.token, text)
    live.store.redrive(leases[1].job_id, actor=name, note=text)
    live.store.complete(leases[2].job_id, leases[2].token, text)
    live.store.pause(name)
    live.service.workers.record_worker(name)
    return live


SHOWN = ["/", "/jobs", "/dead", "/jobs/J1", "/jobs/J2", "/jobs/J3", "/jobs/J6"]
