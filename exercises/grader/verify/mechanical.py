"""Mutation testing for exercises: makes small wrong changes to a correct answer, by rule.

The misconceptions in mutants.toml are the mistakes that an author thought of. These mutants cover the rest: a
change that no check notices points to a missing check.

To add a kind of change, add a case to `_list_mutations`. The description of a change is also its key among the
`[[equivalent]]` entries of mutants.toml, so its wording has to stay.
"""

import ast
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from exercises.syntax import parse

# The comparison that differs from each only at the boundary.
OFF_BY_ONE_COMPARISONS: dict[type[ast.cmpop], type[ast.cmpop]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
}

Change = Callable[[], None]  # makes one change to a syntax tree, in place
Parents = dict[ast.AST, ast.AST]
Rules = Callable[[ast.AST, Parents], Iterator[Change]]  # yields the possible changes to one node
ORDERED_INSERT_FUNCTIONS = {"heappush", "insort", "insort_left", "insort_right"}


@dataclass(frozen=True, slots=True)
class MechanicalMutant:
    """One generated mutant. `text` is its source, and `change` reads "function: old line -> new line"."""

    change: str
    text: str


def build_mechanical_mutants(source: str) -> list[MechanicalMutant]:
    r"""Return one mutant of the source for each possible small change, in source order.

    >>> [mutant.change for mutant in build_mechanical_mutants("def late(now, end):\n    return now >= end")]
    ['late: return now >= end -> return now > end', 'late: return now >= end -> return end >= now']
    """
    return _build_mutants(source, _list_mutations)


def build_ordering_mutants(source: str) -> list[MechanicalMutant]:
    r"""Return mutants that break the ordering of a heap or a sorted list, in source order.

    Removing a `heapify` call isn't included, because `build_mechanical_mutants` already removes calls.

    >>> [slip.change for slip in build_ordering_mutants("heappush(ready, job)\nbest = heappop(ready)")]
    ['module: heappush(ready, job) -> ready.append(job)',
     'module: best = heappop(ready) -> best = ready.pop(0)']
    """
    return _build_mutants(source, _list_ordering_mutations)


def _build_mutants(source: str, rules: Rules) -> list[MechanicalMutant]:
    """Return one mutant for each change that the rules allow at any node of the source."""
    tree = parse(source)
    parents = _build_parent_map(tree)
    by_line: dict[int, list[MechanicalMutant]] = {}
    for node_index, node in enumerate(ast.walk(tree)):
        for change_index, _ in enumerate(rules(node, parents)):
            line = _find_enclosing_statement(node, parents).lineno
            by_line.setdefault(line, []).append(_build_mutant(source, rules, node_index, change_index))

    mutants: list[MechanicalMutant] = []
    for line in sorted(by_line):
        mutants += by_line[line]
    return mutants


def _build_mutant(source: str, rules: Rules, node_index: int, change_index: int) -> MechanicalMutant:
    """Return the mutant that results from applying one change to one node of a fresh syntax tree."""
    tree = parse(source)
    parents = _build_parent_map(tree)
    node = _get_node_by_index(tree, node_index)
    statement = _find_enclosing_statement(node, parents)
    before = _format_first_line(statement)
    breaks_before = _count_break_statements(statement)

    make_change = list(rules(node, parents))[change_index]
    make_change()

    # Adding a `break` to the statement, or removing the statement, leaves its first line as it was.
    if _count_break_statements(statement) > breaks_before:
        after = "break"
    elif _format_first_line(statement) == before:
        after = "dropped"
    else:
        after = _format_first_line(statement)
    return MechanicalMutant(
        f"{_format_scope_name(node, parents)}: {before} -> {after}", ast.unparse(tree) + "\n"
    )


def _list_mutations(node: ast.AST, parents: Parents) -> Iterator[Change]:
    """Yield a function for each possible mutation of this node. Calling one changes the tree in place."""
    match node:
        case (
            ast.Expr(value=ast.Call())
            | ast.Assign(targets=[ast.Attribute()])
            | ast.AugAssign(target=ast.Attribute())
        ):
            yield lambda: _replace_statement(
                node, parents, [ast.Pass()]
            )  # drop a call, or the update of an attribute
        case ast.With():
            yield lambda: _replace_statement(node, parents, node.body)  # usually, this removes a lock
        case ast.Compare(ops=[op]) if type(op) in OFF_BY_ONE_COMPARISONS:
            yield lambda: setattr(node, "ops", [OFF_BY_ONE_COMPARISONS[type(op)]()])  # off by one
            yield lambda: _swap_operands(node)
        case ast.For() | ast.While():
            yield lambda: node.body.append(ast.Break())  # only the first round
        case ast.Constant(value=int(number)) if not isinstance(number, bool):
            yield lambda: setattr(node, "value", number + 1)
        case _:
            yield from _list_condition_mutations(node, parents)


def _list_condition_mutations(node: ast.AST, parents: Parents) -> Iterator[Change]:
    """Yield the mutations that negate one of a node's conditions, or add `break` to an `if` in a loop."""
    match node:
        case ast.BoolOp():
            yield from (_build_negating_change(node.values, index) for index in range(len(node.values)))
        case ast.comprehension():
            yield from (_build_negating_change(node.ifs, index) for index in range(len(node.ifs)))
        case ast.IfExp():
            yield lambda: setattr(node, "test", _negate(node.test))
        case ast.If():
            yield lambda: setattr(node, "test", _negate(node.test))
            if any(isinstance(outer, ast.For | ast.While) for outer in _list_enclosing_nodes(node, parents)):
                yield lambda: node.body.append(ast.Break())


def _list_ordering_mutations(node: ast.AST, _: Parents) -> Iterator[Change]:
    """Yield a function for each mutation of this node that breaks the ordering of a heap or a sorted list."""
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=[items, item]) if (
            name in ORDERED_INSERT_FUNCTIONS
        ):
            yield lambda: _rewrite_as_method_call(node, items, "append", item)
        case ast.Call(func=ast.Name(id="heappop") | ast.Attribute(attr="heappop"), args=[items]):
            yield lambda: _rewrite_as_method_call(node, items, "pop", ast.Constant(0))


def _rewrite_as_method_call(call: ast.Call, owner: ast.expr, method: str, argument: ast.expr) -> None:
    """Turn a call into `owner.method(argument)`."""
    call.func = ast.Attribute(owner, method)
    call.args = [argument]
    call.keywords = []


def _replace_statement(statement: ast.stmt, parents: Parents, replacement: list[ast.stmt]) -> None:
    """Replace a statement in its parent's block with a list of other statements."""
    for _, block in ast.iter_fields(parents[statement]):
        if isinstance(block, list) and statement in block:
            index = block.index(statement)
            block[index : index + 1] = replacement


def _swap_operands(node: ast.Compare) -> None:
    node.left, node.comparators = node.comparators[0], [node.left]


def _build_negating_change(conditions: list[ast.expr], index: int) -> Change:
    def negate() -> None:
        conditions[index] = _negate(conditions[index])

    return negate


def _negate(condition: ast.expr) -> ast.expr:
    return ast.UnaryOp(ast.Not(), condition)


def _build_parent_map(tree: ast.AST) -> Parents:
    parents: Parents = {}
    for node in ast.walk(tree):
        parents.update(dict.fromkeys(ast.iter_child_nodes(node), node))
    return parents


def _list_enclosing_nodes(node: ast.AST, parents: Parents) -> Iterator[ast.AST]:
    """Yield the nodes that enclose this node, innermost first, up to but excluding its function."""
    outer = parents[node]
    while not isinstance(outer, ast.FunctionDef | ast.Module):
        yield outer
        outer = parents[outer]


def _get_node_by_index(tree: ast.AST, index: int) -> ast.AST:
    """Return the node at this index of `ast.walk`. Equal trees have the same node there."""
    return list(ast.walk(tree))[index]


def _find_enclosing_statement(node: ast.AST, parents: Parents) -> ast.stmt:
    while not isinstance(node, ast.stmt):
        node = parents[node]
    return node


def _format_scope_name(node: ast.AST, parents: Parents) -> str:
    """Return the dotted name of the scope around a node, such as "Queue.poll", or else "module"."""
    names = []
    while node in parents:
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            names.append(node.name)
        node = parents[node]
    return ".".join(reversed(names)) or "module"


def _format_first_line(statement: ast.AST) -> str:
    return ast.unparse(statement).partition("\n")[0]


def _count_break_statements(statement: ast.AST) -> int:
    return len([node for node in ast.walk(statement) if isinstance(node, ast.Break)])
