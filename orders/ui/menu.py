"""The header menu of the merchant UI and the back office."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class MenuItem:
    """A menu link. Its subpages, if any, refer to it by `section`."""

    label: str
    url: str
    section: str = ""
    pending: int = 0  # requests that wait for approval


@dataclass(frozen=True, slots=True)
class MenuGroup:
    """Items that open under one heading."""

    label: str
    items: list[MenuItem]

    @property
    def sections(self) -> set[str]:
        return {item.section for item in self.items if item.section}

    @property
    def addresses(self) -> set[str]:
        return {item.url for item in self.items}


@dataclass(frozen=True, slots=True)
class Menu:
    """The header's links, followed by its groups."""

    items: list[MenuItem]
    groups: list[MenuGroup]

    @property
    def dropdowns(self) -> list[MenuGroup]:
        return [group for group in self.groups if group.items]

    @classmethod
    def grouped(cls, items: list[MenuItem], groups: Mapping[str, Sequence[str]]) -> Menu:
        """Return a menu with these groups, each defined by its items' labels."""
        ungrouped = {item.label: item for item in items}
        dropdowns = [
            MenuGroup(heading, [ungrouped.pop(label) for label in labels if label in ungrouped])
            for heading, labels in groups.items()
        ]
        return cls(list(ungrouped.values()), dropdowns)
