"""A process dies during a staff action. The user resubmits, and a colleague submits too."""

from __future__ import annotations

import secrets
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import requests

from orders.models import Operation, Order, RefundRequest
from tests.crashes.intentions import SPECS, ClientRequest
from tests.crashes.point_names import WEB
from tests.crashes.stack import CrashStack
from tests.crashes.steps import let_time_pass, wait_until_idle
from tests.support.runner import proof
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import Form, SignedInUser, staff_of

SETTLING = (
    "web: looked up, nothing written",
    "web: settle not committed",
    "web: response stored, not committed",
    "web: resolved manually, response not sent",
)
# The other actions use the same back office code as a refund.
STAFF_ACTIONS = ("refund", "approve", "capture", "void") if proof.IS_FULL else ("refund",)
CELLS = [
    *((action_name, point) for action_name in STAFF_ACTIONS for point in WEB),
    *(("settle", point) for point in SETTLING),
]
# Points after which a colleague finds the operation not started, not sent or complete.
COLLEAGUE_POINTS = {
    "web: accept not committed",
    "web: accepted, not sent",
    "web: settle not committed",
    "web: looked up, nothing written",
}
# Messages that mean that the outcome is not final yet.
RETRY_MESSAGES = (
    "Still in progress.",
    "it is being checked.",
    "Press the button again.",
)


@dataclass(frozen=True)
class Action:
    """An action for which two users each have a form open."""

    request: ClientRequest  # must take effect once
    own_form: Form
    colleague_form: Form
    decision: str = ""  # the type of the additional audit log entry, if any


@dataclass(frozen=True)
class Users:
    user: SignedInUser
    colleague: SignedInUser
    support: SignedInUser


@pytest.fixture(scope="module")
def users(stack: CrashStack) -> Users:
    """Sign in all three users."""
    groups = ("finance", "finance", "support")
    return Users(*(staff_of(group).at(stack.url) for group in groups))


def begin(stack: CrashStack, users: Users, action_name: str) -> Action:
    """Open the same action's form for two users."""
    shop = open_shop("acme", sandbox=stack.stripe).at(stack.url)
    user, colleague = users.user, users.colleague
    if action_name == "settle":
        return _settle(stack, shop, user, colleague)
    name = "refund" if action_name == "approve" else action_name
    order_id = shop.bought(**SPECS[name].changes)
    refund = {"extra": "35.00", "reason": "Never arrived"}
    fields = refund if action_name == "refund" else {}
    path, decision = f"/admin/purchases/{order_id}/{action_name}/", ""
    if action_name == "approve":
        refund_page = f"/admin/purchases/{order_id}/refund/"
        form = users.support.opens(refund_page, **refund)
        assert "You have asked finance" in form.send().text
        refund_request = RefundRequest.objects.get(order_id=order_id)
        path, decision = (
            f"/admin/orders/refundrequest/{refund_request.id}/approve/",
            "approve_refund",
        )
    let_time_pass(stack, shop)
    wait_until_idle(shop)
    forms = (user.opens(path, **fields), colleague.opens(path, **fields))
    return Action(ClientRequest(shop, SPECS[name], order_id), *forms, decision)


def _settle(stack: CrashStack, shop: Shop, user: SignedInUser, colleague: SignedInUser) -> Action:
    """Make a charge whose response is lost and whose look-ups fail."""
    checkout = shop.checkout()
    stack.stripe.fault("drop_after", account=shop.account, method="POST")
    stack.stripe.fault("error_before", account=shop.account, method="GET", status=500, times=None)
    response = shop.complete(checkout, new_key())
    assert response.status == 202, response.content
    [reference] = [
        event["data"]["object"]["id"]
        for event in stack.stripe.events(shop.account)
        if event["type"] == "payment_intent.succeeded"
    ]
    path = f"/admin/orders/operation/{response.json()['id']}/settle/"
    fields = {"verdict": "succeeded", "reference": reference, "reason": "The dashboard shows it"}
    forms = (user.opens(path, **fields), colleague.opens(path, **fields))
    return Action(ClientRequest(shop, SPECS["complete"], checkout), *forms, "resolve_operation")


def crash(stack: CrashStack, form: Form, point: str, shop: Shop) -> None:
    """Send a form, and return once the process that served it is dead."""
    gate = f"gate-{secrets.token_hex(4)}" if ": provider " in point else ""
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
            sent.result(TEST_TIMEOUT)
    assert not stack.is_armed, f"no process crashed at {point}"
    let_time_pass(stack, shop)
    stack.wait_until_up()


def submit_until_final(form: Form) -> str:
    """Resubmit a form until the outcome is final, and return the last page's text."""
    deadline = time.monotonic() + TEST_TIMEOUT
    while time.monotonic() < deadline:
        page_text = form.send().text
        if not any(message in page_text for message in RETRY_MESSAGES):
            return page_text
    raise AssertionError("the outcome did not become known")


def check(stack: CrashStack, action: Action) -> None:
    """Check for exactly one effect, one audit log entry and the expected order."""
    request, shop = action.request, action.request.shop
    stack.stripe.clear_faults()  # so that a manual resolution can be verified at the provider
    let_time_pass(stack, shop)
    wait_until_idle(shop)
    assert set(request.effects(stack.stripe.summary(shop.account))) == {1}
    order = Order.objects.get(merchant_id=shop.id)
    assert {name: getattr(order, name) for name in request.spec.done} == request.spec.done
    assert (order.amount_refund_pending, order.amount_refunded_externally) == (0, 0)
    operations = Operation.objects.filter(merchant_id=shop.id, type=request.spec.operation)
    assert list(operations.values_list("status", flat=True)).count("succeeded") == 1
    entries = [
        (entry["mutation_type"], entry["local_status"])
        for entry in shop.mutations()
        if entry["local_status"] == "succeeded"
    ]
    for kind in filter(None, (request.spec.mutation, action.decision)):
        assert entries.count((kind, "succeeded")) == 1, f"{kind}: {entries}"


class TestCrashedAction:
    @pytest.mark.sample(
        "refund-web: accept not committed",
        "refund-web: provider acted",
        "settle-web: response stored, not committed",
    )
    @pytest.mark.parametrize(("action_name", "point"), CELLS)
    def test_runs_once_on_resubmission_and_informs_the_colleague(
        self, stack: CrashStack, users: Users, action_name: str, point: str
    ) -> None:
        action = begin(stack, users, action_name)
        crash(stack, action.own_form, point, action.request.shop)

        own_page = submit_until_final(action.own_form)
        colleague_page = submit_until_final(action.colleague_form)

        check(stack, action)
        assert "Not done." not in own_page
        assert (
            "Not done." in colleague_page
            or "before you; the refund was sent once." in colleague_page
        )

    @pytest.mark.sample("refund-web: accepted, not sent", "settle-web: settle not committed")
    @pytest.mark.parametrize(
        ("action_name", "point"), [cell for cell in CELLS if cell[1] in COLLEAGUE_POINTS]
    )
    def test_runs_once_if_the_colleague_submits_first(
        self, stack: CrashStack, users: Users, action_name: str, point: str
    ) -> None:
        action = begin(stack, users, action_name)
        crash(stack, action.own_form, point, action.request.shop)

        colleague_page = submit_until_final(action.colleague_form)
        own_page = submit_until_final(action.own_form)

        check(stack, action)
        assert "Not done." not in own_page or "Not done." not in colleague_page
