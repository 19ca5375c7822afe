"""Keep renamed attributes and parameters working under their released names."""

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from itertools import product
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
    """Give both names the first definition of either one, which may be in a mixin."""
    for old, new in names.items():
        for base, name in product(cls.__mro__, (old, new)):
            if name in vars(base) and not isinstance(value := vars(base)[name], _Forward):
                # A base's definition under the new name is inherited as usual.
                if base is cls or new not in vars(base):
                    if name == old:
                        setattr(cls, new, value)
                    # Forwarded, an override's `super().old()` would call the override again.
                    setattr(cls, old, value if hasattr(value, "__get__") else _Forward(new))
                break
    for subclass in cls.__subclasses__():
        _link(subclass, names)
