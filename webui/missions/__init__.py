"""The missions' pages. `exercises/missions/` has the missions themselves.

pages.py      the routes: the list of missions, and the moves of one play
play_page.py  renders a play
animation.py  a play as an animation; payload.py has that animation as JSON
hints.py      the next move of a shortest way to win
"""
