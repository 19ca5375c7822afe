"""Let an operator's settings module find a renamed entry of a setting by its released name."""

from __future__ import annotations

from collections import UserDict
from typing import Any

from orders.aliases import ALIASES, SCHEDULE_ALIASES


class Schedule(UserDict[str, dict[str, Any]]):
    def __getitem__(self, name: str) -> dict[str, Any]:
        return self.data[SCHEDULE_ALIASES.get(name, name)]

    def __setitem__(self, name: str, entry: dict[str, Any]) -> None:
        self.data[SCHEDULE_ALIASES.get(name, name)] = entry

    def __delitem__(self, name: str) -> None:
        del self.data[SCHEDULE_ALIASES.get(name, name)]

    def __contains__(self, name: object) -> bool:
        return SCHEDULE_ALIASES.get(str(name), name) in self.data


class DottedPath(str):
    """Equal to its released spelling too, so that `index`, `remove` and filters find it."""

    __slots__ = ()
    __hash__ = str.__hash__

    def __eq__(self, other: object) -> bool:
        module, _, name = str(other).rpartition(".")
        return str(self) == f"{module}.{ALIASES.get(f'{module}:{name}', name)}"

    def __ne__(self, other: object) -> bool:
        return not self == other


def dotted_paths(*paths: str) -> list[str]:
    return [DottedPath(path) for path in paths]
