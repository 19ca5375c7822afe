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


class DottedPaths(list[str]):
    def index(self, path: str, *bounds: Any) -> int:
        return super().index(_current(path), *bounds)

    def remove(self, path: str) -> None:
        super().remove(_current(path))

    def __contains__(self, path: object) -> bool:
        return super().__contains__(_current(str(path)))


def _current(path: str) -> str:
    module, _, name = path.rpartition(".")
    return f"{module}.{ALIASES.get(f'{module}:{name}', name)}"
