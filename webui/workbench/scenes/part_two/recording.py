"""Records a scene of part two.

If the learner's class has the task's fix, the scene also runs without it, for the picture's "Before" row.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from exercises.course import FINALE
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import Answer, AnswerSession, open_host
from jobqueue import ManualClock, RetryPolicy
from webui.workbench.scenes.part_one import CANNOT_RUN_ERRORS, POLICY, build_cannot_run_caption, play_scene
from webui.workbench.scenes.part_two import herd, scenes
from webui.workbench.scenes.part_two.bad_day import play_finale
from webui.workbench.scenes.part_two.calls import FEATURES, PartTwoCalls
from webui.workbench.scenes.part_two.world import PartTwoWorld
from webui.workbench.scenes.world import Caption, Frame


class Scene(NamedTuple):
    """A scene's function, and the queue features that it uses.

    The last feature is the fix that the task adds.
    """

    acts: Callable[[PartTwoWorld], Caption]
    features: tuple[str, ...]
    policy: RetryPolicy = POLICY


SCENES = {
    "1": Scene(scenes.play_slow_job, ("renew",)),
    "2": Scene(scenes.play_priority_flood, ("cycle",)),
    "3": Scene(scenes.play_album_upload, ("cycle", "tenant")),
    "4": Scene(scenes.play_retry_herd, ("jitter",), herd.POLICY),
    "5": Scene(scenes.play_lost_reply, ("tenant", "request_key")),
    "6": Scene(scenes.play_power_cut, ("store",)),
    FINALE: Scene(play_finale, FEATURES),
}
"""The scenes, by the name of their step."""


def record_part_two_scene(
    exercise: Exercise, answer: Answer, step: str, paying: Answer | None = None
) -> list[Frame]:
    """Return the frames of a step's scene. `paying` is an answer whose `pay` the workers use."""
    scene = SCENES[step]

    def play_with_features(features: Iterable[str]) -> PartTwoWorld:
        clock = ManualClock()
        session.begin_check(step)
        world = PartTwoWorld(PartTwoCalls(session, clock, scene.policy, features), clock, paying)
        play_scene(scene.acts, world)
        return world

    with open_host() as answers_host:
        session = AnswerSession(exercise, answer, answers_host)
        try:
            world = play_with_features(scene.features)
            is_compared = step == FINALE or scene.features[-1] in world.queue.features
            before = play_with_features([]).frames[-1] if is_compared else None
        except CANNOT_RUN_ERRORS as problem:
            return [Frame(build_cannot_run_caption(problem, session), printed=session.printed())]
    return [replace(frame, before=before) for frame in world.frames]
