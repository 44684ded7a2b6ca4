"""The tags in `Line.tags`, which record facts about a step that the call's name doesn't show.

The hooks in auto/ set them, and the warnings and the advice are chosen by them.
A statement that writes also has its SQL verb as a tag, such as "UPDATE".
"""


class Tag:
    """The values of the tags.

    They are plain strings, because a test can read them from `trial.story`.
    """

    READ = "read"  # the call changes nothing

    # Statements of an ORM
    DJANGO = "django"
    SQLALCHEMY = "sqlalchemy"
    LOCKS = "locks"  # SELECT FOR UPDATE
    MANY_COLUMNS = "many columns"  # an UPDATE that sets more than one column
    RELATIVE = "relative"  # an UPDATE that computes its value, as in "SET stock = stock - 1"

    # Requests
    HTTP = "http"
    AWS = "aws"
    REPLACES = "replaces"  # a PUT or a DELETE, of which only the last one counts
    KEYED = "keyed"  # a write with an idempotency key
    UNKEYED = "unkeyed"  # a write without an idempotency key

    # Setting a key of Redis or a cache only if it's missing
    TAKES_LOCK = "takes lock"  # the key was missing
    FINDS_LOCK = "finds lock"  # the key already existed

    # Submitting a sub-task
    UNCOMMITTED = "uncommitted"  # the job has written rows, and hasn't committed them yet

    # Calls of something that the test watches by hand
    ORM = "orm"  # the watched object belongs to an ORM, so one call can run several statements
    COMPARED = "compared"  # the call reaches a hooked library, whose effects are compared
    TIMED = "timed"  # the call reads the simulated clock, as a lock with a timeout does
