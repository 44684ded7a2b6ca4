"""The lessons in Jupyter, and the board beside them.

lab.py      starts and stops JupyterLab for `jobkit lab`; lab_settings.py and workspace.py prepare it
sign_in.py  the one link that signs in to Jupyter and lands on the front page
copies.py   the learner's copies of the lessons
terms.py    marks each glossary term's first use, in those copies and on the lessons' pages
exercise_notebooks.py  a notebook for each exercise, beside those copies
embed.py    finds a board for a notebook, or starts one
proxy.py    the board below Jupyter's own address
lite.py     the lessons as a site whose Python runs in the browser; with lite_python.py and lite_tools.py
"""
