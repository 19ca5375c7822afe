"""Refunds above the support limit need a second user's approval."""

from __future__ import annotations

from functools import partial

import pytest
from django.contrib.auth.models import Group, User

from orders.models import RefundRequest
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import (
    REFUNDS,
    decision_path,
    order_of,
    page,
    refund_request_by,
    set_support_limit,
)
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of


def refund_audit_entries(shop: Shop) -> list[tuple[str, str, str]]:
    """Return the type, actor and status of each refund audit entry, oldest first."""
    return [
        (entry["mutation_type"], entry["actor"], entry["local_status"])
        for entry in shop.mutations()
        if entry["mutation_type"].endswith("_refund") or entry["mutation_type"] == "refund"
    ]


class TestARefundAboveTheLimit:
    def test_is_sent_once_when_a_second_user_approves_it(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        set_support_limit(acme, 1000)
        request = refund_request_by(support, order_of(acme))
        assert stripe.summary(acme.account).refunds == 0
        assert "Refund to approve: 35.00 USD" in finance.see(f"/admin/?merchant={acme.id}")

        page_text = finance.do(decision_path(request, "approve"))

        assert "Approved: 35.00 USD refunded." in page_text
        assert stripe.summary(acme.account).amount_refunded == 3500
        request.refresh_from_db()
        assert (request.status, request.decided_by) == ("approved", finance.actor)
        [refund] = [operation for operation in acme.operations() if operation["type"] == "refund"]
        assert refund["idempotency_key"] == request.idempotency_key
        assert sorted(refund_audit_entries(acme)[-3:]) == [
            ("approve_refund", finance.actor, "succeeded"),
            ("refund", finance.actor, "succeeded"),
            ("request_refund", support.actor, "succeeded"),
        ]

    def test_resubmitted_form_creates_one_request(self, acme: Shop, support: SignedInUser) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")

        at_once(*[partial(support.send, page(order_id, "refund"), form)] * 2)
        support.send(page(order_id, "refund"), form)

        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    @pytest.mark.extended
    def test_allows_one_pending_request_per_order(self, acme: Shop, support: SignedInUser) -> None:
        order_id, other = order_of(acme), staff_of("support")
        refund_request_by(support, order_id)

        page_text = other.do(page(order_id, "refund"), amount="10.00", reason="Late")

        assert "has already requested a refund for this order" in page_text
        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    @pytest.mark.extended
    def test_warns_against_shipping_while_pending(
        self, acme: Shop, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        refund_request_by(support, order_id)

        merchant_page = member_of(acme, "manager").see(f"/orders/{order_id}")
        staff_page = finance.see(page(order_id, "ship"))

        message = "A refund of 35.00 USD is awaiting approval. Do not ship before it is decided."
        assert "A refund of 35.00 USD is awaiting approval." in merchant_page
        assert "Do not ship the order until it is decided." in merchant_page
        assert message in staff_page

    def test_cannot_be_approved_by_the_requester(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        User.objects.get(username=support.username).groups.add(Group.objects.get(name="finance"))

        assert support.client.get(decision_path(request, "approve")).status_code == 403
        response = support.send(decision_path(request, "approve"), {"intent": "0" * 32})

        assert response.status_code == 403
        assert stripe.summary(acme.account).refunds == 0
        assert "another member of finance must approve it" in support.see(
            f"/admin/orders/refundrequest/{request.id}/"
        )

    def test_concurrent_approvals_refund_once(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300)
        forms = [staff_of("finance").opens(decision_path(request, "approve")) for _ in range(2)]

        pages = [response.text for response in at_once(*(form.send for form in forms))]

        assert stripe.summary(acme.account).refunds == 1
        for message in (
            "Approved: 35.00 USD",
            "had approved it before you; the refund was sent once.",
        ):
            assert sum(message in page for page in pages) == 1

    def test_concurrent_approval_and_rejection_have_one_winner(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        approval = staff_of("finance").opens(decision_path(request, "approve"))
        rejection = staff_of("finance").opens(decision_path(request, "refuse"), note="No.")

        at_once(approval.send, rejection.send)

        request.refresh_from_db()
        approved = request.status == "approved"
        assert stripe.summary(acme.account).refunds == (1 if approved else 0)
        assert request.decided_by == (approval if approved else rejection).sender.actor

    @pytest.mark.extended
    def test_rejection_closes_the_request_with_a_reason(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        request = refund_request_by(support, order_id)

        finance.do(decision_path(request, "refuse"), note="It was delivered; see the carrier.")

        assert "It was delivered; see the carrier." in support.see(
            f"/admin/orders/refundrequest/{request.id}/"
        )
        response = finance.send(decision_path(request, "approve"), {"intent": "0" * 32})
        assert response.status_code == 409
        assert stripe.summary(acme.account).refunds == 0
        assert refund_audit_entries(acme) == [
            ("refund", support.actor, "refused"),
            ("request_refund", support.actor, "succeeded"),
            ("refuse_refund", finance.actor, "succeeded"),
            ("refund", finance.actor, "refused"),
        ]
        refund_request_by(support, order_id, "20.00")

    @pytest.mark.extended
    def test_resubmission_after_rejection_refunds_nothing(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        request = RefundRequest.objects.get(order_id=order_id)
        finance.do(decision_path(request, "refuse"), note="It was delivered.")
        set_support_limit(acme, 5000)

        response = support.send(page(order_id, "refund"), form)

        assert response.status_code == 409
        assert "has refused this request. No new refund was submitted." in response.text
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_resubmission_after_approval_reports_the_approval(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        finance.do(decision_path(RefundRequest.objects.get(order_id=order_id), "approve"))

        response = support.send(page(order_id, "refund"), form)

        assert "has approved this request. No new refund was submitted." in response.text
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    def test_resubmission_after_a_limit_increase_still_needs_approval(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        set_support_limit(acme, 5000)

        response = support.send(page(order_id, "refund"), form)

        assert "The refund is sent after they approve it." in response.text
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_stays_pending_while_a_newer_refund_is_in_progress(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        request = refund_request_by(support, order_id, "20.00")
        stripe.fault("drop_before", account=acme.account, method="POST", path=REFUNDS)
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 202

        response = finance.send(
            decision_path(request, "approve"), finance.form(decision_path(request, "approve"))
        )

        assert response.status_code == 409
        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_can_be_withdrawn_by_the_requester(self, acme: Shop, support: SignedInUser) -> None:
        request = refund_request_by(support, order_of(acme))

        support.do(decision_path(request, "refuse"), note="Asked for the wrong order.")

        request.refresh_from_db()
        assert (request.status, request.decided_by) == ("refused", support.actor)

    def test_stays_pending_if_the_order_has_changed(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        request = refund_request_by(support, order_id, "30.00")
        finance.do(page(order_id, "refund"), amount="10.00", reason="Goodwill")

        page_text = finance.do(decision_path(request, "approve"))

        assert "Not done." in page_text
        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).amount_refunded == 1000

    @pytest.mark.extended
    def test_stays_pending_after_a_refund_in_the_provider_dashboard(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        """The dashboard refund's webhook has not arrived yet."""
        set_support_limit(acme, 100)
        order_id = order_of(acme)
        request = refund_request_by(support, order_id, "10.00")
        acme.refund_in_dashboard(stripe, order_id, 1000)

        finance.send(
            decision_path(request, "approve"), finance.form(decision_path(request, "approve"))
        )

        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    def test_approving_again_retries_an_unsent_refund(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        request = refund_request_by(support, order_of(acme))
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        response = finance.send(
            decision_path(request, "approve"), finance.form(decision_path(request, "approve"))
        )
        assert response.status_code == 503
        home = finance.see(f"/admin/?merchant={acme.id}")
        assert "Approved refund not sent: 35.00 USD" in home
        assert decision_path(request, "approve") in home
        assert request.id in finance.see(
            "/admin/orders/refundrequest/?status=approved_and_not_sent&merchant=" + acme.id
        )

        page = staff_of("finance").do(decision_path(request, "approve"))

        assert "refund was sent once" in page or "refunded." in page
        assert stripe.summary(acme.account).refunds == 1


class TestAnApprovedRefundThatWasNotSent:
    def test_leaves_the_queue_after_a_replacement_refund(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        request = refund_request_by(support, order_id, "10.00")
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        finance.send(
            decision_path(request, "approve"), finance.form(decision_path(request, "approve"))
        )
        unsent = f"/admin/orders/refundrequest/?status=approved_and_not_sent&merchant={acme.id}"
        before = finance.see(unsent)

        finance.do(page(order_id, "refund"), amount="10.00", reason="Never arrived")

        assert request.id in before
        assert request.id not in finance.see(unsent)
