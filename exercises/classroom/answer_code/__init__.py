"""Finds an answer's code in a notebook or a file.

answer_cells.py    the answers in a notebook; cells.py and magics.py read it
other_cells.py     the code that an answer needs from other cells
cell_choice.py     which of the answers counts
required_code.py   what an exercise asks for; trimming.py cuts an answer down to that, by global_names.py
"""
