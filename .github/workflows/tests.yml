# The lines of docs/install.md without make, on each system. It needs no secret, so it runs in a fork as it is.
name: tests

on:
  push:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 1" # Mondays, for the full and the long run

permissions:
  contents: read

jobs:
  systems:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.11", "3.14"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
      # In a virtual environment, as learners have it: on Windows its python.exe is only a launcher.
      - name: Make the environment
        run: |
          python -m venv .venv
          if [ "$RUNNER_OS" = Windows ]; then folder=Scripts; else folder=bin; fi
          echo "$GITHUB_WORKSPACE/.venv/$folder" >> "$GITHUB_PATH"
      - name: Install
        run: |
          python -m pip install --upgrade pip
          python -m pip install -e ".[postgres,jupyter,demo,django]" --group dev -c constraints.txt
      # With CI set, a missing browser or database server fails its tests. Here they are skipped, as for a learner.
      - name: Test
        run: env -u CI python -m pytest --need-tools -n auto --dist loadfile -m "not long and not slow"
      - name: Start JupyterLab and the board
        run: python -m pytest tests/project/test_other_machines.py
      - name: Verify the exercise with threads
        run: jobkit verify coding_round

  # The short run for each push. Once a week, and when started by hand, the full and the long run.
  everything:
    strategy:
      fail-fast: false
      matrix:
        run: ${{ fromJSON(contains('schedule workflow_dispatch', github.event_name) && '["full", "long"]' || '["commit"]') }}
    runs-on: ubuntu-latest
    container:
      image: python:3.13-bookworm # Debian, whose packages .ci/run installs
      # Docker's defaults forbid the namespaces and mounts that bubblewrap makes, and reap no orphaned process.
      options: --privileged --init
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # a test runs an earlier release's workers
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2 # for the other Pythons, and for RabbitMQ
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.run }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: results-${{ matrix.run }}
          path: .ci/results
          include-hidden-files: true
