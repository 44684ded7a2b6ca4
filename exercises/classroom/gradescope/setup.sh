#!/usr/bin/env bash
# Gradescope runs this once, when it builds the autograder's image.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
if [ -d "$here/source" ]; then source=$here/source; else source=$here; fi
venv=$source/venv

# The kit needs Python 3.11 or newer, and Gradescope's default image has 3.10.
has_venv=
for python in python3 python3.14 python3.13 python3.12 python3.11; do
    if "$python" -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null &&
        "$python" -m venv --clear "$venv"; then
        has_venv=yes
        break
    fi
done
if [ -z "$has_venv" ]; then
    python3 -m pip --version || { apt-get update && apt-get install -y python3-pip; }
    python3 -m pip install --target "$source/uv" uv
    rm -rf "$venv"
    "$source/uv/bin/uv" venv --seed --python 3.12 "$venv"
fi

# The grader needs only Python's own library. The wheel is named by its path: `jobkit` on PyPI isn't this kit.
"$venv/bin/python" -m pip install --no-index --no-deps "$source"/jobkit-*.whl
if [ -s "$source/requirements.txt" ]; then
    "$venv/bin/python" -m pip install -r "$source/requirements.txt"
fi
"$venv/bin/python" -m pip install ipython || echo "Without IPython, a notebook with magics gets no grade."
