"""A payment of the wrong amount or currency, from the charge to its manual resolution."""

from __future__ import annotations

import importlib
from dataclasses import replace
from typing import Any

import pytest
from django.apps import apps
from django.db.migrations.loader import MigrationLoader

from orders.clock import database_now
from orders.core.error_charges import ErrorCharge
from orders.handlers.base import Outcome, Result
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments import look_up as reconcile
from orders.payments.outcomes import mismatches
from orders.payments.settle import settle
from orders.sandbox.client import SandboxControl
from tests.orders.admin.test_manual_resolution import EVIDENCE, resolve_path
from tests.orders.api.late_money import make_late_charge
from tests.orders.purchases.histories import History
from tests.orders.ui.purchases.test_purchase_page import charge_verdict, headline
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

LAMP = [{"sku": "LAMP", "name": "Lamp", "quantity": 1, "unit_amount": 8300}]
REFUNDED = "Charged 89.00 USD in error, refunded"


def overcharged(shop: Shop, **changes: Any) -> tuple[str, dict[str, Any]]:
    """Return a checkout of 88.00 and its charge, for which the provider charged 89.00."""
    checkout = shop.checkout(line_items=LAMP, **changes)
    return checkout, shop.complete(checkout, new_key(), "pm_sandbox_wrong_amount").json()


def look_up(operation: dict[str, Any]) -> None:
    reconcile.look_up(operation["id"], actor="system:test", now=database_now())


def mark_failed(operation: dict[str, Any]) -> None:
    staff_of("finance").do(resolve_path(operation), verdict="failed", reference="", reason=EVIDENCE)


def status(shop: Shop, checkout: str) -> str:
    return str(shop.get(f"{{m}}/purchases/{checkout}").json()["status_message"])


@pytest.mark.parametrize(
    ("currency", "state", "refunded", "summary"),
    [
        ("eur", "captured", 0, "Charged 89.00 EUR in error, not refunded yet"),
        ("jpy", "captured", 900, "Charged 8,900 JPY in error, 900 JPY refunded so far"),
        ("usd", "authorized", 0, "Authorised 89.00 USD in error, not voided yet"),
        ("usd", "returned", 0, "Charged 89.00 USD in error, refunded or voided"),
    ],
)
def test_summary(currency: str, state: str, refunded: int, summary: str) -> None:
    charge = ErrorCharge(amount=8900, currency=currency, status=state, refunded=refunded)

    assert charge.summary == summary


class TestAWrongAmount:
    def test_is_tracked_until_it_is_refunded(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, operation = overcharged(acme)
        history, manager = History(checkout), member_of(acme, "manager")
        history.check()
        first, advice = headline(manager.see(f"/orders/{checkout}"))
        assert first.startswith("Charged 89.00 USD in error, not refunded yet. The checkout was")
        assert advice.startswith("Refund it in full in the Stripe Dashboard.")

        stripe.dashboard_refund(operation["reference"], 100, account=acme.account)
        look_up(operation)
        history.check()
        assert "in error, 1.00 USD refunded so far." in status(acme, checkout)

        stripe.dashboard_refund(operation["reference"], account=acme.account)
        mark_failed(operation)
        history.check()
        acme.post_events(stripe)

        page = manager.see(f"/orders/{checkout}")
        assert headline(page)[0].startswith(f"{REFUNDED}.")
        staff_page = staff_of("support").see(f"/admin/purchases/{checkout}/")
        assert charge_verdict(staff_page)[1] == f"No. {REFUNDED}."
        assert "No money was taken" not in page
        assert status(acme, checkout).startswith(f"{REFUNDED}.")
        assert history.check()[-2:] == [REFUNDED, "Payment of 88.00 USD marked as failed"]

        order = acme.complete(checkout, new_key()).json()["order_id"]

        history.check()
        assert charge_verdict(manager.see(f"/orders/{order}"))[1] == (
            "Yes; the incorrect charge of 89.00 USD was refunded. For the order, 88.00 USD was"
            " charged once."
        )

    def test_that_was_only_authorised_is_voided(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, operation = overcharged(acme, capture="manual")
        history = History(checkout)
        history.check()
        assert status(acme, checkout).startswith("Authorised 89.00 USD in error, not voided yet.")

        stripe.expire(operation["reference"])
        look_up(operation)

        assert status(acme, checkout).startswith("Authorised 89.00 USD in error, voided.")
        assert "Authorised 89.00 USD in error, voided" in history.check()

    @pytest.mark.sample("")
    @pytest.mark.parametrize("reference", ["", "pi_another"])
    def test_is_not_voided_by_a_decline_that_does_not_name_it(self, acme, stripe, reference):
        checkout, operation = overcharged(acme)

        decline = Outcome(result=Result.DECLINED, code="card_declined", reference=reference)
        settle(operation["id"], decline, actor="system:test", now=database_now())

        assert status(acme, checkout).startswith("Charged 89.00 USD in error, not refunded yet.")

        stripe.dashboard_refund(operation["reference"], account=acme.account)
        acme.post_events(stripe)

        assert status(acme, checkout).startswith(f"{REFUNDED}.")

    def test_whose_refund_fails_is_owed_again(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, operation = overcharged(acme)
        refund = stripe.dashboard_refund(operation["reference"], account=acme.account)
        mark_failed(operation)
        history = History(checkout)
        history.check()

        stripe.end_refund(refund["id"], "failed")
        acme.post_events(stripe)

        history.check()
        assert status(acme, checkout).startswith("Charged 89.00 USD in error, not refunded yet.")

    def test_that_staff_could_not_see_is_recorded_from_its_events(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, operation = overcharged(acme)
        acme.let_time_pass(120)
        stripe.dashboard_refund(operation["reference"], account=acme.account)
        outage = stripe.fault(
            "error_before", account=acme.account, method="GET", status=500, times=None
        )
        assert "89.00 USD as not returned" in staff_of("finance").see(resolve_path(operation))
        assert Operation.objects.get(id=operation["id"]).status == "indeterminate"
        # An earlier release did not record the amount, so nothing stops staff.
        Operation.objects.filter(id=operation["id"]).update(
            mismatch_amount=None, mismatch_currency="", mismatch_status="", mismatch_refunded=0
        )
        mark_failed(operation)
        stripe.clear_faults(outage)

        acme.post_events(stripe, "charge.refunded")

        assert status(acme, checkout).startswith(f"{REFUNDED}.")

    @pytest.mark.extended
    def test_in_a_former_account_is_not_released_without_a_warning(self, acme, stripe):
        _, operation = overcharged(acme)
        acme.let_time_pass(120)
        acme.set_stripe_key(f"{acme.account}_new")

        assert "had not been returned" in staff_of("finance").see(resolve_path(operation))
        mark_failed(operation)

        assert Operation.objects.get(id=operation["id"]).status == "indeterminate"

    def test_is_not_hidden_by_the_refund_of_another_payment(self, acme, stripe):
        checkout, operation = overcharged(acme)
        _, other = overcharged(acme)
        stripe.dashboard_refund(other["reference"], account=acme.account)
        handler = handler_for("stripe", Operation.objects.get(id=other["id"]).merchant)

        mismatches.record_payment(operation["id"], handler.read_payment(other["reference"]))

        assert status(acme, checkout).startswith("Charged 89.00 USD in error, not refunded yet.")

    def test_of_an_earlier_release_is_backfilled(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, operation = overcharged(acme)
        stripe.dashboard_refund(operation["reference"], account=acme.account)
        mark_failed(operation)
        Operation.objects.filter(id=operation["id"]).update(
            mismatch_amount=None, mismatch_currency="", mismatch_status="", mismatch_refunded=0
        )
        [name] = (
            name
            for _, name in MigrationLoader(None).disk_migrations
            if name.endswith("_buyer_and_mismatch_indexes")
        )

        importlib.import_module(f"orders.migrations.{name}").backfill(apps, None)

        assert status(acme, checkout).startswith(f"{REFUNDED}.")


def test_a_wrong_currency_is_named(acme: Shop, stripe: SandboxControl) -> None:
    checkout = acme.checkout()
    charge = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    outcome = replace(
        reconcile.fetch_outcome(Operation.objects.get(id=charge["id"])), currency="eur"
    )

    settle(charge["id"], outcome, actor="system:test", now=database_now())

    assert status(acme, checkout) == (
        "Charged 35.00 EUR in error, not refunded yet. The checkout was for 35.00 USD, and no"
        " order was created."
    )


def test_a_late_charge_that_was_refunded_is_named(acme: Shop, stripe: SandboxControl) -> None:
    checkout, _, _ = make_late_charge(acme, stripe)
    history = History(checkout)
    history.check()
    payment = Operation.objects.get(checkout=checkout).contradicted_by

    stripe.dashboard_refund(payment, account=acme.account)
    acme.post_events(stripe, "charge.refunded")

    history.check()
    assert status(acme, checkout).startswith("Charged 35.00 USD in error, refunded.")
