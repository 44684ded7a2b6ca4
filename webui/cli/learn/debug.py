"""Runs a check under a debugger for `jobkit check --debug` and `pytest --pdb`, and prints instructions."""

from exercises.checking import TIME_PASSES
from exercises.grader.debugging import DebugPlan, DebugSession
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line, wrap_lines
from exercises.grader.reports import format_failed_check
from exercises.grader.running import has_editor_debugger
from exercises.grader.running import run as run_all_checks
from webui.cli.terminal import say, show

_PDB_KEYS = "pdb: n next line, s step in, p NAME print, ll list, c continue, q quit."


def debug_answer(exercise: Exercise, answer: AnswerFile, text: bytes) -> None:
    """Choose one of an answer's checks, print its script, and run it under the debugger.

    No progress is saved.
    """
    result = run_all_checks(exercise, text, answer.path, helpers=answer.helpers(text))
    session = DebugSession(exercise, answer, text)
    plan = session.choose_plan(result)
    show(wrap_lines(plan.check.promise, "strong"))
    show(format_failed_check(plan.check, result))
    debug_check(session, plan)


def debug_check(session: DebugSession, plan: DebugPlan) -> bool:
    """Run one check under the debugger, and return False if the learner quit."""
    say()
    show([Line(f"Debugging {plan.check.name}. No time limits apply, and you earn no points.", "strong")])
    say(_describe_first_breakpoint(plan))
    if not has_editor_debugger():
        show([Line(_PDB_KEYS, "quiet")])
    say()
    ending = session.run(plan, announce=_print_call)
    if ending is not None:
        say()
        show(wrap_lines(ending))
    return ending is not None


def _print_call(call: str) -> None:
    if not call.endswith(TIME_PASSES):  # the next call shows the new time
        say(f"  {call}")


def _describe_first_breakpoint(plan: DebugPlan) -> str:
    if plan.stop_at is None:
        return "The debugger stops at your breakpoint."
    if plan.is_job:
        return "The debugger stops at the start of each attempt of your job."
    if plan.check.trace and not plan.is_marked:
        return (
            "The debugger stops at the start of the last call to your code. To stop earlier, add breakpoint()."
        )
    if plan.check.trace:
        return 'The debugger stops at the start of the call marked "here". To stop earlier, add breakpoint().'
    return "The debugger stops at the start of the check's first call."
