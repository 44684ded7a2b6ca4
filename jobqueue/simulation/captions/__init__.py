"""The building blocks of a story's guide. The guides themselves are in `scenarios/`, each with its story.

model.py      `Guide`: a question with its options, captions, an answer, and a knob
measures.py   finds the event that a caption is tied to, and measures the numbers in its text
"""
