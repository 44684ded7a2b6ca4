"""Makes a `notebooks` folder outside the kit use the installed kit's `lesson` package.

Such a folder is called a *lone* folder. A complete clone of the kit uses its own package.

This package uses the kit's private names, so both must come from one release. But students keep the folder
that their teacher handed out, while the kit is upgraded. Their copy of this file then runs beside a later
release, so it imports nothing from the kit, and later releases must keep the paths that it names.
"""

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path


def switch_to_installed_package(notebooks: Path) -> bool:
    """Replace this `lesson` package in `sys.modules` with the one from the installed jobkit.

    This happens only if the folder `notebooks` lies outside a jobkit source tree, and jobkit is installed.
    Return whether the package was replaced.
    """
    package = _find_installed_package()
    if package is None or _is_kit_root(notebooks.resolve().parent):
        return False
    spec = spec_from_file_location("lesson", package / "__init__.py")
    if spec is None or spec.loader is None:
        return False

    installed = module_from_spec(spec)
    vars(installed)["NOTEBOOKS"] = notebooks
    sys.modules["lesson"] = installed  # the running `import lesson` will return this module
    del sys.modules[__name__]
    spec.loader.exec_module(installed)
    return True


def _find_installed_package() -> Path | None:
    for folder in map(Path, sys.path):
        package = folder / "notebooks" / "lesson"
        # A kit without handover.py is older, and would put `answers/` inside the folder.
        if _is_kit_root(folder) and (package / "handover.py").is_file():
            return package.resolve()
    return None


def _is_kit_root(folder: Path) -> bool:
    try:
        return all((folder / name / "__init__.py").is_file() for name in ("jobqueue", "exercises", "webui"))
    except OSError:  # Python can't import from a folder that it can't read, either
        return False
