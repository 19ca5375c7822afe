"""Compare the public Python names in a release's source with the current code."""

import ast
import inspect
import re
from importlib import import_module

from orders.base.alias_attributes import _Forward

PACKAGES = ("audit", "idempotency", "orders", "sarvex")
INTERFACE_PAGES = ("python.md", "writing-a-handler.md")
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


def public_names(tree, *, only_documented):
    """Return the names in each module of a source tree.

    A class maps to its own names, a function to the calls that it accepts, and the rest to None.
    """
    is_public = documented_in(tree) if only_documented else lambda entry: True
    modules = {}
    for path in sorted(path for name in PACKAGES for path in (tree / name).rglob("*.py")):
        parts = path.relative_to(tree).with_suffix("").parts
        module = ".".join(parts).removesuffix(".__init__")
        if is_public(module) and not {"migrations", "bench", "__main__"} & set(parts):
            names = _definitions(ast.parse(path.read_bytes()).body)
            modules[module] = {name: names[name] for name in names if is_public(f"{module}:{name}")}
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


def documented_in(tree):
    """Return a function that says whether a release's docs make a `module` or `module:name` public.

    A name is public if the docs have both it and its module, or if it is one of the handler types.
    A public class includes its members.
    """
    paths = [next((tree / "docs").rglob(page)) for page in INTERFACE_PAGES]
    pages = "".join(path.read_text("utf-8") for path in paths)
    words = set(re.findall(r"\w+", pages))
    base = (tree / "orders/handlers/base.py").read_text("utf-8")
    handler_types = {"orders.handlers.base", *re.findall(r"from (orders\.handlers\S+)", base)}

    def is_public(entry):
        module, _, name = entry.partition(":")
        is_listed = module in pages and (not name or name.split(".")[0] in words)
        return is_listed or module in handler_types

    return is_public


def _definitions(body):
    definitions = {}
    for node in body:
        for name in _public_names(node):
            if isinstance(node, ast.ClassDef):
                definitions[name] = _definitions(node.body)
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


def _public_names(node):
    if isinstance(node, (ast.ClassDef, *FUNCTIONS)):
        names = [node.name]
    elif isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        parts = (part for target in targets for part in getattr(target, "elts", [target]))
        names = [part.id for part in parts if isinstance(part, ast.Name)]
    else:
        names = []
    return [name for name in names if not name.startswith("_") and name not in ("log", "Meta")]


def _has(owner, name):
    """Fields of dataclasses, forms and serializers are not always class attributes."""
    if isinstance(alias := inspect.getattr_static(owner, name, None), _Forward):
        name = alias.name
    return hasattr(owner, name) or any(
        name in getattr(base, fields, ())
        for base in getattr(owner, "__mro__", ())
        for fields in ("__annotations__", "declared_fields", "_declared_fields")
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
    signature, renamed = inspect.signature(function), getattr(function, "renamed", {})
    try:
        for count, names in calls:
            signature.bind(*range(count), **{renamed.get(name, name): 0 for name in names})
    except TypeError:
        return False
    return True
