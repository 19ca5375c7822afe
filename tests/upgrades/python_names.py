"""Compare the Python names that a release's user docs show with the current code."""

import ast
import inspect
import re
from importlib import import_module

PACKAGES = ("audit", "idempotency", "orders", "sarvex")
CONTRIBUTOR_FOLDERS = {"contributors", "decisions"}
INTERFACE_PAGES = ("reference/python.md", "providers/writing-a-handler.md")
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


def documented_names(tree):
    """Return the names that a source tree's user docs show, by module.

    A class maps to its own names, a function to the calls that it accepts, and the rest to None.
    """
    pages = {
        path.relative_to(tree / "docs").as_posix(): code_in(path)
        for path in (tree / "docs").rglob("*.md")
        if not CONTRIBUTOR_FOLDERS & set(path.relative_to(tree).parts)
    }
    dotted = set(re.findall(r"\w+(?:\.\w+)+", " ".join(pages.values())))
    interface = " ".join(pages[page] for page in INTERFACE_PAGES)
    listed = set(re.findall(r"\w+(?:\.\w+)+", interface.replace(".py", "").replace("/", ".")))
    # The handler reference lists the members of `Handler`, and types without their modules.
    words = {"Handler", *re.findall(r"\w+", interface)}
    types = {word for word in words if word[0].isupper()}
    modules = {}
    for path in sorted(path for name in PACKAGES for path in (tree / name).rglob("*.py")):
        module = ".".join(path.relative_to(tree).with_suffix("").parts).removesuffix(".__init__")
        shown = {name.rpartition(".")[2] for name in dotted if name.rpartition(".")[0] == module}
        if module in listed:
            shown |= words
        elif path.parent == tree / "orders/handlers":
            shown |= types
        if shown and (found := _definitions(ast.parse(path.read_bytes()).body, shown, words)):
            modules[module] = found
    return modules


def breaks(modules):
    """Yield each `module` or `module:name` that is gone, or rejects a call that it accepted."""
    for name, definitions in modules.items():
        try:
            module = import_module(name)
        except ModuleNotFoundError:
            yield name
        else:
            yield from _breaks(definitions, module, f"{name}:")


def code_in(page):
    return " ".join(re.findall(r"(?s)```.*?```|`[^`]+`", page.read_text("utf-8")))


def _definitions(body, shown, words):
    definitions = {}
    for node in body:
        for name in shown.intersection(_names(node)):
            if isinstance(node, ast.ClassDef):
                # The docs tell readers to implement a protocol, so they show all its members.
                is_protocol = "Protocol" in map(ast.unparse, node.bases)
                members = {name for member in node.body for name in _names(member)}
                definitions[name] = _definitions(
                    node.body, members if is_protocol else words, words
                )
            elif isinstance(node, FUNCTIONS):  # overloads share a name
                definitions[name] = (definitions.get(name) or []) + _calls(node.args)
            else:
                definitions.setdefault(name)
    return definitions


def _breaks(definitions, owner, prefix):
    for name, definition in definitions.items():
        value = getattr(owner, name, None)
        if not _has(owner, name):
            yield prefix + name
        elif isinstance(definition, dict):
            yield from _breaks(definition, value, f"{prefix}{name}.")
        elif definition and not _accepts(value, definition):
            yield prefix + name


def _names(node):
    if isinstance(node, (ast.ClassDef, *FUNCTIONS)):
        names = [node.name]
    elif isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        parts = (part for target in targets for part in getattr(target, "elts", [target]))
        names = [part.id for part in parts if isinstance(part, ast.Name)]
    else:
        names = []
    return [name for name in names if not name.startswith("_")]


def _has(owner, name):
    """A field of a dataclass or protocol is not always a class attribute."""
    return hasattr(owner, name) or any(
        name in inspect.get_annotations(base) for base in getattr(owner, "__mro__", ())
    )


def _calls(old):
    """Return the shortest call, and the longest one by position and by keyword.

    Each has a number of positional arguments, and the names of its keyword arguments.
    """
    positional = [argument.arg for argument in old.posonlyargs + old.args]
    keywords = [argument.arg for argument in old.kwonlyargs]
    required = [
        name for name, default in zip(keywords, old.kw_defaults, strict=True) if not default
    ]
    return [
        (len(positional) - len(old.defaults), required),
        (len(positional), keywords),
        (len(old.posonlyargs), positional[len(old.posonlyargs) :] + keywords),
    ]


def _accepts(function, calls):
    if not inspect.isfunction(function):
        return True
    signature = inspect.signature(function)
    try:
        for count, names in calls:
            signature.bind(*range(count), **dict.fromkeys(names))
    except TypeError:
        return False
    return True
