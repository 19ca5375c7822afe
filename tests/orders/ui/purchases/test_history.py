"""A purchase's history has one entry for each action, and hides no problem."""

import re

import pytest
from django.utils import timezone

from orders.clock import database_now
from orders.mails.write import ACTOR as MAILER
from orders.models import Mail, ProviderEvent
from orders.payments.look_up import look_up
from tests.orders.admin.test_manual_resolution import EVIDENCE, fail_look_ups, resolve_path
from tests.support.shops.shop import addressed, new_key
from tests.support.shops.users import member_of, staff_of

PAID = ["35.00 USD paid"]
UNKNOWN = "Payment of 35.00 USD: outcome unknown"


def history(shop, purchase_id):
    """Return each entry's title and notes, oldest first."""
    page = member_of(shop, "viewer").see(f"/orders/{purchase_id}")
    items = page.partition('<ol class="history">')[2].partition("</ol>")[0].split("<li>")[1:]
    return [re.findall(r'<p class="(?:strong|small)">([^<]*)', item) for item in reversed(items)]


@pytest.mark.extended
def test_each_payment_attempt_shipment_and_refund_has_one_entry(acme):
    checkout = acme.checkout(**addressed({}))
    acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
    order_id = acme.complete(checkout, new_key()).json()["order_id"]
    acme.order_action(order_id, "ship")
    for _ in range(2):
        acme.refund_again(order_id, {"amount": 1750})

    assert history(acme, order_id) == [
        ["Payment of 35.00 USD declined"],
        PAID,
        ["Order shipped"],
        ["17.50 USD refunded"],
        ["17.50 USD refunded"],
    ]


@pytest.mark.extended
def test_an_unknown_outcome_stays_visible_after_it_is_resolved(acme):
    checkout = acme.checkout()
    charge = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    assert history(acme, checkout) == [[UNKNOWN]]

    look_up(charge["id"], actor="system:test", now=database_now())

    assert history(acme, checkout) == [[*PAID, f"Earlier · {UNKNOWN} · Shopping assistant"]]


@pytest.mark.extended
def test_a_late_charge_does_not_replace_the_manual_resolution(acme, stripe):
    checkout, finance = acme.checkout(), staff_of("finance")
    charge = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    acme.let_time_pass(120)
    fail_look_ups(acme, stripe)
    finance.do(resolve_path(charge), verdict="failed", reference="", reason=EVIDENCE)
    acme.post_events(stripe, "payment_intent.succeeded")

    (title, _), late = history(acme, checkout)

    assert title == "Payment of 35.00 USD marked as failed"
    assert late == ["Stripe reported an unexpected transaction"]


@pytest.mark.extended
def test_a_refund_that_fails_later_gets_another_entry(acme, stripe):
    order_id = acme.bought("pm_card_pendingRefund")
    refund = acme.order_action(order_id, "refund", {"amount": 500}).json()
    for status in ("succeeded", "failed"):
        stripe.end_refund(refund["reference"], status)
        acme.catch_up()

    assert history(acme, order_id)[1:] == [
        ["5.00 USD refunded", "Earlier · Refund of 5.00 USD pending · Shop software"],
        ["Refund of 5.00 USD failed"],
    ]


def test_only_emails_that_were_sent_automatically_are_folded(acme):
    checkout, now = acme.checkout(), timezone.now()
    for name, status, actor in [
        ("ann", "sent", MAILER),
        ("bob", "sent", "staff:sam"),
        ("cy", "refused", MAILER),
        ("di", "unknown", MAILER),
    ]:
        Mail.objects.create(
            id=new_key(name),
            checkout_id=checkout,
            kind="receipt",
            status=status,
            recipient=name,
            requested_by=actor,
            created_at=now,
            ended_at=now,
        )

    assert history(acme, checkout) == [
        ["Receipt sent to bob"],
        ["Receipt to cy was not sent"],
        ["Receipt to di may have been sent"],
    ]
    assert "Receipt sent to ann" in member_of(acme, "viewer").see(f"/orders/{checkout}")


def test_details_for_staff_escape_names_and_values_of_every_type(acme):
    order = acme.order(acme.bought())
    ProviderEvent.objects.create(
        merchant_id=acme.id,
        handler="stripe",
        event_id=new_key("evt"),
        type="charge.updated",
        payment=order["payment"]["reference"],
        evidence={"<b>": "\"A\" & 'B'", "count": 7, "list": ["<i>", 2.5], "in": {"<u>": False}},
        received_at=timezone.now(),
    )

    page = staff_of("support").see(f"/admin/purchases/{order['order_id']}/")

    assert "<dt>&lt;b&gt;</dt><dd>&quot;A&quot; &amp; &#x27;B&#x27;</dd>" in page
    assert "<dt>count</dt><dd>7</dd>" in page
    assert "<dt>list</dt><dd>&lt;i&gt;, 2.5</dd>" in page
    assert "<dt>in &lt;u&gt;</dt><dd>False</dd>" in page
