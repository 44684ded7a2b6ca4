"""The moving pictures of the learner's own queue, in both its parts.

Each task of part one has a *scene*, in which the front page's workers use the learner's class. After a save,
the scene runs to its end in the answer's process, and the page plays its *frames*. Only in free play does the
answer stay loaded between requests.

    part_one.py      what happens in each scene of part one, and its captions
    world.py         the workers, the bank and the clock; records the frames
    answer_calls.py  calls the learner's class, and keeps what it returned
    remote_queue.py  sends those calls to the answer's process
    picture.py       lays out a frame in the front page's picture
    race.py          the last task's picture: two threads side by side
    pay_once.py      the scene of "Pay once", and the stub of the learner's `pay`
    statement.py     lists the bank's calls in that scene
    paying.py        the workers that call that `pay`, and a bank that detects duplicates by key
    payers.py        calls that `pay`, in the answer's process
    free_play.py     one minute with the front page's buttons: the presses, the captions and the goals
    plays.py         keeps each tab's free play, with its process, and replays its presses after a save
    playback.py      a browser tab's position in a scene
    part_two/        the scenes of part two, and its finale
"""
