"""The board's pages for reading lessons, exercises' tasks, the manual and source files.

pages.py             the routes of lessons and tasks
essay.py             a lesson's notebook as the blocks of its page; blocks.py has their kinds
notebook_cleanup.py  removes from a cell what makes sense only in Jupyter
outputs.py           runs a lesson in another process, and caches its outputs
manual.py            the manual
contents.py          the manual's folder, and its pages in their order, from the table in docs/README.md
search.py            the passages that the manual's search can find
source.py            a file of the queue's code
prose.py             Markdown and code as HTML
sections.py          Markdown as sections of plain text
"""
