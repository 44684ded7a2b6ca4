"""The puzzles of the lesson “The design round”.

sizing.py      a queue's workers, databases, replicas and routing, within a budget
neighbors.py   the limits that keep one tenant from delaying another
"""
