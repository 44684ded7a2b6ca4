"""The five failure experiments, and the queue systems that they run on, with their adjustable settings."""

from collections.abc import Mapping
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Literal, TypeVar

Settings = Mapping[str, bool | int]
BrokerName = Literal["redis", "moto", ""]
T = TypeVar("T")

TIMEOUT_SECONDS = 3
"""Each system's lease, visibility timeout or time limit in seconds, shortened to keep experiments brief."""
LONG_SECONDS = 7
"""How long the slow job takes, and how long the delayed job waits."""
ATTEMPTS = 3
"""How many attempts a job gets where a system has a limit. With more starts than that, it counts as a loop."""

STORIES = {
    "crash": "The worker is killed in the middle of the job.",
    "zombie": "The worker freezes right before the job sends its invoice, and wakes up later.",
    "slow": f"The job takes {LONG_SECONDS} s, longer than a timeout of {TIMEOUT_SECONDS} s.",
    "delayed": f"The job is due in {LONG_SECONDS} s, which is longer than the timeout of {TIMEOUT_SECONDS} s.",
    "poison": "The job kills the process that runs it. Dead workers are restarted.",
}


@dataclass(frozen=True, slots=True)
class System:
    """A queue system, such as Celery, that the failure experiments run on.

    Args:
        packages: what must be installed; a run names their versions.
        broker: the server that it needs: "redis", "moto", or "" for a SQLite file.
        default: the settings that you can change. Apart from timeouts and attempts they're the system's own.
        safer: what people usually change, so as not to lose jobs.
        safer_words: those changes in plain words.
        caveat: how a run differs from production.
    """

    title: str
    packages: tuple[str, ...]
    broker: BrokerName
    default: Settings
    safer: Settings
    safer_words: str
    caveat: str = ""

    def settings(self, changes: Settings, *, safer: bool) -> Settings:
        """Return the system's default or safer settings, with `changes` applied.

        Raise `ValueError` for an unknown setting or an invalid value.
        """
        for name, value in changes.items():
            default = find("setting", name, self.default)
            if isinstance(default, bool):
                if not isinstance(value, bool):
                    raise ValueError(f"{name} must be true or false, not {value!r}.")  # noqa: TRY004 - user input
                continue
            minimum = 1 if default > 0 else 0  # 0 means "off" only where it's the default
            if type(value) is not int or not minimum <= value <= 10**6:  # `isinstance` would let True pass
                raise ValueError(f"{name} must be a whole number from {minimum} to 1,000,000, not {value!r}.")
        return {**self.default, **(self.safer if safer else {}), **changes}


SYSTEMS = {
    "celery": System(
        "Celery",
        ("celery", "kombu"),
        "redis",
        default={
            "task_acks_late": False,
            "task_reject_on_worker_lost": False,
            "task_retry_on_worker_lost": False,
            "worker_prefetch_multiplier": 4,
            "visibility_timeout": TIMEOUT_SECONDS,
        },
        safer={"task_acks_late": True, "task_reject_on_worker_lost": True, "worker_prefetch_multiplier": 1},
        safer_words="acknowledges a task after it has run, requeues it if its process dies, and prefetches "
        "no other tasks",
        caveat=f"Unless you set it, visibility_timeout is {TIMEOUT_SECONDS} s here, not 1 h. "
        "Workers look for overdue tasks every 1 s, not 100 s. A task gets 2 retries, not 3, "
        "and each waits 1 s, not 180 s.",
    ),
    "rq": System(
        "RQ",
        ("rq",),
        "redis",
        default={"retries": 0, "with_scheduler": False, "job_timeout": TIMEOUT_SECONDS},
        safer={"retries": ATTEMPTS - 1, "with_scheduler": True},
        safer_words="retries twice, and runs the scheduler",
        caveat="A job's heartbeat lasts 4 s here, not 90 s. The cleanup that finds expired heartbeats runs "
        "continuously, instead of about every 10 minutes. Only the slow job has a job_timeout.",
    ),
    "dramatiq": System(
        "Dramatiq",
        ("dramatiq",),
        "redis",
        default={"maintenance_chance": 1000, "time_limit": 600_000},
        safer={"maintenance_chance": 1_000_000},
        safer_words="checks for dead workers on every command, which only shortens this experiment and isn't "
        "recommended",
        caveat="Dramatiq checks for dead workers at random, on 1 command in 1,000. So a stuck job does come "
        "back, but on a quiet queue that takes minutes. A worker counts as dead after "
        f"{TIMEOUT_SECONDS} s here, not 60 s. A job gets 2 retries, not 20, and each waits about 1 s.",
    ),
    "huey": System(
        "huey",
        ("huey",),
        "",
        default={"retries": 0, "processes": False, "enqueue_if_interrupted": False},
        safer={"retries": ATTEMPTS - 1, "processes": True, "enqueue_if_interrupted": True},
        safer_words="retries twice, works in a child process, and puts an interrupted task back",
        caveat="This is huey on SQLite.",
    ),
    "sqs": System(
        "SQS (mock)",
        ("moto", "boto3"),
        "moto",
        default={"visibility_timeout": TIMEOUT_SECONDS, "heartbeat": False, "max_receive_count": 0},
        safer={"heartbeat": True, "max_receive_count": ATTEMPTS},
        safer_words="renews the timeout while it works, and makes a dead letter after three deliveries",
        caveat="This is moto, a mock of SQS on your machine; AWS itself isn't called. "
        f"Unless you set it, visibility_timeout is {TIMEOUT_SECONDS} s here. SQS's own default is 30 s.",
    ),
    "jobkit": System(
        "jobkit",
        ("jobkit",),
        "",
        default={"lease": TIMEOUT_SECONDS, "max_attempts": ATTEMPTS, "check_cancelled": False},
        safer={"check_cancelled": True},
        safer_words="checks that it still holds the lease, right before the effect",
        caveat=f"Unless you set them, the lease is {TIMEOUT_SECONDS} s here, not 30 s, and a job gets "
        f"{ATTEMPTS} attempts, not 20. The zombie freezes after its check, so the check can't stop it.",
    ),
}


def find(kind: str, name: str, known: Mapping[str, T]) -> T:
    """Return an experiment, system or setting by name, or raise a `ValueError` that lists the names."""
    if name not in known:
        close = get_close_matches(str(name).lower(), known, n=1)
        near = f" Did you mean {close[0]}?" if close else ""
        raise ValueError(f"There is no {kind} {name!r}.{near} Choose from: {', '.join(known)}.")
    return known[name]
