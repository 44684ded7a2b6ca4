"""Says which import statement is missing, if that is what a NameError means."""

import re
from collections.abc import Sequence
from importlib import import_module

from exercises.grader.judging.records import SourceLine

# By module, the names that are often used without the module's name. The grader imports these modules to look
# at their attributes, so importing them must have no side effect.
_MODULES = {
    "bisect": "bisect_left bisect_right insort",
    "collections": "Counter OrderedDict defaultdict deque namedtuple",
    "collections.abc": "Callable Iterable Iterator Sequence",
    "contextlib": "contextmanager suppress",
    "copy": "deepcopy",
    "dataclasses": "asdict dataclass field replace",
    "enum": "Enum IntEnum StrEnum auto",
    "functools": "partial wraps",
    "heapq": "heapify heappop heappush",
    "math": "ceil floor",
    "operator": "attrgetter itemgetter",
    "random": "randint",
    "secrets": "token_hex",
    "threading": "Condition Lock RLock Thread",
    "typing": "Any Dict List NamedTuple Optional Protocol",
    "uuid": "uuid4",
    **dict.fromkeys(("datetime", "hashlib", "itertools", "json", "logging", "os", "pathlib"), ""),
    **dict.fromkeys(("queue", "re", "sqlite3", "string", "sys", "time", "types"), ""),
}
_ALSO_VARIABLES = {"auto", "field", "floor", "partial", "replace"}  # these count only if they're called


def describe_missing_import(error: str, line: SourceLine | None, lines: Sequence[str]) -> str:
    """Return advice to add an import if `line` has raised a NameError for lack of one, or else ""."""
    unknown = re.search(r"NameError: name '(\w+)'", error)
    if unknown is None or line is None:
        return ""
    name = unknown[1]
    statement = _find_import_statement(name, line.text)
    is_own_definition = any(re.match(rf"\s*(def|class) {name}\b", text) for text in lines)
    if not statement or is_own_definition:
        return ""
    return f"`{name}` isn't imported. Add `{statement}` at the top of your file."


def _find_import_statement(name: str, code: str) -> str:
    """Return the import that fits the way in which `code` uses `name`, or "" if none does."""
    use = rf"(?<![\w.]){name}\b"
    if name in _MODULES:
        attributes = re.findall(rf"{use}\.(\w+)", code)
        return f"import {name}" if any(_module_offers(name, attribute) for attribute in attributes) else ""
    if not re.search(rf"{use}\(" if name in _ALSO_VARIABLES else use, code):
        return ""
    return next((f"from {home} import {name}" for home, names in _MODULES.items() if name in names.split()), "")


def _module_offers(name: str, attribute: str) -> bool:
    try:
        module = import_module(name)
    except ImportError:  # Python in a browser can lack it
        return False
    # Without `__all__`, what a module has imported would count too, as in `queue.time`.
    return attribute in getattr(module, "__all__", dir(module))
