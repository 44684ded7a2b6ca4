"""The missions' pages. `exercises/missions/` has the missions themselves.

pages.py      the routes: the list of missions, and the moves of one play
play_page.py  renders a play
staged.py     a play as an animation; stage.py has that animation as JSON
hints.py      the next move of a shortest way to win
"""
