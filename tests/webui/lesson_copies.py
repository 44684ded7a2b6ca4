"""Updates a folder of lesson copies, as `jobkit lab` does."""

from webui.jupyter.copies import copy_lessons


def update_copies(folder):
    """Copy the lessons into the folder, and return the new paths of the copies that were moved aside."""
    moved = []
    copy_lessons(folder, on_move=moved.append)
    return moved
