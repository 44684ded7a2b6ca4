"""An error about a wrong id or token names the likely mistake, in every store and over HTTP."""

import pytest

from jobqueue import StaleTokenError, UnknownJobError
from tests.contract.observations import REPORTS, polled

pytestmark = pytest.mark.over_http

CALLS = {**REPORTS, "release": lambda queue, job_id, token: queue.release(job_id, token)}
every_call = pytest.mark.parametrize("call", CALLS.values(), ids=CALLS.keys())
SWAPPED = "no job has the id 'J1:1': that is a lease's token; pass the job's id, 'J1', as the first argument"


@pytest.fixture
def lease(queue):
    queue.submit("mail")
    return polled(queue)


@every_call
def test_swapped_arguments_are_named(queue, lease, call):
    with pytest.raises(UnknownJobError) as error:
        call(queue, lease.token, lease.job_id)
    assert (str(error.value), error.value.job_id) == (SWAPPED, lease.token)


@pytest.mark.parametrize("name", ["complete_many", "fail_many"])
def test_swapped_values_in_a_batch_are_named(queue, lease, name):
    (error,) = getattr(queue, name)([(lease.token, lease.job_id)])
    assert (type(error), str(error)) == (UnknownJobError, SWAPPED)


@pytest.mark.parametrize("job_id", ["mail", "1", "j1", "a/b", "mail:1"])
def test_a_malformed_id_gets_an_example(queue, job_id):
    with pytest.raises(UnknownJobError, match=r": expected an id such as 'J12', as returned by submit$"):
        queue.view(job_id)


@pytest.mark.not_over_http("a token for some tenants isn't told how many jobs there are")
def test_only_a_job_that_may_have_existed_is_blamed_on_keep_finished(queue):
    queue.cancel(queue.submit("mail"))
    queue.prune(keep=0)
    with pytest.raises(UnknownJobError, match=r"'J1': 1 submitted so far; if keep_finished is set, old"):
        queue.view("J1")
    with pytest.raises(UnknownJobError, match=r"'J2': 1 submitted so far; check that the job was submitted to"):
        queue.view("J2")


@every_call
def test_a_whole_lease_is_told_which_field_to_pass(queue, lease, call):
    with pytest.raises(TypeError, match=r"^job_id: expected a str, found Lease; pass its \.job_id$"):
        call(queue, lease, lease.token)
    with pytest.raises(TypeError, match=r"^token: expected a str, found Lease; pass its \.token$"):
        call(queue, lease.job_id, lease)


def test_other_records_get_advice_only_if_they_have_the_field(queue):
    submission = queue.submit_once("key", "mail")
    view = queue.view(submission.job_id)
    with pytest.raises(TypeError, match=r"found Submission; pass its \.job_id$"):
        queue.view(submission)
    with pytest.raises(TypeError, match=r"found JobView; pass its \.id$"):
        queue.cancel(view)
    with pytest.raises(TypeError, match=r"^token: expected a str, found JobView$"):
        queue.complete(view.id, view)
    with pytest.raises(TypeError, match=r"^job_id: expected a str, found int$"):
        queue.view(1)


@every_call
@pytest.mark.parametrize(
    ("token", "ending"),
    [
        ("worker-a", r"until \d+; the second argument must be the token of the lease that poll returned$"),
        ("J2:1", r"until \d+; the token that you passed belongs to a different job, J2$"),
        ("J1:7", r"until \d+$"),
    ],
)
def test_only_a_token_that_cannot_be_this_jobs_gets_advice(queue, lease, call, token, ending):
    with pytest.raises(StaleTokenError, match=ending):
        call(queue, lease.job_id, token)
