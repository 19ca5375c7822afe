"""Signed-in users for the merchant UI and the back office."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from idempotency import request_log
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of

# Both UIs mount the same views, so tests use the merchant's unless they have this mark.
in_both_uis = pytest.mark.parametrize("ui", ["pages", "admin"])
# Staff always see the status sentence and the double-charge check.
in_back_office = pytest.mark.parametrize("ui", ["admin"])


@pytest.fixture
def ui():
    return "pages"


@dataclass(frozen=True)
class UiUser:
    """A signed-in user and the URL patterns of their UI."""

    session: SignedInUser
    pattern: str
    order_pattern: str

    def path(self, order_id: str, action: str) -> str:
        """Return the path of an order's action form."""
        return self.pattern.format(order_id, action)

    def order(self, order_id: str) -> str:
        """Return the path of an order's page."""
        return self.order_pattern.format(order_id)


def sign_in_to(ui: str, shop: Shop, role: str = "") -> UiUser:
    """Sign in to a UI, by default as a manager or as finance staff."""
    if ui == "pages":
        return UiUser(member_of(shop, role or "manager"), "/orders/{}/{}", "/orders/{}")
    staff = staff_of(role or "finance")
    return UiUser(staff, "/admin/purchases/{}/{}/", "/admin/purchases/{}/")


@pytest.fixture
def ui_user(acme: Shop, ui: str) -> UiUser:
    return sign_in_to(ui, acme)


@dataclass
class Reader:
    """A signed-in user who opens purchase pages in one UI."""

    session: SignedInUser
    base: str
    suffix: str

    def see(self, purchase_id: str, page: str = "", *, status: int = 200) -> str:
        """Open a purchase's page, or one of its subpages."""
        request_log.flush_and_wait()
        return self.session.see(f"{self.base}{purchase_id}{page}{self.suffix}", status=status)


@pytest.fixture
def reader(ui: str, acme: Shop) -> Reader:
    if ui == "pages":
        return Reader(member_of(acme, "manager"), "/orders/", "")
    return Reader(staff_of("finance"), "/admin/purchases/", "/")
