"""Refund requests and their decisions in an order's history."""

from __future__ import annotations

import re

import pytest

from idempotency import request_log
from orders.models import RefundRequest
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import decision_path, order_of, refund_request_by
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser

ENTRY = re.compile(
    r'<li>\s*<p class="strong">([^<]*)</p>.*?<p class="small muted"><time.*?</time>'
    r"(?: · ([^<]*))?</p>",
    re.DOTALL,
)


def history(user: SignedInUser, request: RefundRequest) -> list[str]:
    """Return the history entries after the payment, as "actor: title" strings."""
    request_log.flush_and_wait()
    entries = ENTRY.findall(user.see(f"/admin/purchases/{request.order_id}/"))
    summaries = [
        f"{actor.removesuffix(' (Sarvex staff)')}: {title}" for title, actor in entries[::-1]
    ]
    return summaries[1:]


class TestTheHistory:
    def test_shows_a_pending_request(self, acme: Shop, support: SignedInUser) -> None:
        request = refund_request_by(support, order_of(acme))

        assert history(support, request) == [
            f"{support.username}: Refund of 35.00 USD requested, awaiting approval"
        ]

    @pytest.mark.extended
    def test_shows_the_approver_and_the_refund(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        finance.do(decision_path(request, "approve"))

        assert history(finance, request)[1:] == [f"{finance.username}: 35.00 USD refunded"]
        page = finance.see(f"/admin/purchases/{request.order_id}/")
        assert '<p class="small">Refund of 35.00 USD approved</p>' in page

    @pytest.mark.extended
    def test_shows_who_rejected_or_withdrew_a_request(
        self, acme: Shop, support: SignedInUser, finance: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        finance.do(decision_path(request, "refuse"), note="It was delivered.")
        second_request = refund_request_by(support, request.order_id)
        support.do(decision_path(second_request, "refuse"), note="Asked in error.")

        entries = history(finance, request)

        assert entries[1] == f"{finance.username}: Refund of 35.00 USD rejected"
        assert entries[3] == (f"{support.username}: Refund request for 35.00 USD withdrawn")
        assert len(entries) == 4
