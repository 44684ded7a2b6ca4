"""Deletes an answer's working folder, whatever the answer has left in it.

The answer may have taken permissions away, or nested folders deeper than Python can recurse and than a path can
be long. `shutil.rmtree` gives up on those.
"""

import os
from collections.abc import Callable
from functools import partial

OWNER_FULL_ACCESS = 0o700
MANY_FOLDERS = 50
THREADS = 8


def remove_tree(folder: str) -> None:
    """Delete a folder and its contents, skipping anything that the system refuses to delete.

    Folders inside folders are first moved up to the top, so no path grows long and nothing recurses.
    """
    waiting = [folder]
    emptied = []
    while waiting:
        path = waiting.pop()
        subfolders = _delete_files(path)
        if path != folder:
            subfolders = [_move_to_top_folder(subfolder, folder) for subfolder in subfolders]
        waiting += subfolders
        emptied.append(path)
    _remove_empty_folders(emptied)


def _remove_empty_folders(folders: list[str]) -> None:
    """Remove the emptied folders, in reverse order.

    If there are many, try to remove them in parallel first.
    """
    if len(folders) > MANY_FOLDERS:  # some file systems take milliseconds for each, but do several at a time
        from concurrent.futures import ThreadPoolExecutor  # noqa: PLC0415  slow to load, seldom needed

        with ThreadPoolExecutor(THREADS) as threads:
            removed = list(threads.map(partial(_try_os_call, os.rmdir), folders))
        folders = [path for path, gone in zip(folders, removed, strict=True) if not gone]
    for path in reversed(folders):
        _try_os_call(os.rmdir, path)


def _move_to_top_folder(subfolder: str, top: str) -> str:
    """Move a subfolder directly under `top`. Return its new path, or the old one if that fails."""
    new_path = f"{top}{os.sep}{os.urandom(8).hex()}"
    if _try_os_call(os.rename, subfolder, new_path):
        return new_path
    _try_os_call(os.chmod, subfolder, OWNER_FULL_ACCESS)  # a folder that moves has to be writable
    return new_path if _try_os_call(os.rename, subfolder, new_path) else subfolder


def _delete_files(folder: str) -> list[str]:
    """Delete a folder's files and links, without following the links, and return its subfolders."""
    _try_os_call(os.chmod, folder, OWNER_FULL_ACCESS)
    subfolders = []
    try:
        with os.scandir(folder) as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    subfolders.append(entry.path)
                else:
                    _try_os_call(os.unlink, entry.path)
    except OSError:
        return []
    return subfolders


def _try_os_call(function: Callable[..., object], *args: object) -> bool:
    """Call a function of `os`, and return False if it raises `OSError`."""
    try:
        function(*args)
    except OSError:
        return False
    return True
