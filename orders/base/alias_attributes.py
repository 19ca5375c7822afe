"""Keep renamed attributes and parameters working under their released names."""

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from types import ModuleType
from typing import Any

from orders.base.keywords import renamed


class _Forward:
    """Reads and writes another attribute."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, instance: object, owner: type) -> Any:
        return getattr(owner if instance is None else instance, self.name)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self.name, value)


def alias_attributes(cls: Any, names: Mapping[str, str]) -> None:
    """Let code read, assign and override each attribute, or pass a dataclass's, by its old name."""
    own_hook = vars(cls).get("__init_subclass__")

    def init_subclass(subclass: Any, /, **options: Any) -> None:
        _link(subclass, names)
        if own_hook:
            own_hook.__func__(subclass, **options)
        else:
            super(cls, subclass).__init_subclass__(**options)

    for old, new in names.items():
        setattr(cls, old, _Forward(new))
    _link(cls, names)
    cls.__init_subclass__ = classmethod(init_subclass)
    if set(names.values()) & set(getattr(cls, "__dataclass_fields__", ())):
        cls.__init__ = renamed(**names)(cls.__init__)
    elif issubclass(cls, tuple):
        cls.__new__ = renamed(**names)(cls.__new__)


def alias_members(module: ModuleType, path: str, names: Mapping[str, str]) -> None:
    """Alias the attributes of the class at a dotted path, or the parameters of the function."""
    *parents, name = path.split(".")
    owner = reduce(getattr, parents, module)
    target = vars(owner)[name]
    if isinstance(target, type):
        alias_attributes(target, names)
    elif isinstance(target, classmethod | staticmethod):
        setattr(owner, name, type(target)(renamed(**names)(target.__func__)))
    else:
        setattr(owner, name, renamed(**names)(target))


def _link(cls: Any, names: Mapping[str, str]) -> None:
    own = vars(cls)
    for old, new in names.items():
        if old in own and not isinstance(own[old], _Forward):
            setattr(cls, new, own[old])
        if new in own:
            # A forwarded method would make an override's `super().old()` call the override again.
            setattr(cls, old, own[new] if hasattr(own[new], "__get__") else _Forward(new))
    for subclass in cls.__subclasses__():
        _link(subclass, names)
