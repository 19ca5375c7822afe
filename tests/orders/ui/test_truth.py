"""What people are told of money is true: in searches, lists, files and forms, on both web faces."""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass
from urllib.parse import urlencode

import pytest
from django.utils import timezone

from idempotency import request_log
from orders.sandbox.client import SandboxControl
from orders.ui.purchases.search_page import AT_ONCE
from tests.orders.admin.conftest import limit
from tests.orders.admin.test_settling_by_hand import FINDING, lost, settle_page
from tests.orders.api.payments import payment_of
from tests.orders.ui.conftest import in_both_uis
from tests.orders.ui.purchases.test_purchase_list import names
from tests.orders.ui.purchases.test_purchase_page import headline
from tests.orders.ui.test_exports import lines, taken
from tests.people import Person, member_of, staff_of
from tests.shop import Shop, new_key

ATTEMPTED_ORDER = re.compile(r'href="(/admin/purchases/[0-9a-f]{24}/)"')
OFFERED = re.compile(r'<option value="(\w+)"')


@dataclass(frozen=True)
class Side:
    """Somebody who reads the pages of one face, and only of one merchant."""

    person: Person
    base: str
    end: str
    merchant: dict[str, str]
    exporter: str

    def see(self, page: str = "", **query: str) -> str:
        """Open a page that both faces have."""
        request_log.flush_and_wait()
        address = f"{self.base}{page}{self.end if page else ''}"
        return self.person.see(f"{address}?{urlencode(query)}" if query else address)

    def listed(self, **query: str) -> str:
        """Open the merchant's list of purchases."""
        return self.see(**self.merchant, **query)


@pytest.fixture
def side(ui: str, acme: Shop) -> Side:
    if ui == "pages":
        return Side(member_of(acme, "manager"), "/orders/", "", {}, "viewer")
    support = staff_of("support")
    return Side(support, "/admin/purchases/", "/", {"merchant": acme.id}, "finance")


@in_both_uis
def test_a_purchase_that_may_be_paid_is_found_by_whatever_names_it(
    acme: Shop, stripe: SandboxControl, side: Side
) -> None:
    key = new_key()
    buyer = {"email": f"{key}@example.com"}
    checkout = acme.checkout(metadata={"merchant_order_id": f"W-{key}"}, buyer=buyer)
    acme.complete(checkout, key, "pm_sandbox_drop_after")

    for text in (f"W-{key}", buyer["email"], key, checkout):
        page = side.see("search", q=text)
        assert "Being checked" in page, text
        assert "No money was taken" not in page


@pytest.mark.parametrize("status", ["under_review", "lost"])
def test_disputed_goods_are_nowhere_said_to_be_sent(
    acme: Shop, stripe: SandboxControl, side: Side, status: str
) -> None:
    order_id = acme.bought()
    dispute = stripe.dispute(payment_of(acme, order_id), account=acme.account)
    stripe.move_dispute(dispute["id"], status)
    acme.hear_all(stripe)

    page = side.see(order_id)
    assert headline(page)[1].startswith("Do not ship the order.")
    assert 'class="button primary"' not in page  # shipping is not what comes next
    word = "Dispute lost: do not ship" if status == "lost" else "Under review: do not ship"
    assert word in side.listed()
    assert names(side.listed(queue="to_ship")) == []
    assert [row["state"] for row in lines(taken(side.exporter, acme))] == [word]


def test_a_search_by_amount_is_complete_or_says_that_it_is_not(acme: Shop, side: Side) -> None:
    shipping = 1_000_000 + secrets.randbelow(9_000_000)  # an amount of its own
    for _ in range(AT_ONCE + 1):
        acme.checkout(shipping_amount=shipping)
    amount = f"{(3000 + shipping) / 100:.2f}"

    for text in (amount, amount.replace(".", ","), f"{amount} {timezone.now():%d %b}"):
        page = side.see("search", q=text)
        assert f"Showing {AT_ONCE} of {AT_ONCE + 1} purchases." in page, text


@in_both_uis
def test_money_of_which_the_provider_has_another_amount_is_told_with_that_amount(
    acme: Shop, stripe: SandboxControl, side: Side
) -> None:
    checkout = acme.checkout()
    acme.complete(checkout, new_key(), "pm_sandbox_wrong_amount")

    page = side.see(checkout)

    assert headline(page)[0].startswith("Charged 36.00 USD in error, not refunded yet.")
    assert "may have" not in page


def test_a_refund_that_came_back_is_not_said_to_be_the_doing_of_who_asked_for_it(
    acme: Shop, stripe: SandboxControl, side: Side
) -> None:
    order_id = acme.bought()
    stripe.end_refund(acme.ask(order_id, "refund").json()["reference"], "failed")
    acme.hear_all(stripe, "refund.failed")

    _, _, history = side.see(order_id).rpartition("Refund of 35.00 USD failed")

    assert "Stripe" in history[:200]


def test_settling_by_hand_offers_the_verdict_that_it_takes(
    acme: Shop, stripe: SandboxControl
) -> None:
    order_id, operation = lost(acme, stripe, "refund", "drop_after")
    finance, path = staff_of("finance"), settle_page(operation)

    page = finance.see(path)
    [verdict] = OFFERED.findall(page)
    [reference] = re.findall(r"Provider ID: (\w+)", page)
    settled = finance.do(path, verdict=verdict, reference=reference, reason=FINDING)

    assert "“Failed” is not possible:" in page
    assert "was marked as succeeded." in settled
    assert acme.order(order_id)["amount_refunded"] == 3500


def test_the_audit_log_leads_to_the_purchase_of_an_order_that_never_came_to_be(acme: Shop) -> None:
    key = new_key()
    acme.complete(acme.checkout(), key, "pm_card_chargeDeclined")
    support = staff_of("support")

    [address] = set(
        ATTEMPTED_ORDER.findall(support.see(f"/admin/audit/mutationattempt/?idempotency_key={key}"))
    )

    assert headline(support.see(address))[0].startswith("Declined: ")


def test_support_asks_finance_for_what_it_may_not_refund(acme: Shop) -> None:
    """The limit is in dollars, and says nothing of other currencies."""
    support = staff_of("support")
    in_dollars, in_euros = acme.bought(), acme.bought(currency="eur")

    def offers(order_id: str) -> list[str]:
        page = support.see(f"/admin/purchases/{order_id}/")
        return re.findall(r">((?:Ask finance to r|R)efund)</a>", page)

    assert offers(in_dollars) == ["Ask finance to refund"]
    limit(acme, 1000)
    assert offers(in_dollars) == ["Refund"]
    assert offers(in_euros) == ["Ask finance to refund"]
