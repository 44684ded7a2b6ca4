"""The pages of the stories, which `exercises/stories/` declares. A simulation's whole state is in its URL.

The routes:

    pages.py        the catalogue, a simulation, a source file
    actions.py      changes a simulation, and redirects to its new URL
    drawers.py      the side panels; drawer_rows.py, charts.py and settings.py compute what they list
    forms.py        builds and parses the fields of those panels
    files.py        simulations as files and pictures

A simulation:

    boards.py       `Board`: a simulation, and the position that is shown
    changes.py      interventions and other rules, each of which returns a new `Board`
    animation/      turns a run into the steps that its page plays

Its page:

    story_page.py   renders it, with the links that work without JavaScript
    payload.py      its animation as JSON, for `static/js/stage/`; payload_steps.py converts the steps
    plan.py         which rows and regions its stage has; plan_times.py measures their scales
    cards.py        its question and its answer; knob.py draws the answer, and card_links.py leads onward
    catalogue.py    which stories have a card, and which are listed under each
"""
