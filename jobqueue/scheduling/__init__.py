"""The order in which ready jobs are delivered, and the limits that hold jobs back.

strict.py        strict priority, and `PlainSchedule`, which a queue with default options uses; start here
interface.py     what a store asks of a schedule
schedule.py      `LaneSchedule`, for fair order and limits
lanes.py         the ready jobs, in one heap (a lane) per band, tenant, type, and first attempt or retry
bands.py         which band (priority class) is next, and aging
tenants.py       which tenant of a band is next; deficit.py does the same by cost
limits.py        how many jobs can wait and run
active_limits.py what holds a ready job back right now
indexed_heap.py  the heap that they all use
"""

from jobqueue.scheduling.bands import WeightedBands
from jobqueue.scheduling.deficit import DeficitRoundRobin
from jobqueue.scheduling.limits import DispatchLimit, Limits
from jobqueue.scheduling.strict import StrictPriority
from jobqueue.scheduling.tenants import RoundRobin

__all__ = ["DeficitRoundRobin", "DispatchLimit", "Limits", "RoundRobin", "StrictPriority", "WeightedBands"]
