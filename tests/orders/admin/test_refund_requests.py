"""Refunds above what one person may send: asked for by one, decided by another."""

from __future__ import annotations

from functools import partial

from django.contrib.auth.models import Group, User

from orders.models import RefundRequest
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import REFUNDS, asked_by, limit, order_of, page, step
from tests.people import Person, member_of, staff_of
from tests.shop import Shop
from tests.threads import at_once


def types(shop: Shop) -> list[tuple[str, str, str]]:
    """Return what the trail says of requests, oldest first."""
    return [
        (one["mutation_type"], one["actor"], one["local_status"])
        for one in shop.mutations()
        if one["mutation_type"].endswith("_refund") or one["mutation_type"] == "refund"
    ]


class TestARefundAboveTheLimit:
    """It waits."""

    def test_is_sent_once_when_a_second_person_approves_it(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        limit(acme, 1000)
        request = asked_by(support, order_of(acme))
        assert stripe.summary(acme.account).refunds == 0
        assert "Refunds awaiting approval" in finance.see("/admin/")

        page_text = finance.do(step(request, "approve"))

        assert "Approved: 35.00 USD refunded." in page_text
        assert stripe.summary(acme.account).amount_refunded == 3500
        request.refresh_from_db()
        assert (request.status, request.decided_by) == ("approved", finance.actor)
        [refund] = [one for one in acme.operations() if one["type"] == "refund"]
        assert refund["idempotency_key"] == request.idempotency_key
        assert sorted(types(acme)[-3:]) == [
            ("approve_refund", finance.actor, "succeeded"),
            ("refund", finance.actor, "succeeded"),
            ("request_refund", support.actor, "succeeded"),
        ]

    def test_is_asked_for_once_however_often_its_form_is_sent(
        self, acme: Shop, support: Person
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")

        at_once(*[partial(support.send, page(order_id, "refund"), form)] * 2)
        support.send(page(order_id, "refund"), form)

        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    def test_waits_alone(self, acme: Shop, support: Person) -> None:
        order_id, other = order_of(acme), staff_of("support")
        asked_by(support, order_id)

        page_text = other.do(page(order_id, "refund"), amount="10.00", reason="Late")

        assert "has already requested a refund for this order" in page_text
        assert RefundRequest.objects.filter(order_id=order_id).count() == 1

    def test_keeps_the_goods_from_being_sent_meanwhile(
        self, acme: Shop, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        asked_by(support, order_id)

        merchants = member_of(acme, "manager").see(f"/orders/{order_id}")
        ours = finance.see(page(order_id, "ship"))

        words = "A refund of 35.00 USD is awaiting approval. Do not ship before it is decided."
        assert "A refund of 35.00 USD is awaiting approval." in merchants
        assert "Do not ship the order until it is decided." in merchants
        assert words in ours

    def test_is_never_approved_by_who_asked_for_it(
        self, acme: Shop, stripe: SandboxControl, support: Person
    ) -> None:
        request = asked_by(support, order_of(acme))
        User.objects.get(username=support.username).groups.add(Group.objects.get(name="finance"))

        assert support.client.get(step(request, "approve")).status_code == 403
        response = support.send(step(request, "approve"), {"intent": "0" * 32})

        assert response.status_code == 403
        assert stripe.summary(acme.account).refunds == 0
        assert "another member of finance must approve it" in support.see(
            f"/admin/orders/refundrequest/{request.id}/"
        )

    def test_is_sent_once_by_two_who_approve_at_once_and_the_second_is_told(
        self, acme: Shop, stripe: SandboxControl, support: Person
    ) -> None:
        request = asked_by(support, order_of(acme))
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300)
        forms = [staff_of("finance").opens(step(request, "approve")) for _ in range(2)]

        pages = [shown.text for shown in at_once(*(form.send for form in forms))]

        assert stripe.summary(acme.account).refunds == 1
        for words in (
            "Approved: 35.00 USD",
            "had approved it before you; the refund was sent once.",
        ):
            assert sum(words in page for page in pages) == 1

    def test_is_either_approved_or_refused_when_both_come_at_once(
        self, acme: Shop, stripe: SandboxControl, support: Person
    ) -> None:
        request = asked_by(support, order_of(acme))
        approval = staff_of("finance").opens(step(request, "approve"))
        refusal = staff_of("finance").opens(step(request, "refuse"), note="No.")

        at_once(approval.send, refusal.send)

        request.refresh_from_db()
        approved = request.status == "approved"
        assert stripe.summary(acme.account).refunds == (1 if approved else 0)
        assert request.decided_by == (approval if approved else refusal).person.actor

    def test_is_closed_by_a_refusal_that_says_why(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        request = asked_by(support, order_id)

        finance.do(step(request, "refuse"), note="It was delivered; see the carrier.")

        assert "It was delivered; see the carrier." in support.see(
            f"/admin/orders/refundrequest/{request.id}/"
        )
        response = finance.send(step(request, "approve"), {"intent": "0" * 32})
        assert response.status_code == 409
        assert stripe.summary(acme.account).refunds == 0
        assert types(acme) == [
            ("refund", support.actor, "refused"),
            ("request_refund", support.actor, "succeeded"),
            ("refuse_refund", finance.actor, "succeeded"),
            ("refund", finance.actor, "refused"),
        ]
        asked_by(support, order_id, "20.00")

    def test_that_was_refused_is_not_sent_by_sending_its_form_again(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        request = RefundRequest.objects.get(order_id=order_id)
        finance.do(step(request, "refuse"), note="It was delivered.")
        limit(acme, 5000)

        response = support.send(page(order_id, "refund"), form)

        assert response.status_code == 409
        assert "has refused this request. No new refund was submitted." in response.text
        assert stripe.summary(acme.account).refunds == 0

    def test_that_was_approved_is_told_so_to_who_sends_its_form_again(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        finance.do(step(RefundRequest.objects.get(order_id=order_id), "approve"))

        response = support.send(page(order_id, "refund"), form)

        assert "has approved this request. No new refund was submitted." in response.text
        assert stripe.summary(acme.account).refunds == 1

    def test_that_waits_is_not_sent_by_its_own_form_when_the_limit_has_grown(
        self, acme: Shop, stripe: SandboxControl, support: Person
    ) -> None:
        order_id = order_of(acme)
        form = support.form(page(order_id, "refund"), amount="35.00", reason="Never arrived")
        support.send(page(order_id, "refund"), form)
        limit(acme, 5000)

        response = support.send(page(order_id, "refund"), form)

        assert "The refund is sent after they approve it." in response.text
        assert stripe.summary(acme.account).refunds == 0

    def test_waits_on_while_another_refund_is_under_way_that_nobody_had_seen(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        request = asked_by(support, order_id, "20.00")
        stripe.fault("drop_before", account=acme.account, method="POST", path=REFUNDS)
        assert acme.ask(order_id, "refund", {"amount": 1000}).status == 202

        response = finance.send(step(request, "approve"), finance.form(step(request, "approve")))

        assert response.status_code == 409
        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).refunds == 0

    def test_is_taken_back_by_who_asked(self, acme: Shop, support: Person) -> None:
        request = asked_by(support, order_of(acme))

        support.do(step(request, "refuse"), note="Asked for the wrong order.")

        request.refresh_from_db()
        assert (request.status, request.decided_by) == ("refused", support.actor)

    def test_waits_on_when_the_order_has_changed_meanwhile(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        request = asked_by(support, order_id, "30.00")
        finance.do(page(order_id, "refund"), amount="10.00", reason="Goodwill")

        page_text = finance.do(step(request, "approve"))

        assert "Not done." in page_text
        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).amount_refunded == 1000

    def test_waits_on_when_somebody_has_refunded_at_the_providers_desk(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        """No event has told of it."""
        limit(acme, 100)
        order_id = order_of(acme)
        request = asked_by(support, order_id, "10.00")
        acme.refund_at_the_desk(stripe, order_id, 1000)

        finance.send(step(request, "approve"), finance.form(step(request, "approve")))

        request.refresh_from_db()
        assert request.status == "waiting"
        assert stripe.summary(acme.account).refunds == 1

    def test_that_was_not_sent_is_sent_by_approving_again(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        request = asked_by(support, order_of(acme))
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        response = finance.send(step(request, "approve"), finance.form(step(request, "approve")))
        assert response.status_code == 503
        assert "Approved refunds that were not sent" in finance.see("/admin/")
        assert request.id in finance.see(
            "/admin/orders/refundrequest/?status=approved_and_not_sent&merchant=" + acme.id
        )

        page = staff_of("finance").do(step(request, "approve"))

        assert "refund was sent once" in page or "refunded." in page
        assert stripe.summary(acme.account).refunds == 1


class TestAnApprovedRefundThatWasNotSent:
    def test_waits_for_nobody_once_somebody_has_refunded_instead(
        self, acme: Shop, stripe: SandboxControl, support: Person, finance: Person
    ) -> None:
        order_id = order_of(acme)
        request = asked_by(support, order_id, "10.00")
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        finance.send(step(request, "approve"), finance.form(step(request, "approve")))
        unsent = f"/admin/orders/refundrequest/?status=approved_and_not_sent&merchant={acme.id}"
        before = finance.see(unsent)

        finance.do(page(order_id, "refund"), amount="10.00", reason="Never arrived")

        assert request.id in before
        assert request.id not in finance.see(unsent)
