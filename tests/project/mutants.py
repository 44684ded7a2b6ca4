"""`make mutants`: mutmut makes small changes to source files, and this lists those that no test notices.

It works on a copy of the checkout, so you can go on editing.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parents[2]
PACKAGES = ("jobqueue", "exercises", "webui", "notebooks")
CONTRACT = ("tests/contract",)
COMMANDS = "tests/exercises/test_commands.py"
EDITOR = "tests/webui/test_editor.py"
ANSWERS = ("tests/exercises/test_answer_files.py", "tests/exercises/test_grown_copy.py", COMMANDS, EDITOR)
PROGRESS = (
    "tests/exercises/course/test_progress_file.py",
    "tests/exercises/course/test_portable.py",
    "tests/webui/test_one_way.py",
    COMMANDS,
)
DECISIONS = ("tests/webui/test_page_decisions.py",)
FILE_CHOICE = ("tests/exercises/classroom/test_file_choice.py", "tests/exercises/classroom/test_submissions.py")
OWN_TESTS = {
    "jobqueue/core.py": CONTRACT,
    "jobqueue/lifecycle.py": CONTRACT,
    "jobqueue/memory.py": (*CONTRACT, "tests/webui/test_own_board.py"),
    "jobqueue/retry.py": CONTRACT,
    "exercises/system/files.py": ANSWERS,
    "exercises/grader/judging/answers.py": ANSWERS,
    "webui/workbench/editing.py": (EDITOR, "tests/webui/test_site_board.py"),
    "webui/workbench/status.py": DECISIONS,
    "webui/workbench/guidance.py": DECISIONS,
    "webui/workbench/steps.py": DECISIONS,
    "webui/workbench/banner.py": DECISIONS,
    "exercises/classroom/learner_work/candidates.py": FILE_CHOICE,
    "exercises/classroom/learner_work/learner_files.py": FILE_CHOICE,
    "exercises/classroom/grading/comparison.py": FILE_CHOICE,
    "exercises/course/progress/portable.py": PROGRESS,
    "exercises/course/progress/progress_file.py": PROGRESS,
}
PYTEST_FLAGS = [
    "--disable-plugin-autoload",
    "-ptimeout",
    "--timeout=60",  # a mutant can loop forever
    "-pno:unraisableexception",
    "-pno:cacheprovider",
    "--assert=plain",
    "--tb=line",
    # mutmut runs pytest again in the same process, which would escape an id twice, and then not find its test.
    "-odisable_test_id_escaping_and_forfeit_all_rights_to_community_support=true",
]


def settings(files, tests):
    """Return mutmut's table for pyproject.toml."""
    mutated = sorted({Path(file).parts[0] for file in files})
    others = [package for package in PACKAGES if package not in mutated]
    table = {
        "source_paths": mutated,
        "only_mutate": files,
        "also_copy": [*others, "docs", *(page.name for page in ROOT.glob("*.md"))],
        "disable_mutation_types": ["string", "argument"],  # mostly the wording of messages
        "pytest_add_cli_args": PYTEST_FLAGS,
        "pytest_add_cli_args_test_selection": ["-m", "not long and not store and not unmutated", *tests],
        "pytest_add_cli_args_clean_run": ["--collect-only"],  # the run that maps tests to functions has passed
        "timeout_constant": 5.0,
    }
    return "\n[tool.mutmut]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in table.items())


def copy_checkout(copy):
    for folder in (*PACKAGES, "tests", "docs"):
        shutil.copytree(ROOT / folder, copy / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in (ROOT / "pyproject.toml", *ROOT.glob("*.md")):
        shutil.copy(file, copy)


def mutmut(copy, *arguments, output=subprocess.PIPE):
    command = [Path(sys.executable).with_name("mutmut"), *arguments]
    done = subprocess.run(command, cwd=copy, stdout=output, text=True, check=False)
    if done.returncode:
        sys.exit(f"mutmut {arguments[0]} has failed; see above.")
    return done.stdout


def report(copy):
    """Print the change of each mutant that no test has caught, and then each module's counts."""
    counts = Counter()
    for line in mutmut(copy, "results", "--all=true").splitlines():
        mutant, status = line.strip().split(": ")
        module = mutant.rpartition(".")[0]
        counts[module, status] += 1
        if status != "killed":
            print(mutmut(copy, "show", mutant))
    for (module, status), count in sorted(counts.items()):
        print(f"{module}: {count} {status}")


def files_and_tests(arguments):
    """Return the files to mutate and their tests. A slip ends here, as mutmut would name it late or never."""
    parser = argparse.ArgumentParser(usage='make mutants FILES="jobqueue/retry.py ..." [TESTS="tests/..."]')
    parser.add_argument("files", nargs="+", metavar="FILES", type=os.path.relpath)
    parser.add_argument("--tests", nargs="*", default=[], type=os.path.relpath)
    given = parser.parse_args(arguments)
    for path in given.files + given.tests:
        if not (ROOT / path.partition("::")[0]).exists():
            parser.error(f"There is no {path}.")
    for file in given.files:
        if (ROOT / file).is_dir():
            parser.error(f"{file} is a folder. Name its files.")
        if not file.endswith(".py") or Path(file).parts[0] not in PACKAGES:
            parser.error(f"{file} isn't a Python file in one of {', '.join(PACKAGES)}.")
        if not given.tests and file not in OWN_TESTS:
            parser.error(f"Name the tests of {file} in TESTS.")
    tests = given.tests or sorted({test for file in given.files for test in OWN_TESTS[file]})
    return given.files, tests


def main():
    files, tests = files_and_tests(sys.argv[1:])
    with TemporaryDirectory(prefix="jobkit-mutants-") as folder:
        copy = Path(folder)
        copy_checkout(copy)
        with (copy / "pyproject.toml").open("a", encoding="utf-8") as project:
            project.write(settings(files, tests))
        mutmut(copy, "run", "--max-children=1", output=None)
        report(copy)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit("\nStopped. Your files are unchanged.")
