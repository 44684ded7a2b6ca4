"""Compares the effects of a run with those of the runs without a fault.

    judge.py             decides whether a run's effects are right
    comparison.py        compares them with the expected ones
    patterns.py          learns which parts of an effect can vary: ids, times and tokens
    text_patterns.py     does that within a text, word by word
    matching.py          pairs a run's effects with the expected ones
    row_ids.py           lets a value differ if it's the id of the matching row
    differences.py       describes the effects that are left unpaired
    difference_cures.py  suggests a fix for each of them
    shared_tokens.py     notices when two effects should hold one random value, and don't
    fake_effects.py      turns the calls to the test's own fakes into effects
    mails.py             warns of a repeated email that the job could avoid

testing/verdict/ has the warnings and the advice that a test without `auto` gets too.
"""
