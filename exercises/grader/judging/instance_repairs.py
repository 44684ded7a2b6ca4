"""Finds where an answer uses a class in place of one of its objects, as in `RetryPolicy.max_attempts`.

That raises an error, or silently gives the field's default. Which object is meant is a guess from names and
annotations, so `slips.py` and `repairs.py` run the failed check again before a report shows it.
"""

import ast
from collections.abc import Iterator
from typing import NamedTuple

from exercises.syntax import (
    find_attribute_names,
    get_unqualified_name,
    list_methods,
    parse_expression,
    takes_self,
)


class ClassForObject(NamedTuple):
    """An attribute read from a class, as in `Job.status`, and the instance that was probably meant."""

    use: ast.Attribute
    meant: str


def replace_classes_with_objects(tree: ast.Module) -> None:
    """Replace `Job.status` with `job.status`, and likewise wherever a suitable instance is in scope."""
    for use, meant in list(find_classes_used_as_objects(tree)):
        use.value = parse_expression(meant)


def find_classes_used_as_objects(tree: ast.Module) -> Iterator[ClassForObject]:
    """Yield each attribute that is read from a class although a suitable instance is in scope."""
    classes = {node.name: node for node in tree.body if isinstance(node, ast.ClassDef)}
    functions: list[tuple[ast.FunctionDef, ast.ClassDef | None]] = [
        (node, None) for node in tree.body if isinstance(node, ast.FunctionDef)
    ]
    for defined in classes.values():
        functions += [(method, defined) for method in list_methods(defined)]

    for function, owner in functions:
        for use in ast.walk(function):
            match use:
                case ast.Attribute(ast.Name(name)) if name[0].isupper() and not _is_class_level_attribute(
                    use, classes
                ):
                    if meant := _guess_intended_object(use, function, owner, classes):
                        yield ClassForObject(use, meant)


def _is_class_level_attribute(use: ast.Attribute, classes: dict[str, ast.ClassDef]) -> bool:
    """Return whether an attribute is a constant, an enum member or a static method of the class itself."""
    defined = classes.get(get_unqualified_name(use.value))
    for statement in defined.body if defined else []:
        match statement:
            case ast.Assign([ast.Name(name)]) | ast.FunctionDef(name, decorator_list=[_]) if name == use.attr:
                return True
    return use.attr.isupper()


def _guess_intended_object(
    use: ast.Attribute, function: ast.FunctionDef, owner: ast.ClassDef | None, classes: dict[str, ast.ClassDef]
) -> str:
    """Return the code for the instance that was probably meant instead of the class, or "" if there is none."""
    class_name = get_unqualified_name(use.value)
    annotations = _map_variable_annotations(function)
    if owner and takes_self(function):
        if owner.name == class_name:
            return "self"
        annotations |= _map_attribute_annotations(owner)

    for variable, annotation in annotations.items():
        is_named_after_it = class_name.lower().endswith(variable.rpartition(".")[2].strip("_") or variable)
        if annotation == class_name or (is_named_after_it and len(variable) > 1):
            return variable
    if class_name not in classes:
        return ""

    # Any variable will do whose other attributes fit a class with this one. `Lease.token` can mean `job.token`.
    with_the_attribute = [names for names in map(find_attribute_names, classes.values()) if use.attr in names]
    for variable in annotations:
        used = _find_attributes_used(function, variable)
        if used and any(used <= names for names in with_the_attribute):
            return variable
    return ""


def _map_variable_annotations(function: ast.FunctionDef) -> dict[str, str]:
    """Return a function's parameters and variables, each with the name in its annotation, if it has one."""
    variables = {}
    for node in ast.walk(function):
        match node:
            case ast.arg(name, annotation) if name != "self":
                variables[name] = get_unqualified_name(annotation) if annotation else ""
            case ast.Name(name, ast.Store()):
                variables.setdefault(name, "")
    return variables


def _map_attribute_annotations(owner: ast.ClassDef) -> dict[str, str]:
    """Return the attributes that `__init__` sets, such as `self.policy`, each with its value's annotation."""
    stored = {}
    for method in list_methods(owner):
        for node in ast.walk(method) if method.name == "__init__" else ():
            match node:
                case ast.Assign([ast.Attribute(ast.Name("self"), name)], value):
                    stored[f"self.{name}"] = _map_variable_annotations(method).get(
                        get_unqualified_name(value), ""
                    )
                case ast.Attribute(ast.Name("self"), name, ast.Store()):
                    stored.setdefault(f"self.{name}", "")
    return stored


def _find_attributes_used(function: ast.FunctionDef, variable: str) -> set[str]:
    attributes = [node for node in ast.walk(function) if isinstance(node, ast.Attribute)]
    return {node.attr for node in attributes if ast.unparse(node.value) == variable}
