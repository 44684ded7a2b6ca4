"""The helpers of the lesson “The design round”.

design.py   the interviewer; stages.py has what it asks, and architecture.py its diagram
parts.py    a design's parts, their prices and their load; blueprint.py draws them
"""
