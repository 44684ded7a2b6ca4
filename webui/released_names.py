"""The names and module paths that earlier releases had in `webui`. `jobqueue.released` explains the tables."""

MOVED = {
    "webui.bench.growth": "webui.bench.latency",
    "webui.bench.races": "webui.bench.tables",
    "webui.compare.driver": "webui.compare.processes",
    "webui.front.listings": "",
    "webui.site.manual": "webui.reading.manual",
}

MOVED_WHOLE = {"webui.cli.checking": "exercises.grader.checking"}
