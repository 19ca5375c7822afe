"""Keep released keyword arguments working after a parameter is renamed."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar, cast

Function = TypeVar("Function", bound=Callable[..., Any])


def renamed(**names: str) -> Callable[[Function], Function]:
    """Accept old keyword names, given as `old="new"`."""

    def decorate(function: Function) -> Function:
        @wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            moved = {new: kwargs.pop(old) for old, new in names.items() if old in kwargs}
            return function(*args, **kwargs | moved)

        vars(call)["renamed"] = names
        return cast("Function", call)

    return decorate
