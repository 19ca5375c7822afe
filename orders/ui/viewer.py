"""Who looks at a page that both web faces share, and what they may see and do there.

The merchants' pages and the back office mount the same views (`orders.ui.urls`). Each face has
a guard that lets its people in and gives the view a `Viewer`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Concatenate, ParamSpec
from zoneinfo import ZoneInfo

from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import render
from django.urls import reverse

from orders.errors import NotFound
from orders.models import CheckoutSession, Merchant, Order
from orders.ui.times import Clock

# What the pages show is somebody's business: no copy stays behind when they have signed out.
NO_COPY = "no-store, private"


@dataclass(frozen=True, slots=True, kw_only=True)
class Viewer:
    """A person who is signed in, as the shared pages know them.

    `actor` names them in every record. `merchant` is the only one whose purchases they see; None
    for staff, who see all. `permissions` are Django's names, such as `orders.refund_order`; a
    merchant's manager has those of their own merchant's orders. `frame` is the template around
    their pages, with what it needs in `frame_context`; `face` is the namespace of their addresses.
    """

    actor: str
    name: str
    face: str  # "pages" or "admin"
    merchant: Merchant | None
    permissions: frozenset[str]
    frame: str
    frame_context: Mapping[str, Any] = field(default_factory=dict)

    @property
    def is_staff(self) -> bool:
        """Whether they belong to the back office, and not to a merchant."""
        return self.merchant is None

    @property
    def marks_tests(self) -> bool:
        """Whether test orders need a badge, because the frame's banner does not cover them all."""
        return not self.frame_context.get("has_only_tests")

    @property
    def clock(self) -> Clock:
        """The clock that they read: their merchant's, or UTC."""
        return Clock(ZoneInfo(self.merchant.time_zone if self.merchant else "UTC"))

    @property
    def merchant_ids(self) -> list[str]:
        """Whose purchases they see."""
        if self.merchant is not None:
            return [self.merchant.id]
        return list(Merchant.objects.values_list("id", flat=True))

    def may(self, permission: str) -> bool:
        """Whether they may do something, by Django's name of the permission."""
        return permission in self.permissions

    def orders(self) -> QuerySet[Order]:
        """Return the orders that they see."""
        rows = Order.objects.all()
        return rows if self.merchant is None else rows.filter(merchant=self.merchant)

    def checkouts(self) -> QuerySet[CheckoutSession]:
        """Return the checkouts that they see."""
        rows = CheckoutSession.objects.all()
        return rows if self.merchant is None else rows.filter(merchant=self.merchant)

    def order(self, order_id: str) -> Order:
        """Return one order that they see. Raises `NotFound`."""
        order = self.orders().select_related("merchant", "checkout").filter(id=order_id).first()
        if order is None:
            raise NotFound("No such order.")
        return order

    def address(self, name: str, **named: str) -> str:
        """Return where a shared page is in their face; `name` is from `orders.ui.urls`."""
        return reverse(f"{self.face}:{name}", kwargs=named)

    def page(
        self,
        request: HttpRequest,
        template: str,
        context: dict[str, Any],
        *,
        section: str = "",
        status: int = 200,
    ) -> HttpResponse:
        """Return a page in their frame; `section` is the part of the menu that it belongs to."""
        known = {**self.frame_context, "viewer": self, "frame": self.frame, "section": section}
        response = render(request, template, {**known, **context}, status=status)
        response.headers["Cache-Control"] = NO_COPY
        return response


P = ParamSpec("P")
# A view that both faces have.
SharedView = Callable[Concatenate[HttpRequest, Viewer, P], HttpResponseBase]
# What a face puts around it: `(request, **named)` is let in, or sent to the sign-in.
Guard = Callable[[SharedView[...]], Callable[..., HttpResponseBase]]
