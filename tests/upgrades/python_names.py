"""Compare the public Python names in a release's source with the current code."""

import ast
import inspect
import re
from importlib import import_module

PACKAGES = ("audit", "idempotency", "orders", "sarvex")
INTERFACE_PAGES = ("python.md", "writing-a-handler.md")
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


def breaks(tree):
    """Yield each `module` or `module:name` that is gone, or rejects a call that it accepted."""
    for path in sorted(path for name in PACKAGES for path in (tree / name).rglob("*.py")):
        parts = path.relative_to(tree).with_suffix("").parts
        if {"migrations", "bench", "__main__"} & set(parts):
            continue
        name = ".".join(parts).removesuffix(".__init__")
        try:
            module = import_module(name)
        except ModuleNotFoundError:
            yield name
        else:
            yield from _breaks(ast.parse(path.read_bytes()).body, module, f"{name}:")


def documented(tree, names):
    """Return the `module` and `module:name` entries that a release's docs make public.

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

    return set(filter(is_public, names))


def _breaks(body, owner, prefix):
    for node in body:
        for name in _public_names(node):
            value = getattr(owner, name, None)
            if not _has(owner, name):
                yield prefix + name
            elif isinstance(node, ast.ClassDef):
                yield from _breaks(node.body, value, f"{prefix}{name}.")
            elif isinstance(node, FUNCTIONS) and not _accepts(value, node.args):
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
    return hasattr(owner, name) or any(
        name in getattr(base, fields, ())
        for base in getattr(owner, "__mro__", ())
        for fields in ("__annotations__", "declared_fields", "_declared_fields")
    )


def _accepts(function, old):
    """Try the shortest call, and the longest one by position and by keyword."""
    if not inspect.isfunction(function):
        return True
    renamed = getattr(function, "renamed", {})
    positional = [argument.arg for argument in old.posonlyargs + old.args]
    keywords = [argument.arg for argument in old.kwonlyargs]
    required = [
        name for name, default in zip(keywords, old.kw_defaults, strict=True) if not default
    ]
    calls = [
        (positional[: len(positional) - len(old.defaults)], required),
        (positional, keywords),
        (old.posonlyargs, positional[len(old.posonlyargs) :] + keywords),
    ]
    try:
        for args, names in calls:
            inspect.signature(function).bind(
                *args, **{renamed.get(name, name): 0 for name in names}
            )
    except TypeError:
        return False
    return True
