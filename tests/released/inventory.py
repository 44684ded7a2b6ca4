"""Lists what a checkout offers to programs: names with their parameters, modules, flags, routes, pages, extras.

At a release, offers.py adds this list to offered.txt.

A name can be offered if a public module exports it, or if a lesson, an exercise, a saved test or a page of the
manual imports it; an exported name also in the module that defines it. Of those, the list has the names that
an earlier release offered, and the new ones that the manual documents. It has a module if an earlier
release listed it, or if it holds one of those names.
"""

import importlib
import inspect
import json
import re
import sys
import tomllib
from pathlib import Path

PUBLIC = (
    "jobqueue",
    "jobqueue.scheduling",
    "jobqueue.testing",
    "jobqueue.simulation",
    "jobqueue.simulation.flawed",
    "jobqueue.simulation.missions",
    "jobqueue.simulation.saved_test",
    "exercises.grader",
    "lesson",
)
ALSO = {
    ("jobqueue.client", "QueueClient"),
    ("jobqueue.retry", "JitterKind"),
    ("lesson_exercise", "load_ipython_extension"),
    ("webui", "create_app"),
    ("webui.cli", "main"),
}
TEXTS = (
    "README.md",
    "docs/*.md",
    "notebooks/*.ipynb",
    "exercises/ex*/starter.py",
    "exercises/ex*/task.md",
    "exercises/grader/classroom/notebook.py",
    "exercises/ex*/checks*.py",  # teachers copy them
)
IMPORT = re.compile(r"from ((?:jobqueue|webui|exercises)[a-z_.]*) import (?:\(([\w,\s]+)\)|([A-Za-z_, ]+))")
OURS = ("jobqueue", "webui", "exercises", "lesson")


def parameters(thing):
    """Return a callable's parameters as words: `name`, `name=` with a default, `*` before keyword-only ones.

    A parameter that is only positional is `_`.
    """
    try:
        found = inspect.signature(thing).parameters.values()
    except (TypeError, ValueError):
        return []
    words = []
    for one in found:
        if one.kind is one.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        stars = {one.VAR_POSITIONAL: "*", one.VAR_KEYWORD: "**"}.get(one.kind, "")
        name = "_" if one.kind is one.POSITIONAL_ONLY else one.name
        words.append(stars + name + ("" if one.default is one.empty else "="))
    return words


def member_parameters(cls, name):
    """Return a method's parameters as a caller sees them, without `self`; nothing for other attributes."""
    member = inspect.getattr_static(cls, name, None)
    if inspect.isfunction(member):
        return parameters(member)[1:]
    return parameters(getattr(cls, name)) if isinstance(member, classmethod | staticmethod) else []


def members(cls):
    """Return the public attributes and fields that our own classes give to a class."""
    own = [base for base in cls.__mro__ if base.__module__.startswith(OURS)]
    named = {name for base in own for name in (*vars(base), *inspect.get_annotations(base))}
    return sorted(name for name in named if not name.startswith("_"))


def names(root):
    places = set(ALSO)
    for module in PUBLIC:
        places |= {(module, name) for name in getattr(importlib.import_module(module), "__all__", ())}
    for file in (file for pattern in TEXTS for file in root.glob(pattern)):
        # notebook.py counts only for the imports that it writes into notebooks, not for its own.
        text = file.read_text(encoding="utf-8")
        text = re.sub(r"(?m)^from .*", "", text) if file.name == "notebook.py" else text
        for module, *imported in IMPORT.findall(text):
            places |= {(module, part.split()[0]) for part in "".join(imported).split(",") if part.strip()}
    for module, name in sorted(place for place in places if not re.match(r"exercises\.ex\d", place[0])):
        thing = getattr(__import__(module, fromlist=[name]), name)
        is_code = inspect.isclass(thing) or inspect.isfunction(thing)
        is_enum = hasattr(thing, "__members__")
        yield " ".join(["name", f"{module}:{name}", *(parameters(thing) if is_code and not is_enum else [])])
        if is_code and module.startswith("jobqueue") and thing.__module__ != module and thing.__name__ == name:
            yield f"name {thing.__module__}:{name}"
        # A flawed queue has the methods of JobQueue, which are listed there.
        for member in members(thing) if inspect.isclass(thing) and not module.endswith(".flawed") else []:
            yield " ".join(["name", f"{module}:{name}.{member}", *member_parameters(thing, member)])


def offered_earlier(kind, root):
    """Return the names or the modules in the kept lists."""
    lists = (root / "tests/released/offered.txt").read_text(encoding="utf-8")
    return set(re.findall(rf"(?m)^{kind} (\S+)", lists))


def public(lines, root):
    """Yield the lines of names that a release has offered, or that the manual or a task's example shows."""
    earlier = offered_earlier("name", root)
    manual = "".join(file.read_text(encoding="utf-8") for file in root.glob("docs/**/*.md"))
    code = set(re.findall(r"\w+", " ".join(re.findall(r"(?s)```.*?```|`[^`\n]+`", manual))))
    for line in lines:
        place = line.split()[1]
        module, _, name = place.partition(":")
        is_documented = module == "exercises.examples" or code.issuperset(name.split("."))
        if place in earlier or is_documented:
            yield line


def modules(public_names, root):
    """Return the lines of the modules that a release has listed, or that hold a public name."""
    holders = {line.removeprefix("name ").partition(":")[0] for line in public_names}
    return {f"module {module}" for module in holders | offered_earlier("module", root)}


def flags():
    main = importlib.import_module("webui.cli").main
    for name, command in main.commands.items():
        yield f"command {name}"
        arguments = [one for one in command.params if one.param_type_name == "argument"]
        yield from (f"argument {name} {place}" for place in range(len(arguments)))
        for option in (one for one in command.params if one not in arguments):
            yield from (f"flag {name} {flag}" for flag in (*option.opts, *option.secondary_opts))
            yield from (f"choice {name} {option.opts[0]} {c}" for c in getattr(option.type, "choices", ()))


def routes():
    create_app = importlib.import_module("webui").create_app
    with importlib.import_module("webui.live.service").open_service("memory:", None) as (service, _):
        app = create_app(service=service)
        paths = json.loads(app.test_client().get("/api/v1/openapi.json").text)["paths"]
    for rule in app.url_map.iter_rules():
        path = re.sub(r"<[^>]*>", "<>", rule.rule)
        yield from (f"route {method} {path}" for method in rule.methods - {"HEAD", "OPTIONS"})
    for path, methods in paths.items():
        yield from (f"operation {one['operationId']} {method} {path}" for method, one in methods.items())


def pages(root):
    scenarios = importlib.import_module("jobqueue.simulation").SCENARIOS
    yield from (f"page /scenarios/{name}" for name in scenarios)
    yield from (f"page /lessons/{file.stem}" for file in root.glob("notebooks/*.ipynb"))
    yield from (f"page /exercises/{file.parent.name[:4]}" for file in root.glob("exercises/ex*/task.md"))


def extras(root):
    project = tomllib.loads((root / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return (f"extra {name}" for name in project["optional-dependencies"])


if __name__ == "__main__":
    here = Path.cwd()
    sys.path[:0] = [str(here), str(here / "notebooks")]
    public_names = list(public(names(here), here))
    lines = {*public_names, *modules(public_names, here), *flags(), *routes(), *pages(here), *extras(here)}
    print("\n".join(sorted(lines)))
