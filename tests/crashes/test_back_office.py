"""A process dies of somebody's step; they send the form again, and a colleague sends theirs."""

from __future__ import annotations

import secrets
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import requests

from orders.models import Operation, Order, RefundRequest
from tests import proof
from tests.crashes.intentions import VERBS, Intention
from tests.crashes.point_names import WEB
from tests.crashes.stack import CrashStack
from tests.crashes.steps import come_to_rest, let_time_pass
from tests.patience import PATIENCE
from tests.people import Form, Person, staff_of
from tests.shop import Shop, new_key, open_shop

SETTLING = (
    "web: provider asked, nothing written",
    "web: settle not committed",
    "web: answer stored, not committed",
    "web: settled by hand, not answered",
)
# The other verbs take the same way through the back office as a refund.
VERBS_OF_STAFF = ("refund", "approve", "capture", "void") if proof.IS_FULL else ("refund",)
CELLS = [
    *((verb, point) for verb in VERBS_OF_STAFF for point in WEB),
    *(("settle", point) for point in SETTLING),
]
# Where a colleague may find that nothing was begun, that it was not sent, or that it was done.
FORKS = {
    "web: accept not committed",
    "web: accepted, not sent",
    "web: settle not committed",
    "web: provider asked, nothing written",
}
# What is said as long as sending the form again may still change something.
AGAIN = (
    "Still in progress.",
    "it is being checked.",
    "Press the button again.",
)


@dataclass(frozen=True)
class Step:
    """A step that two people are about to take, each before a form of their own."""

    wanted: Intention  # what is to happen once, of an order or checkout
    mine: Form
    theirs: Form
    decision: str = ""  # the line that a person's decision leaves besides


@dataclass(frozen=True)
class People:
    """Who works at this stack."""

    me: Person
    colleague: Person
    support: Person


@pytest.fixture(scope="module")
def people(stack: CrashStack) -> People:
    """Sign everybody in."""
    groups = ("finance", "finance", "support")
    return People(*(staff_of(group).at(stack.url) for group in groups))


def begin(stack: CrashStack, people: People, verb: str) -> Step:
    """Let two people come to the same question."""
    shop = open_shop("acme", sandbox=stack.stripe).at(stack.url)
    me, colleague = people.me, people.colleague
    if verb == "settle":
        return _settle(stack, shop, me, colleague)
    name = "refund" if verb == "approve" else verb
    order_id = shop.bought(**VERBS[name].changes)
    said = {"reason": "Never arrived"} if verb == "refund" else {}
    address, decision = f"/admin/purchases/{order_id}/{verb}/", ""
    if verb == "approve":
        refund_page = f"/admin/purchases/{order_id}/refund/"
        form = people.support.opens(refund_page, reason="Never arrived")
        assert "You have asked finance" in form.send().text
        request = RefundRequest.objects.get(order_id=order_id)
        address, decision = f"/admin/orders/refundrequest/{request.id}/approve/", "approve_refund"
    let_time_pass(stack, shop)
    come_to_rest(shop)
    forms = (me.opens(address, **said), colleague.opens(address, **said))
    return Step(Intention(shop, VERBS[name], order_id), *forms, decision)


def _settle(stack: CrashStack, shop: Shop, me: Person, colleague: Person) -> Step:
    """Let a charge be made, and its outcome be lost at a provider that answers no question."""
    checkout = shop.checkout()
    stack.stripe.fault("drop_after", account=shop.account, method="POST")
    stack.stripe.fault("error_before", account=shop.account, method="GET", status=500, times=None)
    response = shop.complete(checkout, new_key())
    assert response.status == 202, response.content
    [made] = [
        one["data"]["object"]["id"]
        for one in stack.stripe.events(shop.account)
        if one["type"] == "payment_intent.succeeded"
    ]
    address = f"/admin/orders/operation/{response.json()['id']}/settle/"
    said = {"verdict": "succeeded", "reference": made, "reason": "The dashboard shows it"}
    forms = (me.opens(address, **said), colleague.opens(address, **said))
    return Step(Intention(shop, VERBS["complete"], checkout), *forms, "resolve_operation")


def die(stack: CrashStack, form: Form, point: str, shop: Shop) -> None:
    """Send a form, and return once the process that served it is dead."""
    gate = f"gate-{secrets.token_hex(4)}" if ": provider " in point and "asked" not in point else ""
    if gate:
        when = "before" if point.endswith("working") else "after"
        stack.stripe.gate(gate, when=when, account=shop.account, method="POST", times=1)
    else:
        stack.arm(point, shop.id)
    with ThreadPoolExecutor(1) as pool:
        sent = pool.submit(form.send)
        if gate:
            assert stack.stripe.waiting_at(gate, at_least=1) >= 1
            stack.kill("web")
            stack.stripe.open_gate(gate)
        with pytest.raises(requests.RequestException):
            sent.result(PATIENCE)
    assert not stack.is_armed, f"nobody died: {point}"
    let_time_pass(stack, shop)
    stack.wait_until_up()


def sent_until_it_is_known(form: Form) -> str:
    """Send a form for as long as its sender is told that it may help; return the last page."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        page_text = form.send().text
        if not any(words in page_text for words in AGAIN):
            return page_text
    raise AssertionError("the outcome did not become known")


def check(stack: CrashStack, step: Step) -> None:
    """Hold what is left against the promise: one effect, one line, one order as it should be."""
    wanted, shop = step.wanted, step.wanted.shop
    stack.stripe.clear_faults()  # what a person has said alone is compared once the provider speaks
    let_time_pass(stack, shop)
    come_to_rest(shop)
    assert set(wanted.moved(stack.stripe.summary(shop.account))) == {1}
    order = Order.objects.get(merchant_id=shop.id)
    assert {name: getattr(order, name) for name in wanted.verb.done} == wanted.verb.done
    assert (order.amount_refund_pending, order.amount_refunded_externally) == (0, 0)
    operations = Operation.objects.filter(merchant_id=shop.id, type=wanted.verb.operation)
    assert list(operations.values_list("status", flat=True)).count("succeeded") == 1
    lines = [
        (one["mutation_type"], one["local_status"])
        for one in shop.mutations()
        if one["local_status"] == "succeeded"
    ]
    for kind in filter(None, (wanted.verb.mutation, step.decision)):
        assert lines.count((kind, "succeeded")) == 1, f"{kind}: {lines}"


class TestAStepWhoseProcessDied:
    @pytest.mark.parametrize(("verb", "point"), CELLS)
    def test_is_taken_once_when_its_form_is_sent_again_and_a_colleague_is_told(
        self, stack: CrashStack, people: People, verb: str, point: str
    ) -> None:
        step = begin(stack, people, verb)
        die(stack, step.mine, point, step.wanted.shop)

        mine = sent_until_it_is_known(step.mine)
        theirs = sent_until_it_is_known(step.theirs)

        check(stack, step)
        assert "Not done." not in mine
        assert "Not done." in theirs or "before you; the refund was sent once." in theirs

    @pytest.mark.parametrize(("verb", "point"), [cell for cell in CELLS if cell[1] in FORKS])
    def test_is_taken_once_when_a_colleague_comes_first(
        self, stack: CrashStack, people: People, verb: str, point: str
    ) -> None:
        step = begin(stack, people, verb)
        die(stack, step.mine, point, step.wanted.shop)

        theirs = sent_until_it_is_known(step.theirs)
        mine = sent_until_it_is_known(step.mine)

        check(stack, step)
        assert "Not done." not in mine or "Not done." not in theirs
