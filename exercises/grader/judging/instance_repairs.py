"""Finds where an answer uses a class in place of one of its objects, as in `RetryPolicy.max_attempts`.

That raises an error, or silently gives the field's default. Which object is meant is a guess from names and
annotations, so `slips.py` and `repairs.py` run the failed check again before a report shows it.
"""

import ast
from collections.abc import Iterator
from typing import NamedTuple

from exercises.grader.judging.syntax import attributes_of, last_name, methods_of, parse_expression, takes_self


class ClassForObject(NamedTuple):
    """An attribute of a class, like `Job.status`, and the code for the object that is probably meant."""

    use: ast.Attribute
    meant: str


def use_the_objects(tree: ast.Module) -> None:
    """Replace `Job.status` with `job.status`, and likewise wherever a suitable instance is in scope."""
    for use, meant in list(classes_for_objects(tree)):
        use.value = parse_expression(meant)


def classes_for_objects(tree: ast.Module) -> Iterator[ClassForObject]:
    """Yield each attribute that is read from a class although a suitable instance is in scope."""
    classes = {node.name: node for node in tree.body if isinstance(node, ast.ClassDef)}
    functions: list[tuple[ast.FunctionDef, ast.ClassDef | None]] = [
        (node, None) for node in tree.body if isinstance(node, ast.FunctionDef)
    ]
    for defined in classes.values():
        functions += [(method, defined) for method in methods_of(defined)]

    for function, owner in functions:
        for use in ast.walk(function):
            match use:
                case ast.Attribute(ast.Name(name)) if name[0].isupper() and not _is_shared(use, classes):
                    if meant := _object_for(use, function, owner, classes):
                        yield ClassForObject(use, meant)


def _is_shared(use: ast.Attribute, classes: dict[str, ast.ClassDef]) -> bool:
    """Return whether an attribute is a constant, an enum member or a static method of the class itself."""
    defined = classes.get(last_name(use.value))
    for statement in defined.body if defined else []:
        match statement:
            case ast.Assign([ast.Name(name)]) | ast.FunctionDef(name, decorator_list=[_]) if name == use.attr:
                return True
    return use.attr.isupper()


def _object_for(
    use: ast.Attribute, function: ast.FunctionDef, owner: ast.ClassDef | None, classes: dict[str, ast.ClassDef]
) -> str:
    """Return the code for the instance that was probably meant instead of the class, or "" if there is none."""
    class_name = last_name(use.value)
    annotations = _variables(function)
    if owner and takes_self(function):
        if owner.name == class_name:
            return "self"
        annotations |= _stored_arguments(owner)

    for variable, annotation in annotations.items():
        is_named_after_it = class_name.lower().endswith(variable.rpartition(".")[2].strip("_") or variable)
        if annotation == class_name or (is_named_after_it and len(variable) > 1):
            return variable
    if class_name not in classes:
        return ""

    # Any variable will do whose other attributes fit a class with this one. `Lease.token` can mean `job.token`.
    with_the_attribute = [names for names in map(attributes_of, classes.values()) if use.attr in names]
    for variable in annotations:
        used = _attributes_used(function, variable)
        if used and any(used <= names for names in with_the_attribute):
            return variable
    return ""


def _variables(function: ast.FunctionDef) -> dict[str, str]:
    """Return a function's parameters and variables, each with the name in its annotation, if it has one."""
    variables = {}
    for node in ast.walk(function):
        match node:
            case ast.arg(name, annotation) if name != "self":
                variables[name] = last_name(annotation) if annotation else ""
            case ast.Name(name, ast.Store()):
                variables.setdefault(name, "")
    return variables


def _stored_arguments(owner: ast.ClassDef) -> dict[str, str]:
    """Return the attributes that `__init__` sets, such as `self.policy`, each with its value's annotation."""
    stored = {}
    for method in methods_of(owner):
        for node in ast.walk(method) if method.name == "__init__" else ():
            match node:
                case ast.Assign([ast.Attribute(ast.Name("self"), name)], value):
                    stored[f"self.{name}"] = _variables(method).get(last_name(value), "")
                case ast.Attribute(ast.Name("self"), name, ast.Store()):
                    stored.setdefault(f"self.{name}", "")
    return stored


def _attributes_used(function: ast.FunctionDef, variable: str) -> set[str]:
    attributes = [node for node in ast.walk(function) if isinstance(node, ast.Attribute)]
    return {node.attr for node in attributes if ast.unparse(node.value) == variable}
