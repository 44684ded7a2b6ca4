"""The definitions of general job queue terms and of the kit's own terms.

The glossary, the lessons' links and the missions' "Words" section use them.
"""

from typing import NamedTuple


class Term(NamedTuple):
    """A term's definition, and the name of the lesson that teaches it, if any."""

    meaning: str
    lesson: str | None = None


FIELD = {
    "acknowledge": Term(
        'To tell the queue that a job is done, or "ack" for short. In jobkit, a worker calls `complete`.',
        "life_of_a_job",
    ),
    "admission control": Term(
        "Rejecting new jobs while too many are already waiting.", "capacity_and_overload"
    ),
    "aging": Term(
        "Moving a job to a higher priority class after it has waited for a while, so that it can't wait "
        "forever.",
        "priorities_and_fairness",
    ),
    "at least once": Term(
        "The queue keeps delivering a job until it succeeds or runs out of attempts, so the job can run "
        "more than once. If every delivery is lost on its way to a worker, the job becomes a dead letter "
        "without ever running.",
        "zombies_and_fencing",
    ),
    "attempt": Term(
        "One try at running a job. It starts when a worker gets the job, and ends when the worker reports"
        " or the lease expires. The retry policy limits the number of attempts.",
        "life_of_a_job",
    ),
    "backlog": Term("The jobs that are waiting for a worker.", "capacity_and_overload"),
    "backoff": Term(
        "The delay between a failed attempt and the next attempt. The delay grows with each failure.",
        "backoff_and_jitter",
    ),
    "backpressure": Term(
        "A full queue makes its producers slow down, by rejecting their new jobs.", "capacity_and_overload"
    ),
    "broker": Term(
        "The server that stores the jobs, such as Redis or RabbitMQ for Celery.", "your_first_real_job"
    ),
    "checkpoint": Term(
        "A long job's saved progress, from which the next attempt can continue.",
        "is_your_job_safe",
    ),
    "circuit breaker": Term(
        "A mechanism that stops all calls to a failing service, and tries again later.", "capacity_and_overload"
    ),
    "claim": Term(
        "To take a job for one worker, so that no other worker gets it. In a database, `poll` claims a "
        "job by updating its row."
    ),
    "dead letter": Term(
        "A job that the queue has stopped retrying. It stays in the queue until a person decides what to "
        "do with it.",
        "dead_letters",
    ),
    "deadline": Term("The time from which a job is no longer worth starting.", "redrive"),
    "delivery": Term(
        "Giving a job to a worker. Each delivery starts a new attempt and a new lease.",
        "zombies_and_fencing",
    ),
    "dispatch limit": Term(
        "A limit on a job type's running jobs, which drops after failures and rises after successes."
    ),
    "fencing": Term(
        "Rejecting calls from a worker whose token is out of date, so that a zombie can't overwrite newer"
        " work.",
        "zombies_and_fencing",
    ),
    "generation": Term(
        "How many times a job has been delivered to a worker. This number is part of each token, and is "
        "never reset.",
        "zombies_and_fencing",
    ),
    "grace period": Term(
        "In a graceful shutdown, the time that a worker gives its running jobs to finish.", "running_it"
    ),
    "handler": Term(
        "The function that you write to run one type of job. Celery calls it a task.", "start_here"
    ),
    "heartbeat": Term(
        "A call that a worker makes at regular intervals to renew its lease and show that it's alive.",
        "heartbeats",
    ),
    "idempotency key": Term(
        "A string that identifies one operation, such as a payment. If a system gets the same key several"
        " times, it performs the operation only once.",
        "is_your_job_safe",
    ),
    "idempotent": Term(
        "An operation is idempotent if doing it twice has the same effect as doing it once.",
        "zombies_and_fencing",
    ),
    "jitter": Term(
        "Random variation in the backoff, so that jobs that failed at the same time don't all retry at "
        "the same time.",
        "backoff_and_jitter",
    ),
    "job": Term("A piece of work to be done later. Each job has a type and a payload.", "start_here"),
    "lease": Term(
        "A worker's exclusive, time-limited hold on a job. After the lease expires, another worker can "
        "get the job.",
        "leases_and_expiry",
    ),
    "outbox": Term(
        "A database table of jobs that still have to be submitted. You add a row to it in the same "
        "transaction that saves your data.",
        "submitting_safely",
    ),
    "payload": Term("The data that a job carries for its handler, such as an order's id.", "start_here"),
    "permanent failure": Term(
        "An error that retrying can't fix. The job immediately becomes a dead letter.", "dead_letters"
    ),
    "poison job": Term(
        "A job that fails, or crashes its worker, on every attempt. Also called a poison message.",
        "dead_letters",
    ),
    "poll": Term("To ask the queue for the next job. Workers do this in a loop.", "life_of_a_job"),
    "priority": Term(
        "A number that says how urgent a job is. With strict scheduling, the ready job with the highest "
        "priority always goes first. With fair scheduling, which `open_queue` uses by default, lower "
        "priorities also get a share of the workers.",
        "priorities_and_fairness",
    ),
    "producer": Term("A program that submits jobs, such as your web app.", "durability_and_idempotency"),
    "race condition": Term(
        "A bug that appears only when two threads happen to run their steps in a particular order.",
        "exactly_one_worker",
    ),
    "ready": Term(
        "A pending job is ready once its scheduled time has been reached. `poll` returns only ready jobs.",
        "life_of_a_job",
    ),
    "redrive": Term(
        "To put a dead letter back in the queue with a new set of attempts, usually after fixing the cause.",
        "redrive",
    ),
    "release": Term(
        "To give an unfinished job back to the queue, without using up one of its attempts.", "running_it"
    ),
    "renew": Term("To ask the queue for more time before a lease expires.", "heartbeats"),
    "retry budget": Term(
        "A limit on how many retries may run at the same time, relative to the number of first attempts.",
        "capacity_and_overload",
    ),
    "retry storm": Term(
        "A flood of retries that keeps a recovering system overloaded.", "capacity_and_overload"
    ),
    "starvation": Term(
        "A job starves if it never gets a worker, because other jobs always go first.",
        "priorities_and_fairness",
    ),
    "sweep": Term(
        "The step in which the queue looks for expired leases and missed deadlines, and updates those jobs.",
        "leases_and_expiry",
    ),
    "tenant": Term("One of several customers who share a queue.", "priorities_and_fairness"),
    "token": Term(
        "A string, such as J1:2, that identifies one lease on a job. A worker must pass its token when it"
        " reports.",
        "leases_and_expiry",
    ),
    "transaction": Term(
        "A group of changes to a database that take effect together or not at all.", "is_your_job_safe"
    ),
    "visibility timeout": Term(
        "Another name for the length of a lease. During that time, other workers can't get the job.",
        "the_queue_you_use_at_work",
    ),
    "worker": Term("A program that takes jobs from the queue and runs their handlers.", "start_here"),
    "zombie": Term(
        "A worker that keeps working on a job, unaware that its lease has expired.", "zombies_and_fencing"
    ),
}
"""The terms that you'll also meet at work."""

KIT = {
    "answer": Term("The file in `answers/` that holds your code for an exercise."),
    "band": Term(
        "A priority class. The three bands are H (high), N (normal) and L (low).", "priorities_and_fairness"
    ),
    "board": Term("jobkit's local website. Start it with `make lab` or `jobkit board`."),
    "check": Term("One automatic test of your code in an exercise."),
    "crash test": Term(
        "A test that runs your job many times, injecting a crash or another fault at a different step "
        "each time.",
        "is_your_job_safe",
    ),
    "era": Term(
        "How many times a job has been redriven. After each redrive, the job's attempts are counted from "
        "1 again."
    ),
    "flagged for review": Term("In a teacher's grading report, the label for work to check by hand."),
    "free play": Term(
        "A one-minute simulation in which you try to break your own queue, by freezing or crashing its workers."
    ),
    "guarantee": Term(
        "A rule that the queue must never break. The simulator checks every guarantee after each event."
    ),
    "hand-out": Term("Another word for a delivery."),
    "known mistake": Term(
        "A common bug that an exercise recognizes from the failed checks, and has hints for."
    ),
    "live pages": Term("The board's dashboard for a real queue."),
    "live view": Term("An animation of your queue, shown in a notebook next to your code."),
    "manual clock": Term(
        "A clock that moves only when your code advances it.",
        "life_of_a_job",
    ),
    "mission": Term(
        "A challenge on the board. You get a queue with a bug, and try to expose the bug in as few moves "
        "as possible.",
        "heartbeats",
    ),
    "path": Term("The course, or a shortcut through it that has only some of its lessons and exercises."),
    "pay once": Term(
        "The step after task 3 of your own queue, in which you write a payment that is safe to run twice."
    ),
    "puzzle": Term("An ungraded problem in a lesson, which you solve by writing a few lines of code."),
    "receiver": Term(
        "The outside system that a job acts on, such as a bank or an email server.", "is_your_job_safe"
    ),
    "report": Term(
        "To tell the queue how an attempt ended, by calling `complete` or `fail`. A check's feedback on "
        "your code is also called a report."
    ),
    "request key": Term(
        "An idempotency key for `submit`. Submitting again with the same key doesn't create a second job.",
        "durability_and_idempotency",
    ),
    "run": Term(
        "One execution of your job in the crash test, with one combination of faults. The crash test's "
        "options call it a `story`."
    ),
    "store": Term("The place where a queue keeps its jobs: memory, an SQLite file or a PostgreSQL database."),
    "story": Term("An animation on the board that shows one kind of failure."),
    "task": Term("One step of an exercise, with its own checks. In Celery, the word means a handler or a job."),
}
"""The kit's own terms."""

TERMS = FIELD | KIT
