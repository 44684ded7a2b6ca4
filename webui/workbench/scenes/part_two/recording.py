"""Records a scene of part two.

If the learner's class has the task's fix, the scene also runs without it, for the picture's "Before" row.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from exercises.course import FINALE
from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.workspace import host
from jobqueue import ManualClock, RetryPolicy
from webui.workbench.scenes.part_one import CANNOT_RUN, POLICY, play, why_it_cannot_run
from webui.workbench.scenes.part_two import herd, scenes
from webui.workbench.scenes.part_two.bad_day import bad_day
from webui.workbench.scenes.part_two.calls import FEATURES, GrownCalls
from webui.workbench.scenes.part_two.world import GrownWorld
from webui.workbench.scenes.world import Caption, Frame


class Scene(NamedTuple):
    """A scene's function, and the queue features that it uses.

    The last feature is the fix that the task adds.
    """

    acts: Callable[[GrownWorld], Caption]
    features: tuple[str, ...]
    policy: RetryPolicy = POLICY


SCENES = {
    "1": Scene(scenes.slow_job, ("renew",)),
    "2": Scene(scenes.flood, ("cycle",)),
    "3": Scene(scenes.album, ("cycle", "tenant")),
    "4": Scene(scenes.retry_herd, ("jitter",), herd.POLICY),
    "5": Scene(scenes.lost_reply, ("tenant", "request_key")),
    "6": Scene(scenes.power_cut, ("store",)),
    FINALE: Scene(bad_day, FEATURES),
}
"""The scenes, by the name of their step."""


def record_step(exercise: Exercise, answer: Answer, step: str, paying: Answer | None = None) -> list[Frame]:
    """Return the frames of a step's scene. `paying` is an answer whose `pay` the workers use."""
    scene = SCENES[step]

    def run(features: Iterable[str]) -> GrownWorld:
        clock = ManualClock()
        session.begin_check(step)
        world = GrownWorld(GrownCalls(session, clock, scene.policy, features), clock, paying)
        play(scene.acts, world)
        return world

    with host() as answers_host:
        session = AnswerSession(exercise, answer, answers_host)
        try:
            world = run(scene.features)
            is_compared = step == FINALE or scene.features[-1] in world.queue.features
            before = run([]).frames[-1] if is_compared else None
        except CANNOT_RUN as problem:
            return [Frame(why_it_cannot_run(problem, session), printed=session.printed())]
    return [replace(frame, before=before) for frame in world.frames]
