"""Runs the board on the user's own machine.

server.py           binds a port, and serves in a thread
key_gate.py         serves the learner's own board only below a secret folder
browser.py          opens it in a browser
stopping.py         stops on a signal
background.py       computes slow results for pages, once each
running_boards.py   records this user's boards, so that a report can link to one
user_folder.py      the folder with those records, and with the user's queue and tokens
"""
