"""Both web faces, each with somebody who may do everything to an order."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from idempotency import request_log
from tests.people import Person, member_of, staff_of
from tests.shop import Shop

# Both UIs mount the same views, so tests use the merchant's unless they have this mark.
in_both_uis = pytest.mark.parametrize("ui", ["pages", "admin"])


@pytest.fixture
def ui():
    return "pages"


@dataclass(frozen=True)
class Desk:
    """Somebody at one of the two faces."""

    person: Person
    pattern: str
    order_pattern: str

    def path(self, order_id: str, verb: str) -> str:
        """Return where something is done to an order."""
        return self.pattern.format(order_id, verb)

    def order(self, order_id: str) -> str:
        """Return the address of an order's page."""
        return self.order_pattern.format(order_id)


def desk_of(face: str, shop: Shop, role: str = "") -> Desk:
    """Sit somebody down: a manager or a viewer of the shop, or staff of a group."""
    if face == "pages":
        return Desk(member_of(shop, role or "manager"), "/orders/{}/{}", "/orders/{}")
    staff = staff_of(role or "finance")
    return Desk(staff, "/admin/purchases/{}/{}/", "/admin/orders/order/{}/")


@pytest.fixture
def desk(acme: Shop, ui: str) -> Desk:
    return desk_of(ui, acme)


@dataclass
class Reader:
    """Somebody who reads the pages of one face."""

    person: Person
    base: str
    end: str

    def see(self, purchase_id: str, page: str = "", *, status: int = 200) -> str:
        """Open a purchase's page, or another one about it."""
        request_log.flush_and_wait()
        return self.person.see(f"{self.base}{purchase_id}{page}{self.end}", status=status)


@pytest.fixture
def reader(ui: str, acme: Shop) -> Reader:
    if ui == "pages":
        return Reader(member_of(acme, "manager"), "/orders/", "")
    return Reader(staff_of("finance"), "/admin/purchases/", "/")
