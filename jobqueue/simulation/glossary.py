"""The field's terms and the kit's own. The glossary, the lessons' links and missions' "Words" use these."""

from typing import NamedTuple


class Term(NamedTuple):
    """What a term means, and the number of the lesson that teaches it; None if no lesson does."""

    meaning: str
    lesson: str | None = None


FIELD = {
    "acknowledge": Term('To report that a job is done; "ack" for short. jobkit calls it `complete`.', "01"),
    "admission control": Term("The queue refuses new jobs while too many are waiting.", "10"),
    "aging": Term("A job moves up a band the longer it has been ready, so it can't wait forever.", "07"),
    "at least once": Term(
        "A job is handed out until it succeeds or dies, so it can run more than once. "
        "If no hand-out reaches a worker, it dies without running.",
        "03",
    ),
    "attempt": Term(
        "One try at a job, from its hand-out to its end. The retry policy limits their number.", "01"
    ),
    "backlog": Term("The jobs that are waiting for a worker.", "10"),
    "backoff": Term("The wait between a failed attempt and the next. It grows with each failure.", "04"),
    "backpressure": Term("A full queue tells its producers to slow down, by refusing their jobs.", "10"),
    "band": Term("A priority class: H is high, N normal, L low.", "07"),
    "broker": Term("The server that keeps the jobs, such as Redis or RabbitMQ for Celery.", "01b"),
    "checkpoint": Term("A note of how far a long job got. The next attempt continues from there.", "08b"),
    "circuit breaker": Term("It stops all calls to a failing service, and tries again later.", "10"),
    "dead letter": Term("A job that the queue has given up on. It waits for an operator.", "05"),
    "deadline": Term("The instant from which a job is no longer worth starting.", "05b"),
    "fencing": Term(
        "Refusing a worker whose token is out of date, so a zombie can't overwrite newer work.", "03"
    ),
    "generation": Term(
        "How often a job has been handed out. It's the number in a token, and never resets.", "03"
    ),
    "grace period": Term(
        "In a graceful shutdown, the time that a worker gives its running jobs to finish.", "11"
    ),
    "handler": Term("Your function that does one type of job. Celery calls it a task.", "00"),
    "heartbeat": Term("A worker renews its lease at regular times, to show that it's still working.", "02b"),
    "idempotency key": Term(
        "A name for one operation. The receiver does it once, however often it's asked.", "08b"
    ),
    "idempotent": Term("Doing it twice has the same effect as doing it once.", "03"),
    "jitter": Term("Randomness in the backoff, so jobs that failed together don't retry together.", "04"),
    "job": Term("One piece of work to do later: a type, and a payload.", "00"),
    "lease": Term("The time for which a worker holds a job. When it expires, others can get the job.", "02"),
    "outbox": Term("A table of jobs to submit, written in the same transaction as your data.", "08c"),
    "payload": Term("The data that a job carries for its handler, such as an order's id.", "00"),
    "permanent failure": Term("An error that no retry can cure. The job becomes a dead letter at once.", "05"),
    "poison job": Term("A job that fails, or crashes its worker, in every attempt.", "05"),
    "poll": Term("A worker asks the queue for a job.", "01"),
    "priority": Term(
        "A job's urgency. In strict order, the ready job with the highest number goes first. In fair order, "
        "the default of `open_queue`, lower priorities get a share too.",
        "07",
    ),
    "producer": Term("The program that submits jobs, such as your web app.", "08"),
    "race condition": Term("A bug that shows only when two threads take their steps in a certain order.", "06"),
    "ready": Term("A pending job is ready once its time has come. Only ready jobs are handed out.", "01"),
    "receiver": Term("The system on which a job has its effect, such as a bank or a mail server.", "08"),
    "redrive": Term("An operator gives a dead letter a new set of attempts.", "05b"),
    "release": Term("A worker gives a job back to the queue, and the attempt doesn't count.", "11"),
    "renew": Term("A worker asks for more time before its lease expires.", "02b"),
    "request key": Term("An idempotency key for a submit: sending it again adds no duplicate job.", "08"),
    "retry budget": Term("A limit on how many retries run at once, compared with first attempts.", "10"),
    "retry storm": Term("So many retries at once that they keep a recovering system down.", "10"),
    "starvation": Term("A job never gets its turn, because others keep going first.", "07"),
    "sweep": Term(
        "The queue ends the leases that have expired, and applies the deadlines that have passed.", "02"
    ),
    "tenant": Term("A customer who shares the queue with others.", "07"),
    "token": Term("A lease token names one hand-out, such as J1:2. A worker shows it when it reports.", "02"),
    "transaction": Term("Changes to a database that take effect together, or not one of them.", "08b"),
    "visibility timeout": Term(
        "Another name for a lease: the time for which other workers can't see a job.", "12"
    ),
    "worker": Term("A program that takes jobs from the queue and runs their handlers.", "00"),
    "zombie": Term("A worker that has lost its job and doesn't know it.", "03"),
}
"""The terms that you'll also meet at work."""

KIT = {
    "board": Term("The kit's web site, which `make lab` and `jobkit board` serve."),
    "check": Term(
        "One test of your answer to an exercise. It plays a script of calls and compares the results."
    ),
    "crash test": Term(
        "A test that runs your job many times, with a crash or another fault at each step.", "08b"
    ),
    "era": Term("How often a job has been redriven. Attempts count from 1 again in each era."),
    "free play": Term("A minute in which you try to break your own queue with the front page's buttons."),
    "guarantee": Term("A promise of the queue that the simulator checks after each event."),
    "hand-out": Term("One delivery of a job to a worker. It starts an attempt and a lease.", "03"),
    "known mistake": Term("A wrong idea that an exercise recognises by the checks that fail. It has hints."),
    "manual clock": Term("A clock that moves only when your code advances it, so nothing has to wait.", "01"),
    "mission": Term("A puzzle on the board: make a flawed queue break a guarantee in a few moves.", "02b"),
    "needs a look": Term("In grading, a case that jobkit leaves for the teacher to decide."),
    "path": Term("A choice of lessons and exercises, in the order in which to take them."),
    "pay once": Term("The step after task 3 of your own queue: you write a payment that is safe to run twice."),
    "run": Term("One try of your job in the crash test, with one choice of faults. Reports say `story`."),
    "story": Term("An animation of one failure, with a question, captions and an answer."),
    "task": Term("One step of an exercise, with its own checks. In Celery, a task is a handler or a job."),
}
"""The kit's own terms."""

TERMS = FIELD | KIT
