"""The invariants hold for any sequence of operations, crashes, redeliveries and delays."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import hypothesis.strategies as st
import pytest
import requests
from django.db import connection
from hypothesis import HealthCheck, Phase, settings
from hypothesis.stateful import (
    Bundle,
    RuleBasedStateMachine,
    initialize,
    invariant,
    rule,
    run_state_machine_as_test,
)

from idempotency import delivery
from idempotency.models import OutboxEvent
from idempotency.redis_client import redis_client
from orders.clock import database_now
from orders.core import locks
from orders.models import CheckoutSession, Operation, Order, ProviderEvent
from orders.payments import accept, look_up, settle, submit
from orders.payments.retries import keys
from orders.payments.sync import provider_changes
from orders.reconciliation.receive_event import recover_due_events
from orders.sandbox.client import SandboxControl, SandboxError
from tests.support.providers.books import assert_matches_provider
from tests.support.runner import proof
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, Shop, new_key, open_shop

TOKENS = [
    "pm_card_visa", "pm_card_visa_chargeDeclined", "pm_sandbox_drop_before",
    "pm_sandbox_drop_after", "pm_sandbox_error_after", "pm_sandbox_empty",
    "pm_sandbox_rate_limited", "pm_sandbox_in_use", "pm_card_pendingRefund",
]  # fmt: skip
CRASHES = [
    (accept, "write"), (accept, "submit"), (submit, "settle"),
    (settle, "write"), (keys, "cache_response"), (look_up, "settle"),
    (locks, "order"), (provider_changes, "write"), (settle, "write_guarded"),
]  # fmt: skip
FAULTS = ["drop_before", "drop_after", "error_after", "empty", "rate_limited", "in_use"]
ORDER_ACTIONS: list[tuple[str, dict[str, int] | None]] = [
    ("capture", None), ("void", None), ("confirm", None), ("ship", None),
    ("refund", None), ("refund", {"amount": 1200}), ("refund", {"amount": 3000}),
]  # fmt: skip
EXAMPLES = proof.times(quick=10, full=200)
# A purchase's checkout id, idempotency key and payment token.
Request = tuple[str, str, str]


class SimulatedCrash(BaseException):
    """Simulates the death of a process. Application code does not catch it."""


class AnyOrder(RuleBasedStateMachine):
    """A state machine over one merchant's checkouts and orders."""

    checkouts = Bundle("checkouts")
    requests = Bundle("requests")
    sandbox: SandboxControl

    def __init__(self) -> None:
        super().__init__()
        self.shop: Shop = open_shop("any")
        self.responses: dict[str, bytes] = {}

    @initialize(
        target=requests,
        token=st.sampled_from(TOKENS),
        capture=st.sampled_from(["automatic", "manual"]),
    )
    def begin_with_a_purchase(self, token: str, capture: str) -> Request:
        return self.shop.checkout(capture=capture), new_key("any"), token

    @rule(target=requests, request=requests, token=st.sampled_from(TOKENS))
    def try_another_key(self, request: Request, token: str) -> Request:
        return request[0], new_key("any"), token

    @rule(target=checkouts, capture=st.sampled_from(["automatic", "manual"]))
    def open_a_checkout(self, capture: str) -> str:
        return self.shop.checkout(capture=capture)

    @rule(target=requests, checkout=checkouts, token=st.sampled_from(TOKENS))
    def plan_a_purchase(self, checkout: str, token: str) -> Request:
        return checkout, new_key("any"), token

    @rule(request=requests, is_sync=st.booleans())
    def complete(self, request: Request, is_sync: bool) -> None:
        self.check_response(request[1], self.send(request, is_sync=is_sync))

    @rule(request=requests, crash=st.sampled_from(CRASHES), after=st.booleans())
    def complete_and_crash(self, request: Request, crash: tuple[Any, str], after: bool) -> None:
        self.call_and_crash(lambda: self.send(request), crash, after=after)

    @rule(
        request=requests,
        action=st.sampled_from(ORDER_ACTIONS),
        is_sync=st.booleans(),
        times=st.integers(1, 2),
    )
    def act_on_order(
        self, request: Request, action: tuple[str, dict[str, int] | None], is_sync: bool, times: int
    ) -> None:
        key = new_key("verb")
        for order_id in self.orders_of(request):
            for _ in range(times):
                self.check_response(key, self.send_action(order_id, action, key, is_sync=is_sync))

    @rule(
        request=requests,
        action=st.sampled_from(ORDER_ACTIONS),
        crash=st.sampled_from(CRASHES),
        after=st.booleans(),
        again=st.booleans(),
    )
    def act_on_order_and_crash(
        self,
        request: Request,
        action: tuple[str, dict[str, int] | None],
        crash: tuple[Any, str],
        after: bool,
        again: bool,
    ) -> None:
        key = new_key("verb")
        for order_id in self.orders_of(request):
            self.call_and_crash(lambda: self.send_action(order_id, action, key), crash, after=after)  # noqa: B023
            if again:
                self.check_response(key, self.send_action(order_id, action, key))

    @rule(fault=st.sampled_from(FAULTS))
    def let_the_provider_fail_once(self, fault: str) -> None:
        self.sandbox.fault(fault, account=self.shop.account, method="POST", times=1)

    @rule(request=requests, amount=st.sampled_from([500, 3000]))
    def refund_in_dashboard(self, request: Request, amount: int) -> None:
        self.act_at_provider(
            request,
            lambda payment: self.sandbox.dashboard_refund(
                payment, amount, account=self.shop.account
            ),
        )

    @rule(request=requests)
    def expire_authorisation(self, request: Request) -> None:
        self.act_at_provider(request, self.sandbox.expire)

    @rule(request=requests, status=st.sampled_from(["succeeded", "failed"]))
    def end_refunds(self, request: Request, status: str) -> None:
        for order_id in self.orders_of(request):
            for operation in self.shop.operations(order_id=order_id):
                if operation["type"] == "refund" and operation["reference"]:
                    self.end_refund(operation["reference"], status)

    @rule(backwards=st.booleans())
    def deliver_provider_events(self, backwards: bool) -> None:
        events = self.sandbox.events(self.shop.account)
        for event in reversed(events) if backwards else events:
            assert self.shop.post_event(event).status == 200

    @rule(crash=st.sampled_from(CRASHES), after=st.booleans())
    def deliver_provider_events_and_crash(self, crash: tuple[Any, str], after: bool) -> None:
        for event in self.sandbox.events(self.shop.account):
            self.call_and_crash(lambda: self.shop.post_event(event), crash, after=after)  # noqa: B023

    @rule(checkout=checkouts)
    def cancel_the_checkout(self, checkout: str) -> None:
        self.shop.call("POST", f"/checkout/{checkout}/cancel")

    @rule(request=requests)
    def cancel_the_operations(self, request: Request) -> None:
        for operation in Operation.objects.filter(checkout_id=request[0]):
            path = f"/merchants/{self.shop.id}/operations/{operation.id}/cancel"
            self.shop.call("POST", path, role="merchant")

    @rule()
    def run_workers(self) -> None:
        delivery.deliver_due(time_limit=timedelta(hours=1))

    @rule()
    def deliver_everything_again(self) -> None:
        for event in OutboxEvent.objects.filter(merchant=self.shop.id):
            delivery.redeliver(event.event_id)

    @rule()
    def reconcile(self) -> None:
        for _ in look_up.look_up_due(actor="system:test", time_limit=timedelta(hours=1)):
            pass
        recover_due_events(time_limit=timedelta(hours=1))

    @rule(request=requests)
    def look_up_now(self, request: Request) -> None:
        for operation in Operation.objects.filter(checkout_id=request[0]):
            look_up.look_up(operation.id, actor="system:test", now=database_now())

    @rule(seconds=st.sampled_from([1, 6, 61, 400]))
    def let_time_pass(self, seconds: int) -> None:
        """Advance both clocks, because a look-up searches by the provider's time."""
        self.shop.let_time_pass(seconds)
        self.sandbox.shift_clock(seconds)

    @rule()
    def lose_the_cache(self) -> None:
        redis_client().flushdb()

    @invariant()
    def no_checkout_is_charged_or_ordered_twice(self) -> None:
        for checkout in CheckoutSession.objects.filter(merchant_id=self.shop.id):
            charges = list(Operation.objects.filter(checkout=checkout, type="charge"))
            released = {charge.root_id for charge in charges if charge.released_at is not None}
            charge_count = sum(
                self.sandbox.summary(metadata={"sarvex_operation": charge.root_id}).charges
                for charge in charges
                if charge.retry_count == 0 and charge.root_id not in released
            )
            orders = list(Order.objects.filter(checkout=checkout))
            live = [order for order in orders if order.status != "cancelled"]
            assert charge_count <= 1
            assert len(live) <= charge_count
            if all(charge.is_final for charge in charges):
                assert len(live) == charge_count, [
                    (charge.status, charge.error_code) for charge in charges
                ]
            assert not live or checkout.status == "completed"
            assert orders or checkout.status != "completed"

    @invariant()
    def refunds_do_not_exceed_captures(self) -> None:
        for order in Order.objects.filter(merchant_id=self.shop.id):
            refunded_by_sarvex = order.amount_refunded - order.amount_refunded_externally
            assert 0 <= refunded_by_sarvex + order.amount_refund_pending <= order.amount_captured

    def teardown(self) -> None:
        """Finish all pending work, and check that the amounts match the provider's exactly."""
        self.sandbox.clear_faults()
        for _ in range(3):
            self.run_recovery()
        for event in self.sandbox.events(self.shop.account):
            assert self.shop.post_event(event).status == 200
        self.run_recovery()
        assert not ProviderEvent.objects.filter(merchant=self.shop.id, processed_at=None).exists()
        self.no_checkout_is_charged_or_ordered_twice()
        operations = Operation.objects.filter(merchant_id=self.shop.id)
        assert all(operation.is_final for operation in operations), [
            (operation.type, operation.status) for operation in operations
        ]
        for order in Order.objects.filter(merchant_id=self.shop.id):
            assert_matches_provider(self.sandbox, self.shop, order.id)
            events = OutboxEvent.objects.filter(subject=order.id).order_by("sequence")
            sequences = list(events.values_list("sequence", flat=True))
            assert sequences == list(range(1, len(sequences) + 1))

    def run_recovery(self) -> None:
        """Advance time by several hours, and run the background work that is due."""
        self.let_time_pass(20_000)
        self.run_workers()
        # Also complete the refunds just sent, which would otherwise take a few real seconds.
        pending = Operation.objects.filter(merchant_id=self.shop.id, error_code="refund_pending")
        for operation in pending:
            self.end_refund(operation.reference, "succeeded")
        self.reconcile()

    def orders_of(self, request: Request) -> list[str]:
        """Return the order ids of a purchase's checkout."""
        return list(Order.objects.filter(checkout_id=request[0]).values_list("id", flat=True))

    def end_refund(self, reference: str, status: str) -> None:
        """Change a refund's status as a bank would. A failed refund stays failed."""
        document = requests.get(
            f"{self.sandbox.base_url}/v1/refunds/{reference}",
            auth=(self.shop.account, ""),
            timeout=TEST_TIMEOUT,
        ).json()
        if document["status"] == "pending" or (document["status"], status) == (
            "succeeded",
            "failed",
        ):
            self.sandbox.end_refund(reference, status)

    def act_at_provider(self, request: Request, act: Callable[[str], object]) -> None:
        """Act on a purchase's payments outside Sarvex, if the provider allows it."""
        for order in Order.objects.filter(checkout_id=request[0]):
            try:
                act(order.payment_reference)
            except SandboxError:
                continue

    def call_and_crash(
        self, call: Callable[[], Reply], crash: tuple[Any, str], *, after: bool
    ) -> None:
        """Make a call that crashes just before or after the function named by `crash`."""
        module, name = crash
        real = getattr(module, name)

        def crashing(*args: Any, **kwargs: Any) -> Any:
            if after:
                real(*args, **kwargs)
            raise SimulatedCrash

        setattr(module, name, crashing)
        try:
            call()
        except SimulatedCrash:
            pass
        finally:
            setattr(module, name, real)
            connection.close()

    def send(self, request: Request, *, is_sync: bool = True) -> Reply:
        checkout, key, token = request
        headers = {} if is_sync else {"Prefer": "respond-async"}
        return self.shop.complete(checkout, key, token, headers=headers)

    def send_action(
        self,
        order_id: str,
        action: tuple[str, dict[str, int] | None],
        key: str,
        *,
        is_sync: bool = True,
    ) -> Reply:
        """Request an action on an order."""
        headers = {} if is_sync else {"Prefer": "respond-async"}
        return self.shop.order_action(
            order_id, action[0], action[1], key=f"{key}-{order_id}", headers=headers
        )

    def check_response(self, key: str, response: Reply) -> None:
        """Check the status, and that all successful responses for one key are identical."""
        assert response.status in {200, 202, 402, 409, 503}, response.content
        if response.status == 200:
            first_body = self.responses.setdefault(
                response.headers["Idempotency-Key"], response.content
            )
            assert response.content == first_body
            assert json.loads(response.content)["object"] in {"order", "operation"}


@pytest.mark.timeout(300 + 6 * EXAMPLES)
class TestAnyOrder:
    def test_invariants_hold(self, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch) -> None:
        from django.conf import settings as configured

        monkeypatch.setattr(configured, "SARVEX_DUPLICATE_WAIT", timedelta(seconds=0.05))
        AnyOrder.sandbox = stripe
        run_state_machine_as_test(
            AnyOrder,
            settings=settings(
                max_examples=EXAMPLES,
                stateful_step_count=25,
                deadline=None,
                # Skip shrinking, which takes minutes of requests.
                phases=[Phase.reuse, Phase.generate],
                suppress_health_check=list(HealthCheck),
            ),
        )
