"""Records what a lesson's helper cells do. The kernel runs this file by itself, before `import lesson`."""

import gc
import json
import os
import sys

STARTS = {
    "subprocess.Popen",
    "_posixsubprocess.fork_exec",
    "_winapi.CreateProcess",
    "os.exec",
    "os.fork",
    "os.forkpty",
    "os.posix_spawn",
    "os.spawn",
    "os.startfile",
    "os.system",
}
DELETES = {"os.remove", "os.rmdir", "shutil.rmtree"}


class Audit:
    """Notes the programs that helpers start, the files that they delete, and the modules that they miss."""

    def __init__(self, shell):
        self.watch({})
        shell.events.register("pre_run_cell", self.begin_cell)
        shell.events.register("post_run_cell", self.end_cell)
        sys.addaudithook(self.note_event)
        sys.meta_path.append(self)  # last, so it's asked only about what nobody else has found

    def watch(self, helpers):
        """Start a lesson. `helpers` has the id of each helper cell, by its source."""
        self.helpers = helpers
        self.running = None
        self.harm = []
        self.missing = []

    def begin_cell(self, info):
        self.running = self.helpers.get(info.raw_cell)
        if self.running:
            gc.disable()  # or it could clear away the temporary folder of an earlier cell

    def end_cell(self, _result):
        self.running = None
        gc.enable()

    def note_event(self, event, arguments):
        if not self.running:
            return
        # `write_whole` renames its temporary file, and then removes that name in any case.
        is_gone = event == "os.remove" and arguments[1] == -1 and not os.path.lexists(arguments[0])
        if event in STARTS or (event in DELETES and not is_gone):
            self.harm.append(f"{self.running}: {event} {arguments[0] if arguments else ''}")

    def find_spec(self, name, path, _target=None):
        if self.running and path is None:
            self.missing.append(name)

    def report(self):
        sys.stdout.write(json.dumps({"harm": self.harm, "missing": self.missing}))


if __name__ == "audit":
    shell = sys.modules["builtins"].get_ipython()
    shell.audit = Audit(shell)
