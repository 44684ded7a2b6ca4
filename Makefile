# `make lab` and `make test` are all a learner needs; each sets up everything by itself.
SHELL := /bin/sh
VENV := .venv
BIN := $(VENV)/bin
FOR_LEARNERS := $(VENV)/for-learners
READY := $(VENV)/ready
OTHER_QUEUES := $(VENV)/other-queues
ESLINT := $(VENV)/eslint/node_modules
# Python finds the clone through a .pth file in .venv, unless that file is flagged as hidden. On a Mac, iCloud can flag it at any time.
# Elsewhere PYTHONPATH is a last resort, because with it a learner's queue.py in the clone replaces Python's.
FIND_KIT := [ "$$(uname)" != Darwin ] && $(BIN)/python -P -c 'import jobqueue' 2>/dev/null || export PYTHONPATH="$$PWD$${PYTHONPATH:+:$$PYTHONPATH}";
# Plugins are named: in a plugin that it finds by itself, pytest rewrites every module, once in each process.
# Each run gets a file with its tests' results and times, so that a rare failure's name isn't lost.
PYTEST = $(FIND_KIT) $(BIN)/python -m pytest --disable-plugin-autoload -p xdist -p timeout --need-tools \
  --junit-xml=.ci/results/$$(date +%Y%m%d-%H%M%S)-$@.xml
# One more process than there are processors (tests/conftest.py); a file's tests stay together, they share what was graded once. Files come
# in their own order: by the number of tests, those with few and long ones would come last, and one process alone be busy.
SIDE_BY_SIDE := -n auto --dist loadfile --no-loadscope-reorder

STYLE_SHEETS := $(wildcard webui/static/*.css) exercises/classroom/formats/page.css webui/own/frame.css $(wildcard webui/jupyter/lab_extensions/*/static/*.css)
CSS_BEAUTIFY := $(BIN)/css-beautify --indent-size 2 --end-with-newline

# Lessons, boards and answers run in hundreds of Pythons: without this each would compile all of it again.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
SAID := plan-fast plan-test plan-check-commit plan-check plan-check-long
.PHONY: $(SAID) help lab fast test slow check-commit check check-long coverage mutants format lint types notebooks-clean verify docs picture bench constraints clean

help: ## list what make can do
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  make \1|\2/' | awk -F'|' '{printf "%-22s %s\n", $$1, $$2}'

lab: $(FOR_LEARNERS) ## the board and the lessons in your browser, until Ctrl-C; or only the link: ARGS=--no-browser
	@$(FIND_KIT) $(BIN)/jobkit lab $(ARGS)

fast: | plan-fast $(READY) ## the core, the contract in memory and the rules of the project
	@$(PYTEST) -n 2 --dist loadfile --no-loadscope-reorder -p no:unraisableexception -m "not long and not slow and not store" \
	  --ignore tests/contract/test_schedules.py tests/project/test_architecture.py tests/project/test_texts.py tests/project/test_manual.py tests/contract

test: | plan-test $(READY) ## the quicker tests, in about 6 minutes (browser tests are skipped where there is no Chromium)
	@$(PYTEST) $(SIDE_BY_SIDE) -m "not long and not slow"

slow: $(OTHER_QUEUES) ## the tests of a folder or a file, with the slow ones: TESTS=tests/http
	@ls -d tests $(filter tests/%,$(subst ::, ,$(TESTS))) >/dev/null   # xdist would not name a mistyped path
	@$(PYTEST) $(SIDE_BY_SIDE) -m "not long" $(TESTS)

check-commit: | plan-check-commit $(OTHER_QUEUES) ## CI's check of each commit: lint, types, make test, then a part of the slow tests
	@$(MAKE) --no-print-directory -j2 lint types notebooks-clean
	@$(MAKE) --no-print-directory test
	@$(PYTEST) $(SIDE_BY_SIDE) -m "slow and not weekly and not long" --durations=25

check: | plan-check $(OTHER_QUEUES) ## CI's check of each week and release: all but the heavy runs
	@$(MAKE) --no-print-directory -j2 lint types notebooks-clean
	@$(FIND_KIT) $(BIN)/jobkit verify
	@$(PYTEST) $(SIDE_BY_SIDE) -m "not long" --durations=25

check-long: | plan-check-long $(OTHER_QUEUES) ## the heavy runs: soaks, long walks, many seeds
	@$(PYTEST) -n auto -vv -m long --timeout=0 --durations=0 --durations-min=1

coverage: $(READY) ## the branches of the queue in memory that its contract tests don't take
	@$(BIN)/coverage run -m pytest -m "not long and not store" --ignore tests/contract/test_schedules.py tests/contract
	@$(BIN)/coverage report

mutants: $(READY) ## the small changes to source files that no test notices: FILES=jobqueue/retry.py
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --group mutants -c constraints.txt
	@$(BIN)/python -m tests.project.mutants $(FILES) --tests $(TESTS)

# Said first of all, before .venv is set up: nobody should wait without knowing for what.
plan-fast:
	@echo "The core, the contract in memory and the project's rules: about 30 seconds on two processors."
plan-test:
	@echo "The tests: about 6 minutes on two processors. They are collected first, then each is a dot."
plan-check-commit:
	@echo "Form, lint, types, notebooks, make test, then a part of the slow tests: about 48 minutes on two processors."
plan-check:
	@echo "Form, lint, types, notebooks, exercises, then all tests but the heavy runs: about 100 minutes on two processors."
plan-check-long:
	@echo "The heavy runs: about 90 minutes on two processors. Each is named with its rule."

format: $(READY) ## put the code in its usual form
	@$(BIN)/ruff format .
	@$(BIN)/ruff check --fix --quiet .
	@$(BIN)/djlint --reformat --quiet --warn webui/templates
	@$(CSS_BEAUTIFY) --replace $(STYLE_SHEETS) >/dev/null

lint: $(READY) $(ESLINT) ## check formatting and spelling, and run the linters; needs npm
	@$(BIN)/ruff format --check --quiet . || { echo "Not in its usual form: run 'make format'."; exit 1; }
	@$(BIN)/ruff check --quiet .
	@$(BIN)/djlint --check webui/templates || { echo "Not in its usual form: run 'make format'."; exit 1; }
	@for file in $(STYLE_SHEETS); do \
	  $(CSS_BEAUTIFY) $$file | cmp -s - $$file || { echo "$$file is not in its usual form: run 'make format'."; exit 1; }; \
	done
	@NODE_PATH=$(abspath $(ESLINT)) $(ESLINT)/.bin/eslint --no-error-on-unmatched-pattern jobqueue webui notebooks exercises tests
	@$(BIN)/codespell

types: $(READY) ## run mypy
	@$(BIN)/mypy --no-error-summary

notebooks-clean: $(READY) ## check that the notebooks have no outputs
	@$(BIN)/nbstripout --keep-id --verify notebooks/*.ipynb || { echo "Notebooks are kept without outputs: run 'nbstripout --keep-id notebooks/*.ipynb'."; exit 1; }

verify: $(READY) ## prove that each exercise tells right answers from wrong ones; or some: EXERCISES=your_own_queue
	@$(FIND_KIT) $(BIN)/jobkit verify $(EXERCISES)

docs: $(READY) ## write the generated parts of the manual
	@$(BIN)/python -m tests.project.readme_blocks

picture: $(READY) ## record the manual's pictures and the first lesson's; needs Chromium
	@$(BIN)/python -m tests.project.film
	@$(BIN)/python -m tests.project.first_picture

bench: $(READY) ## measure what is promised about cost, and how long a user waits
	@$(BIN)/python tests/benchmarks/core_cost.py
	@$(BIN)/python tests/benchmarks/selection_cost.py
	@$(BIN)/python tests/benchmarks/store_cost.py
	@$(BIN)/python tests/benchmarks/crash_test_cost.py
	@$(BIN)/python tests/benchmarks/front_page.py
	@$(BIN)/python tests/benchmarks/own_board.py
	@$(BIN)/python tests/benchmarks/https_cost.py
	@$(BIN)/python -m tests.benchmarks.waits

constraints: $(READY) ## choose new versions for constraints.txt
	@$(BIN)/python -m pip install --quiet uv
	@{ echo "# The versions that every check runs with. Remake: make constraints"; \
	  $(BIN)/uv pip compile --quiet --universal --python-version 3.11 --all-extras --group dev --group libraries --no-annotate --no-header pyproject.toml; } > constraints.new
	@mv constraints.new constraints.txt

clean: ## remove the virtual environment and what tools left behind
	rm -rf $(VENV) .ci/results .pytest_cache .mypy_cache .ruff_cache .hypothesis .jobkit-cache .coverage

# Celery and the others are large, and only the slow tests of `jobkit compare`, the crash test and the worker need them.
$(OTHER_QUEUES): $(READY)
	@echo "Adding the libraries for the slow tests to $(VENV), once ..."
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile -e '.[compare,django]' --group libraries -c constraints.txt
	@touch $@

# Version 9 still runs on Debian 12's Node.js.
$(ESLINT): | $(READY)
	@command -v npm >/dev/null || { echo "ESLint needs Node.js and npm, and found no npm. Install them."; exit 1; }
	@npm install --loglevel=error --no-audit --no-fund --prefix $(VENV)/eslint eslint@9.39.1 @eslint/js@9.39.1 globals@16.5.0

# All that the tests and the linters need.
$(READY): pyproject.toml constraints.txt
	@rm -f $@
	@$(MAKE) --no-print-directory $(FOR_LEARNERS)
	@echo "Adding the tools for tests to $(VENV), once ..."
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --group dev -c constraints.txt
	@$(BIN)/python -c 'import hypothesis'
	@touch $@

# A stamp, so that a second run starts at once; removed first, so that a broken install is not taken for done.
# pip compiles nothing: that takes longer than the install, and most of those files are never imported.
# An upgrade keeps the Python that .venv has: another would only rewrite its settings, and the two don't mix.
$(FOR_LEARNERS): pyproject.toml constraints.txt
	@rm -f $@
	@python=""; \
	for p in $(BIN)/python $(PYTHON) python3.13 python3.12 python3.11 python3 python3.14 python3.15 python; do \
	  if "$$p" -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 11))' >/dev/null 2>&1; then python="$$p"; break; fi; \
	done; \
	if [ -z "$$python" ]; then echo "jobkit needs Python 3.11 or newer, and found none. Install it (on Debian and Ubuntu with the package python3-venv), or say where it is: make lab PYTHON=/path/to/python3"; exit 1; fi; \
	echo "Setting up in $(VENV), once; this takes one to three minutes ..."; \
	"$$python" -m venv $(VENV) && \
	$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --upgrade 'pip>=25.1' && \
	$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile -e '.[postgres,jupyter,demo,django]' -c constraints.txt
	@$(BIN)/python -m compileall -qq jobqueue exercises webui   # an answer's process can't save what it compiles
	@$(BIN)/python -c 'import webui.app, webui.cli, pytest'   # compiles what is used most
	@touch $@
