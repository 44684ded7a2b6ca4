"""The missions' pages. `jobqueue/simulation/missions/` has the missions themselves.

pages.py      the routes: the list of missions, and the moves of one play
play_page.py  renders a play; stage.py has its animation as JSON
hints.py      the next move of a shortest way to win
"""
