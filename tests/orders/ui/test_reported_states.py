"""Search, lists, exports and forms report payment states accurately in both UIs."""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass
from urllib.parse import urlencode

import pytest
from django.utils import timezone

from idempotency import request_log
from orders.sandbox.client import SandboxControl
from orders.ui.purchases.search_page import PAGE_SIZE
from tests.orders.admin.conftest import set_support_limit
from tests.orders.admin.test_manual_resolution import EVIDENCE, resolve_path, unknown_operation
from tests.orders.api.payments import payment_of
from tests.orders.ui.conftest import in_both_uis
from tests.orders.ui.purchases.test_purchase_list import names
from tests.orders.ui.purchases.test_purchase_page import headline
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser, member_of, staff_of

ATTEMPTED_ORDER = re.compile(r'href="(/admin/purchases/[0-9a-f]{24}/)"')
OPTION = re.compile(r'<option value="(\w+)"')


@dataclass(frozen=True)
class MerchantView:
    """A signed-in user who views one merchant's purchases in one UI."""

    session: SignedInUser
    base: str
    suffix: str
    merchant: dict[str, str]
    exporter: str

    def see(self, page: str = "", **query: str) -> str:
        """Open a page that both UIs have."""
        request_log.flush_and_wait()
        path = f"{self.base}{page}{self.suffix if page else ''}"
        return self.session.see(f"{path}?{urlencode(query)}" if query else path)

    def listed(self, **query: str) -> str:
        """Open the merchant's list of purchases."""
        return self.see(**self.merchant, **query)


@pytest.fixture
def merchant_view(ui: str, acme: Shop) -> MerchantView:
    if ui == "pages":
        return MerchantView(member_of(acme, "manager"), "/orders/", "", {}, "viewer")
    support = staff_of("support")
    return MerchantView(support, "/admin/purchases/", "/", {"merchant": acme.id}, "finance")


@pytest.mark.extended
@in_both_uis
def test_unknown_payment_is_found_by_each_identifier(
    acme: Shop, stripe: SandboxControl, merchant_view: MerchantView
) -> None:
    key = new_key()
    buyer = {"email": f"{key}@example.com"}
    checkout = acme.checkout(metadata={"merchant_order_id": f"W-{key}"}, buyer=buyer)
    acme.complete(checkout, key, "pm_sandbox_drop_after")

    for text in (f"W-{key}", buyer["email"], key, checkout):
        page = merchant_view.see("search", q=text)
        assert "Being checked" in page, text
        assert "No money was taken" not in page


@pytest.mark.extended
@pytest.mark.parametrize("status", ["under_review", "lost"])
def test_disputed_order_is_never_shown_as_ready_to_ship(
    acme: Shop, stripe: SandboxControl, merchant_view: MerchantView, status: str
) -> None:
    order_id = acme.bought()
    dispute = stripe.dispute(payment_of(acme, order_id), account=acme.account)
    stripe.move_dispute(dispute["id"], status)
    acme.post_events(stripe)

    page = merchant_view.see(order_id)
    assert headline(page)[1].startswith("Do not ship the order.")
    assert 'class="button primary"' not in page  # shipping is not the primary action
    label = "Dispute lost: do not ship" if status == "lost" else "Under review: do not ship"
    assert label in merchant_view.listed()
    assert names(merchant_view.listed(queue="to_ship")) == []
    assert [row["state"] for row in csv_rows(download_export(merchant_view.exporter, acme))] == [
        label
    ]


def test_search_by_amount_reports_truncated_results(
    acme: Shop, merchant_view: MerchantView
) -> None:
    shipping = 1_000_000 + secrets.randbelow(9_000_000)  # unique to this test
    for _ in range(PAGE_SIZE + 1):
        acme.checkout(shipping_amount=shipping)
    amount = f"{(3000 + shipping) / 100:.2f}"

    for text in (amount, amount.replace(".", ","), f"{amount} {timezone.now():%d %b}"):
        page = merchant_view.see("search", q=text)
        assert f"Showing {PAGE_SIZE} of {PAGE_SIZE + 1} purchases." in page, text


@in_both_uis
def test_wrong_amount_charge_shows_the_providers_amount(
    acme: Shop, stripe: SandboxControl, merchant_view: MerchantView
) -> None:
    checkout = acme.checkout()
    acme.complete(checkout, new_key(), "pm_sandbox_wrong_amount")

    page = merchant_view.see(checkout)

    assert headline(page)[0].startswith("Charged 36.00 USD in error, not refunded yet.")
    assert "may have" not in page


@pytest.mark.extended
def test_refund_failure_is_attributed_to_the_provider(
    acme: Shop, stripe: SandboxControl, merchant_view: MerchantView
) -> None:
    order_id = acme.bought()
    stripe.end_refund(acme.order_action(order_id, "refund").json()["reference"], "failed")
    acme.post_events(stripe, "refund.failed")

    _, _, history = merchant_view.see(order_id).rpartition("Refund of 35.00 USD failed")

    assert "Stripe" in history[:200]


@pytest.mark.extended
def test_manual_resolution_offers_only_the_valid_outcome(
    acme: Shop, stripe: SandboxControl
) -> None:
    order_id, operation = unknown_operation(acme, stripe, "refund", "drop_after")
    finance, path = staff_of("finance"), resolve_path(operation)

    page = finance.see(path)
    [verdict] = OPTION.findall(page)
    [reference] = re.findall(r"Provider ID: (\w+)", page)
    settled = finance.do(path, verdict=verdict, reference=reference, reason=EVIDENCE)

    assert "“Failed” is not possible:" in page
    assert "was marked as succeeded." in settled
    assert acme.order(order_id)["amount_refunded"] == 3500


def test_audit_log_links_a_declined_attempt_to_its_purchase(acme: Shop) -> None:
    key = new_key()
    acme.complete(acme.checkout(), key, "pm_card_chargeDeclined")
    support = staff_of("support")

    [path] = set(
        ATTEMPTED_ORDER.findall(support.see(f"/admin/audit/mutationattempt/?idempotency_key={key}"))
    )

    assert headline(support.see(path))[0].startswith("Declined: ")


@pytest.mark.extended
def test_support_needs_approval_without_a_limit_in_the_currency(acme: Shop) -> None:
    """A USD limit does not apply to other currencies."""
    support = staff_of("support")
    in_dollars, in_euros = acme.bought(), acme.bought(currency="eur")

    def refund_links(order_id: str) -> list[str]:
        page = support.see(f"/admin/purchases/{order_id}/")
        return re.findall(r">((?:Ask finance to r|R)efund)</a>", page)

    assert refund_links(in_dollars) == ["Ask finance to refund"]
    set_support_limit(acme, 1000)
    assert refund_links(in_dollars) == ["Refund"]
    assert refund_links(in_euros) == ["Ask finance to refund"]
