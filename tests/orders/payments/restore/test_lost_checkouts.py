"""The database has lost a checkout with all that came of it, and the provider has its money."""

from __future__ import annotations

import pytest

from orders.clock import database_now
from orders.models import CheckoutSession, OrphanCharge
from orders.purchases.request_status import what_happened
from orders.purchases.verdicts import checkout_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.people import staff_of
from tests.restores import after_restore, bought, close_all, lose_checkout, lose_purchase
from tests.shop import Shop, new_key, open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

NOBODYS = f"cs_{'0' * 32}"


class TestALostCheckout:
    def test_is_not_said_never_to_have_been_while_that_is_not_known(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        close_all()

        for response in (
            acme.complete(checkout, key),
            acme.get(f"/checkout/{checkout}"),
            acme.get(f"{{m}}/orders/{order['order_id']}"),
            acme.get(f"{{m}}/idempotency-keys/{key}"),
            acme.get(f"{{m}}/orders?idempotency_key={key}"),
            acme.get(f"{{m}}/operations?idempotency_key={key}", role="agent"),
            acme.ask(order["order_id"], "refund"),
        ):
            assert (response.status, response.json()["code"]) == (503, "service_unavailable")
        assert acme.get(f"/merchants/{rival.id}/orders").status == 404

    def test_is_not_said_to_be_open_or_without_an_order_while_that_is_not_known(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = bought(acme)
        lose_purchase(checkout)
        close_all()
        places = (
            f"/checkout/{checkout}",
            f"{{m}}/orders?checkout_session_id={checkout}",
            f"{{m}}/operations?idempotency_key={key}",
            f"{{m}}/mutations?idempotency_key={key}",
        )

        while_closed = [acme.get(place) for place in places]
        after_restore()

        assert [one.status for one in while_closed] == [503] * len(places)
        assert acme.get(places[0]).json()["status"] == "completing"
        assert acme.get(places[1]).json()["data"] == []

    def test_is_not_said_to_have_cost_nothing_while_that_is_not_known(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = bought(acme)
        lose_purchase(checkout)
        close_all()

        for name in (checkout, key):
            verdict = what_happened(name, merchant_id=acme.id)
            words = " ".join([verdict.headline, *verdict.sentences])
            assert "reconciliation with the provider is still running" in words, name
            assert "can be sent again" not in words
        after_restore()
        assert what_happened(key, merchant_id=acme.id).headline.startswith("Charged once")

    def test_whose_payment_was_found_is_told_to_be_paid_for(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        close_all()
        after_restore()

        for response in (
            acme.complete(checkout, key),
            acme.complete(checkout, new_key()),
            acme.complete(acme.checkout(), key),  # the same purchase, begun anew
            acme.get(f"/checkout/{checkout}", role="agent"),
            acme.get(f"{{m}}/orders/{order['order_id']}"),
        ):
            assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
            assert order["payment"]["reference"] in response.json()["detail"]
        assert "not be charged again" in acme.get(f"{{m}}/idempotency-keys/{key}").json()["detail"]
        for unknown in (acme.complete(NOBODYS, new_key()), acme.get(f"/checkout/{NOBODYS}")):
            assert unknown.status == 404

    def test_is_found_by_its_key_before_anybody_knows_of_the_loss(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        anew = acme.checkout()

        first = acme.complete(anew, key)
        acme.let_time_pass(61)
        second = acme.complete(anew, key)

        assert (first.status, second.status) == (202, 409)
        assert "has no payment" not in second.json()["detail"]
        details = [one["detail"] for one in acme.get("{m}/anomalies").json()["data"]]
        assert any(order["payment"]["reference"] in one for one in details)
        assert stripe.summary(acme.account).charges == 1

    def test_keeps_its_order_of_the_shop_from_being_paid_for_in_another(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        shop_order = {"metadata": {"merchant_order_id": "Ä-2"}}
        checkout, _, order = bought(acme, **shop_order)
        lose_checkout(checkout)
        close_all()
        after_restore()

        other = acme.complete(acme.checkout(**shop_order), new_key())

        assert (other.status, other.json()["code"]) == (409, "checkout_in_progress")
        assert order["payment"]["reference"] in other.json()["detail"]
        assert acme.complete(acme.checkout(), new_key()).status == 200
        assert stripe.summary(acme.account).charges == 2

    def test_counts_for_its_order_of_the_shop_when_that_was_paid_for_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        shop_order = {"metadata": {"merchant_order_id": "A-2"}}
        checkout, _, order = bought(acme, **shop_order)
        lose_checkout(checkout)
        again, _, _ = bought(acme, **shop_order)
        reconciled(acme)

        verdict = checkout_verdict(CheckoutSession.objects.get(id=again))

        assert verdict.verdict == "more_than_once"
        assert order["payment"]["reference"] in verdict.sentence

    def test_is_told_of_by_whatever_it_was_called(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, order = bought(acme)
        payment = order["payment"]["reference"]
        lose_checkout(checkout)
        close_all()
        after_restore()

        for name in (checkout, key, order["order_id"], payment):
            verdict = what_happened(name, merchant_id=acme.id)
            assert verdict.headline.startswith(f"Charged once: 35.00 USD as {payment}"), name
        OrphanCharge.objects.filter(reference=payment).update(released_at=database_now())
        verdict = what_happened(key, merchant_id=acme.id)
        assert "can be sent again" not in " ".join([verdict.headline, *verdict.sentences])
        assert payment in verdict.headline


class TestAPurchaseThatWasMadeWithoutAKey:
    def test_can_be_made_anew_once_a_person_has_given_the_lost_one_up(
        self, stripe: SandboxControl
    ) -> None:
        easy = open_shop("easy", idempotency="optional")
        checkout = easy.checkout()
        lost = easy.complete(checkout, None).json()
        lose_purchase(checkout)
        reconciled(easy)
        assert easy.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        stripe.dashboard_refund(lost["payment"]["reference"], account=easy.account)
        orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
        page = f"/admin/orders/orphancharge/{orphan.id}/release/"
        staff_of("finance").do(page, reason="Sent back at the provider.")

        declined = easy.complete(checkout, None, "pm_card_chargeDeclined")
        bought = easy.complete(checkout, None)

        assert (declined.status, bought.status) == (402, 200)
        assert bought.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:3"
        assert easy.complete(checkout, None).content == bought.content
