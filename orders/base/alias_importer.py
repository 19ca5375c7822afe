"""An import hook that resolves old module paths and names. It imports nothing until asked."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pkgutil import resolve_name
from types import ModuleType

from orders.base.alias_attributes import alias_members


class AliasImporter(MetaPathFinder, Loader):
    """Serves a table in the format of `orders.aliases`."""

    def __init__(self, aliases: Mapping[str, str]) -> None:
        self.modules = {old: new for old, new in aliases.items() if ":" not in old}
        # An old path yields the new module itself, so old names are attached to that module.
        self.names: dict[str, dict[str, str]] = {}
        for old, new in aliases.items():
            module, _, name = old.partition(":")
            if name:
                self.names.setdefault(self.modules.get(module, module), {})[name] = new
        self.packages = {old.partition(":")[0].rpartition(".")[0] for old in aliases}

    def install(self) -> None:
        sys.meta_path.insert(0, self)
        for name in self.names.keys() & sys.modules.keys():
            _add_names(sys.modules[name], self.names[name])

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname in self.modules:
            return ModuleSpec(fullname, self)
        if path is None or (fullname not in self.names and fullname not in self.packages):
            return None
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is None or spec.origin is None:  # removed, perhaps leaving an empty folder
            return ModuleSpec(fullname, self, is_package=fullname in self.packages)
        if fullname in self.names and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _LoaderWithNames(fullname, spec.origin, self.names[fullname])
        return spec

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__
        if old in self.modules:
            moved = sys.modules[old] = import_module(self.modules[old])
            # A thread that waited for this import may already hold the placeholder.
            vars(module)["__getattr__"] = lambda name: getattr(moved, name)
        else:
            _add_names(module, self.names.get(old, {}))


class _LoaderWithNames(SourceFileLoader):
    def __init__(self, fullname: str, path: str, names: Mapping[str, str]) -> None:
        super().__init__(fullname, path)
        self.names = names

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _add_names(module, self.names)


def _add_names(module: ModuleType, aliases: Mapping[str, str]) -> None:
    by_owner: dict[str, dict[str, str]] = {}
    for old, new in aliases.items():
        owner, _, name = old.rpartition(".")
        by_owner.setdefault(owner, {})[name] = new
    names = by_owner.pop("", {})

    def resolve(name: str) -> object:
        if name in names:
            new = names[name]
            return resolve_name(new) if ":" in new else getattr(module, new)
        if name == "__all__":  # for `from module import *`
            return [public for public in [*vars(module), *names] if not public.startswith("_")]
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = resolve
    for owner in sorted(by_owner, reverse=True):  # a method before its class, which may copy it
        alias_members(module, owner, by_owner[owner])
