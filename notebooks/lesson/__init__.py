"""What the lessons call: `import lesson`, then `lesson.predict`, `lesson.timeline` and the other names below.

Nothing is computed here. The queue decides, `jobqueue.simulation` describes its events, and this package only
chooses how a notebook shows them. Every picture has words too, for a terminal and for screen readers.

    questions.py    `predict`, `reveal` and `quiz`; their texts are in `notebooks/feedback/`
    views.py        a run as a timeline, as sentences or as a diagram; the kit's code; the board in a frame
    scenes.py       pictures in the stage's language, above a guess and after it; scene.css has their looks
    charts.py       bars and tiles
    drawings.py     pictures made of boxes
    tiny_queue.py   a queue that is small enough to change in a cell
    display.py      `Shown`, cards and sliders: what every output is made of
    progress.py     `course` and `finish`: the learner's path, and the next lesson
    magic.py        `%%exercise`; exercise_report.py has its Hint button, and the link to an exercise
    definitions.py  defines an answer's classes and functions in the kernel
    cell_errors.py  explains a cell that ran twice or out of order; startup.py turns that on in a new kernel
    endings.py      explains, from the queue, why a changed lesson can't go on
    workplace.py    the folder with the learner's answers
    imports.py      keeps a learner's files from replacing the kit's packages
    runner.py       runs a lesson without Jupyter, for its page and for the tests
    released.py     what learners' copies of older lessons call
    props/          what only one lesson needs
"""

from lesson import imports  # noqa: F401 - first: it keeps a learner's files from replacing the kit's packages

# isort: split
from jobqueue.simulation.units import seconds
from lesson.cell_errors import explain_errors
from lesson.charts import bars, tiles
from lesson.display import Drag, Shown, drag, shell
from lesson.drawings import crashes, parts, rounds
from lesson.endings import explain
from lesson.exercise_report import exercise_link
from lesson.magic import register
from lesson.progress import course, finish
from lesson.props.l00_follow import follow
from lesson.props.l00_recording import replay
from lesson.props.l00_setup import installed, problems, slow_report, three_programs, two_requests
from lesson.props.l00_worker import fresh_folder, start
from lesson.props.l01b_shop import DjangoShop
from lesson.props.l06_threads import meeting, race, two_threads
from lesson.props.l08_processes import PostOffice
from lesson.props.l08b_shop import Bank, Cache, shop_database, verdict, without_advice
from lesson.props.l08c_submitting import Shop, judge_producer
from lesson.props.l09_sessions import Sessions, recorded_claims
from lesson.props.l10_load import load, load_chart
from lesson.props.l12_other_queues import all_real_runs, real_run, real_runs, real_task
from lesson.props.l13_design import DesignRound
from lesson.props.l13_partitions import Partitions
from lesson.questions import Box, Quiz, Reveal, predict, quiz, reveal
from lesson.released import compare
from lesson.scenes import scene, setup
from lesson.tiny_queue import TinyQueue, own, play
from lesson.views import (
    attempt,
    board,
    code,
    done_by,
    facts,
    got,
    life,
    load_lab,
    mission,
    read_more,
    same,
    scenario,
    story,
    timeline,
)

__all__ = [
    "Bank",
    "Box",
    "Cache",
    "DesignRound",
    "DjangoShop",
    "Drag",
    "Partitions",
    "PostOffice",
    "Quiz",
    "Reveal",
    "Sessions",
    "Shop",
    "Shown",
    "TinyQueue",
    "all_real_runs",
    "attempt",
    "bars",
    "board",
    "code",
    "compare",
    "course",
    "crashes",
    "done_by",
    "drag",
    "exercise_link",
    "facts",
    "finish",
    "follow",
    "fresh_folder",
    "got",
    "installed",
    "judge_producer",
    "life",
    "load",
    "load_chart",
    "load_lab",
    "meeting",
    "mission",
    "own",
    "parts",
    "play",
    "predict",
    "problems",
    "quiz",
    "race",
    "read_more",
    "real_run",
    "real_runs",
    "real_task",
    "recorded_claims",
    "replay",
    "reveal",
    "rounds",
    "same",
    "scenario",
    "scene",
    "seconds",
    "setup",
    "shop_database",
    "slow_report",
    "start",
    "story",
    "three_programs",
    "tiles",
    "timeline",
    "two_requests",
    "two_threads",
    "verdict",
    "without_advice",
]

_SHELL = shell()
register(_SHELL)
if _SHELL is not None:
    _SHELL.register_magic_function(DjangoShop.write, "cell", "shop")
explain_errors(_SHELL, explain)
