"""Runs a learner's code, the *answer*, in a separate process.

answer_process.py  the grader's side: starts it, sends it calls, and applies the limits
command_writer.py, reply_reader.py, output_reader.py   its three pipes
browser_answer.py  takes its place in a browser, which has no processes; watchdog.py stops a slow answer there
child.py           the answer's side: takes the commands, and guards against the answer's tricks
loaded_answer.py   executes the answer's file, and calls its methods
answer_lines.py    finds the line that a call returned from, or raised in
closed_folder.py   recognizes attempts to open the solution
stand_ins.py       makes a leftover `display(...)` or `breakpoint()` harmless
interpreter.py     the command and environment of that process
process_tree.py    finds and ends all processes that an answer has started
seeding.py         ties the answer's random values to the run's seed
stopwatch.py       times one call; usage.py reads a process's CPU time and memory on Windows and macOS
workspace.py       the answer's temporary folder; remove_tree.py deletes it
remote_objects.py  objects of the grader that an answer can call; remote_proxies.py is the answer's side
"""
