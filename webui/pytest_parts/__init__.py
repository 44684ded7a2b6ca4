"""The parts of `webui/pytest_plugin.py`, which has the hooks.

nodes.py    pytest's nodes for an answer and for each of its checks
failure.py  the text that a failed check shows
debugger.py runs a check again under a debugger
"""
