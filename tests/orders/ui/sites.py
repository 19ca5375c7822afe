"""The merchant UI and the back office, for tests that run in both."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of


@dataclass(frozen=True)
class Site:
    """A UI, with factories for a user who can make changes and a read-only user."""

    name: str
    actor_at: Callable[[Shop], SignedInUser]
    reader_at: Callable[[Shop], SignedInUser]

    @property
    def is_staff(self) -> bool:
        return self.name == "back office"

    @property
    def other(self) -> Site:
        return next(site for site in SITES if site is not self)


SITES = [
    Site("back office", lambda _: staff_of("support"), lambda _: staff_of("auditor")),
    Site("shop", lambda shop: member_of(shop, "manager"), lambda shop: member_of(shop, "viewer")),
]
