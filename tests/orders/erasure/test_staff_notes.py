"""Notes that explain a decision are shown with its audit entry, until an erasure."""

import pytest
from django.core.management import call_command
from django.utils import timezone

from audit.chain import seal_audit_log
from audit.models import MutationAttempt
from orders.anomalies.confirm_repeat import confirm_repeat
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Order
from tests.orders.anomalies.test_findings import close
from tests.orders.erasure.scans import erase, everything, places
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

BUYER = {"email": "tove@example.com"}


def resolve(shop, stripe, order_id, note):
    stripe.fault("drop_before", account=shop.account, method="POST", path="/v1/refunds")
    operation_id = shop.order_action(order_id, "refund", {"amount": 1000}).json()["id"]
    shop.let_time_pass(63)
    path = f"/admin/orders/operation/{operation_id}/settle/"
    staff_of("finance").do(path, verdict="failed", reason=note)


def confirm(shop, stripe, order_id, note):
    ids = [order_id, shop.bought(buyer=BUYER)]
    pair = [order.checkout for order in Order.objects.filter(id__in=ids)]
    confirm_repeat(*pair, reason=note, actor="staff:test", now=timezone.now())


def close_a_finding(shop, stripe, order_id, note):
    shop.bought(buyer=BUYER)
    watch_anomalies()
    close(staff_of("finance"), Finding.objects.get(merchant=shop.id), note)


def logged_notes(shop):
    entries = shop.call("GET", f"/merchants/{shop.id}/mutations", token=shop.keys["merchant"])
    return [entry["error_message"] for entry in entries.json()["data"]]


@pytest.mark.sample("resolve")
@pytest.mark.parametrize(
    "decide", [pytest.param(resolve, marks=pytest.mark.fast), confirm, close_a_finding]
)
@pytest.mark.usefixtures("alone")
def test_an_erasure_reaches_the_note(acme, stripe, decide):
    word = f"Halvorsrud{decide.__name__}"
    note = f"Mrs {word} rang from the hospital"
    decide(acme, stripe, acme.bought(buyer=BUYER), note)
    seal_audit_log()
    assert note in logged_notes(acme)

    erase(acme.id, "--email", BUYER["email"], "--yes", "--force")

    assert places(everything(), [word]) == set()
    assert "[erased]" in logged_notes(acme)
    call_command("verify_audit", verbosity=0)


def test_pages_show_the_note(acme, stripe):
    order_id, note = acme.bought(buyer=BUYER), "The dashboard shows no refund"

    resolve(acme, stripe, order_id, note)

    entry = MutationAttempt.objects.get(order_id=order_id, mutation_type="resolve_operation")
    assert note in member_of(acme, "manager").see(f"/orders/{order_id}")
    assert note in staff_of("finance").see(f"/admin/audit/mutationattempt/{entry.id}/")
