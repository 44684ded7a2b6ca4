"""The scenes of part two, on the world of part one.

    scenes.py     each task's problem, followed by a test for a tempting but wrong fix
    bad_day.py    the finale, with all problems in one day
    recording.py  runs a scene with and without its fix
    world.py      adds tenants, the shop, a fragile bank and power cuts to the world
    calls.py      calls the learner's class with the new arguments that it has
    herd.py       lets 200 jobs fail together, and measures their retry delays
    picture.py    the marks on jobs, and a bar for each lease

A *feature* is the method or argument that a task adds.
"""
