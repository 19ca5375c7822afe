"""The files and names in a checkout.

Modules are parsed, not imported, so an old import path that works only as an alias is not found.
Comments and docstrings are left out, because they can outlive the names they mention.
"""

from __future__ import annotations

import ast
import re
import symtable
from collections import defaultdict
from fnmatch import filter as matching
from pathlib import Path

PACKAGES = ("audit", "idempotency", "orders", "sarvex", "tests")
FOLDERS = (*PACKAGES, ".ci", "clients", "docs", "requirements", "static", "templates")
WORD = re.compile(r"\w+")
MARKUP = re.compile(r"\{%.*?%\}|\{\{.*?\}\}|\{#.*?#\}|<[^>]*>")
TRANSLATED = re.compile(r'\{% translate "([^"]*)"')
# Tests quote removed names, so only their definitions, markers and variables count.
TEST_NAME = re.compile(r'(?m)(?:def |class |mark\.|(?:^|")(?=[A-Z_]+\b))(\w+)')


class Index:
    def __init__(self, root: Path) -> None:
        self.root = root
        found = [*root.iterdir(), *(path for name in FOLDERS for path in (root / name).rglob("*"))]
        found = [path for path in found if "node_modules" not in path.parts]
        self.files = sorted(path for path in found if path.is_file() and path.suffix != ".pyc")
        relative = [path.relative_to(root) for path in self.files]
        self.paths = {f"/{part}" for path in relative for part in (path, *path.parents)}
        self.names: set[str] = set()
        self.labels: set[str] = set()  # string literals and template text
        self.members: dict[str, set[str]] = defaultdict(set)
        self.bases: dict[str, set[str]] = defaultdict(set)
        self.registered: set[str] = set()  # Celery tasks and system checks look like import paths
        for path in self.files:
            if path.suffix == ".py" and path.is_relative_to(root / "tests"):
                self._add_test_module(path)
            elif path.suffix == ".py":
                self._add_module(path)
            elif path.suffix == ".html":
                source = path.read_text("utf-8")
                texts = MARKUP.split(source) + TRANSLATED.findall(source)
                self.labels.update(text.strip(" \n(") for text in texts)
            elif path.suffix in {".sh", ".yaml", ".yml", ".toml"} or path.name == "Makefile":
                self.names.update(WORD.findall(re.sub("#.*", "", path.read_text("utf-8"))))

    def has_path(self, pattern: str) -> bool:
        """Match a glob against whole paths, or against their ends if it names no top folder."""
        prefix = "/" if pattern.partition("/")[0] in FOLDERS else "*/"
        start = re.split(r"[*?[/]", pattern)[0]  # a substring test is much faster than a glob
        return bool(matching([p for p in self.paths if start in p], prefix + pattern.rstrip("/")))

    def has_dotted_name(self, name: str) -> bool:
        if name in self.registered:
            return True
        path, parts = self.root, name.split(".")
        while parts and (path / parts[0] / "__init__.py").exists():
            path /= parts.pop(0)
        if not parts:
            return True
        is_module = (path / f"{parts[0]}.py").exists()
        path /= f"{parts.pop(0)}.py" if is_module else "__init__.py"
        if not parts or not path.exists():
            return is_module
        table = symtable.symtable(path.read_text("utf-8"), str(path), "exec")
        # A package can export a name that it imports. A module must define it.
        defined = {
            symbol.get_name()
            for symbol in table.get_symbols()
            if symbol.is_assigned() or (symbol.is_imported() and not is_module)
        }
        return parts[0] in defined and (len(parts) == 1 or self.has_member(*parts[:2]))

    def has_member(self, owner: str, member: str) -> bool:
        if owner not in self.members:
            return {owner, member} <= self.names
        return any(member in self.members.get(name, ()) for name in (owner, *self.bases[owner]))

    def _add_test_module(self, path: Path) -> None:
        text = path.read_text("utf-8")
        self.names.update(TEST_NAME.findall(text))
        for name, body in re.findall(r"(?ms)^class (\w+)(.*?)(?=^\w|\Z)", text):
            self.members[name].update(TEST_NAME.findall(body))

    def _add_module(self, path: Path) -> None:
        self.names.add(path.stem)
        docstrings = set()
        for node in ast.walk(ast.parse(path.read_text("utf-8"))):
            match node:
                case ast.Expr(value=value):
                    docstrings.add(value)
                case ast.ClassDef(name=name, bases=bases):
                    self.members[name].update(map(_identifier, ast.walk(node)))
                    self.bases[name].update(map(_identifier, bases))
                case ast.keyword(arg="name" | "id", value=ast.Constant(value=str(text))):
                    self.registered.add(text)
                case ast.Constant(value=str(text)) if node not in docstrings:
                    # A capitalised word inside a message is no evidence of a class.
                    self.names.update(word for word in WORD.findall(text) if not word.istitle())
                    self.names.add(text)
                    self.labels.add(text)
            self.names.add(_identifier(node))


def _identifier(node: ast.AST) -> str:
    match node:
        case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef():
            return node.name
        case ast.Name(id=name) | ast.Attribute(attr=name) | ast.arg(arg=name):
            return name
        case ast.keyword(arg=str(name)):
            return name
    return ""
