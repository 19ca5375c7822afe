"""Every verb, crash, redelivery and passing of time, in any order: the invariants hold."""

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
from orders.reconciliation.receive_event import take_up_due_events
from orders.sandbox.client import SandboxControl, SandboxRefused
from tests import proof
from tests.books import hold_together
from tests.patience import PATIENCE
from tests.shop import Reply, Shop, new_key, open_shop

TOKENS = [
    "pm_card_visa", "pm_card_visa_chargeDeclined", "pm_sandbox_drop_before",
    "pm_sandbox_drop_after", "pm_sandbox_error_after", "pm_sandbox_empty",
    "pm_sandbox_rate_limited", "pm_sandbox_in_use", "pm_card_pendingRefund",
]  # fmt: skip
CRASHES = [
    (accept, "write"), (accept, "submit"), (submit, "settle"),
    (settle, "write"), (keys, "cache_answer"), (look_up, "settle"),
    (locks, "order"), (provider_changes, "write"),
]  # fmt: skip
FAULTS = ["drop_before", "drop_after", "error_after", "empty", "rate_limited", "in_use"]
VERBS: list[tuple[str, dict[str, int] | None]] = [
    ("capture", None), ("void", None), ("confirm", None), ("ship", None),
    ("refund", None), ("refund", {"amount": 1200}), ("refund", {"amount": 3000}),
]  # fmt: skip
EXAMPLES = proof.times(quick=10, full=200)
# A verb of an order, or the purchase of a checkout, under a key of its own.
Request = tuple[str, str, str]


class Died(BaseException):
    """The process ended here; nothing catches that."""


class AnyOrder(RuleBasedStateMachine):
    """One merchant, a few checkouts and orders, and whatever can happen to them."""

    checkouts = Bundle("checkouts")
    requests = Bundle("requests")
    sandbox: SandboxControl

    def __init__(self) -> None:
        super().__init__()
        self.shop: Shop = open_shop("any")
        self.answers: dict[str, bytes] = {}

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
    def think_of_a_purchase(self, checkout: str, token: str) -> Request:
        return checkout, new_key("any"), token

    @rule(request=requests, patient=st.booleans())
    def complete(self, request: Request, patient: bool) -> None:
        self.note(request[1], self.send(request, patient=patient))

    @rule(request=requests, crash=st.sampled_from(CRASHES), after=st.booleans())
    def complete_and_die(self, request: Request, crash: tuple[Any, str], after: bool) -> None:
        self.dying(lambda: self.send(request), crash, after=after)

    @rule(
        request=requests,
        asked=st.sampled_from(VERBS),
        patient=st.booleans(),
        times=st.integers(1, 2),
    )
    def ask_of_its_order(
        self, request: Request, asked: tuple[str, dict[str, int] | None], patient: bool, times: int
    ) -> None:
        key = new_key("verb")
        for order_id in self.orders_of(request):
            for _ in range(times):
                self.note(key, self.ask(order_id, asked, key, patient=patient))

    @rule(
        request=requests,
        asked=st.sampled_from(VERBS),
        crash=st.sampled_from(CRASHES),
        after=st.booleans(),
        again=st.booleans(),
    )
    def ask_of_its_order_and_die(
        self,
        request: Request,
        asked: tuple[str, dict[str, int] | None],
        crash: tuple[Any, str],
        after: bool,
        again: bool,
    ) -> None:
        key = new_key("verb")
        for order_id in self.orders_of(request):
            self.dying(lambda: self.ask(order_id, asked, key), crash, after=after)  # noqa: B023
            if again:
                self.note(key, self.ask(order_id, asked, key))

    @rule(fault=st.sampled_from(FAULTS))
    def let_the_provider_fail_once(self, fault: str) -> None:
        self.sandbox.fault(fault, account=self.shop.account, method="POST", times=1)

    @rule(request=requests, amount=st.sampled_from([500, 3000]))
    def refund_at_the_providers_desk(self, request: Request, amount: int) -> None:
        self.elsewhere(
            request,
            lambda payment: self.sandbox.dashboard_refund(
                payment, amount, account=self.shop.account
            ),
        )

    @rule(request=requests)
    def let_the_authorisation_run_out(self, request: Request) -> None:
        self.elsewhere(request, self.sandbox.expire)

    @rule(request=requests, status=st.sampled_from(["succeeded", "failed"]))
    def let_the_bank_end_the_refunds(self, request: Request, status: str) -> None:
        for order_id in self.orders_of(request):
            for one in self.shop.operations(order_id=order_id):
                if one["type"] == "refund" and one["reference"]:
                    self.end_refund(one["reference"], status)

    @rule(backwards=st.booleans())
    def hear_of_everything(self, backwards: bool) -> None:
        events = self.sandbox.events(self.shop.account)
        for event in reversed(events) if backwards else events:
            assert self.shop.hear(event).status == 200

    @rule(crash=st.sampled_from(CRASHES), after=st.booleans())
    def hear_and_die(self, crash: tuple[Any, str], after: bool) -> None:
        for event in self.sandbox.events(self.shop.account):
            self.dying(lambda: self.shop.hear(event), crash, after=after)  # noqa: B023

    @rule(checkout=checkouts)
    def cancel_the_checkout(self, checkout: str) -> None:
        self.shop.call("POST", f"/checkout/{checkout}/cancel")

    @rule(request=requests)
    def cancel_the_operations(self, request: Request) -> None:
        for one in Operation.objects.filter(checkout_id=request[0]):
            path = f"/merchants/{self.shop.id}/operations/{one.id}/cancel"
            self.shop.call("POST", path, role="merchant")

    @rule()
    def let_the_workers_work(self) -> None:
        delivery.deliver_due(at_most=timedelta(hours=1))

    @rule()
    def deliver_everything_again(self) -> None:
        for event in OutboxEvent.objects.filter(merchant=self.shop.id):
            delivery.redeliver(event.event_id)

    @rule()
    def reconcile(self) -> None:
        for _ in look_up.look_up_what_is_due(actor="system:test", at_most=timedelta(hours=1)):
            pass
        take_up_due_events(at_most=timedelta(hours=1))

    @rule(request=requests)
    def look_up_now(self, request: Request) -> None:
        for one in Operation.objects.filter(checkout_id=request[0]):
            look_up.look_up(one.id, actor="system:test", now=database_now())

    @rule(seconds=st.sampled_from([1, 6, 61, 400]))
    def let_time_pass(self, seconds: int) -> None:
        """Let it pass here and at the provider: a look-up searches by the provider's own time."""
        self.shop.let_time_pass(seconds)
        self.sandbox.shift_clock(seconds)

    @rule()
    def lose_the_cache(self) -> None:
        redis_client().flushdb()

    @invariant()
    def no_checkout_is_charged_or_ordered_twice(self) -> None:
        for checkout in CheckoutSession.objects.filter(merchant_id=self.shop.id):
            charges = list(Operation.objects.filter(checkout=checkout, type="charge"))
            released = {one.root_id for one in charges if one.released_at is not None}
            made = sum(
                self.sandbox.summary(metadata={"sarvex_operation": one.root_id}).charges
                for one in charges
                if one.retry_count == 0 and one.root_id not in released
            )
            orders = list(Order.objects.filter(checkout=checkout))
            live = [one for one in orders if one.status != "cancelled"]
            assert made <= 1
            assert len(live) <= made
            if all(one.is_final for one in charges):
                assert len(live) == made, [(one.status, one.error_code) for one in charges]
            assert not live or checkout.status == "completed"
            assert orders or checkout.status != "completed"

    @invariant()
    def no_more_goes_back_than_was_taken(self) -> None:
        for order in Order.objects.filter(merchant_id=self.shop.id):
            ours = order.amount_refunded - order.amount_refunded_externally
            assert 0 <= ours + order.amount_refund_pending <= order.amount_captured

    def teardown(self) -> None:
        """Let everything come to rest, and hold it against the provider's books, to the cent."""
        self.sandbox.clear_faults()
        for _ in range(3):
            self.come_to_rest()
        for event in self.sandbox.events(self.shop.account):
            assert self.shop.hear(event).status == 200
        self.come_to_rest()
        assert not ProviderEvent.objects.filter(merchant=self.shop.id, processed_at=None).exists()
        self.no_checkout_is_charged_or_ordered_twice()
        left = Operation.objects.filter(merchant_id=self.shop.id)
        assert all(one.is_final for one in left), [(one.type, one.status) for one in left]
        for order in Order.objects.filter(merchant_id=self.shop.id):
            hold_together(self.sandbox, self.shop, order.id)
            told = OutboxEvent.objects.filter(subject=order.id).order_by("sequence")
            sequences = list(told.values_list("sequence", flat=True))
            assert sequences == list(range(1, len(sequences) + 1))

    def come_to_rest(self) -> None:
        """Let hours pass, and everything be done that is due by then without anybody asking."""
        self.let_time_pass(20_000)
        self.let_the_workers_work()
        # The bank ends what was sent just now as well; left alone it would take a few real seconds.
        pending = Operation.objects.filter(merchant_id=self.shop.id, error_code="refund_pending")
        for one in pending:
            self.end_refund(one.reference, "succeeded")
        self.reconcile()

    def orders_of(self, request: Request) -> list[str]:
        """Return the orders that a purchase's checkout has."""
        return list(Order.objects.filter(checkout_id=request[0]).values_list("id", flat=True))

    def end_refund(self, reference: str, status: str) -> None:
        """Let the bank end a refund as banks do: what has failed stays so."""
        document = requests.get(
            f"{self.sandbox.base_url}/v1/refunds/{reference}",
            auth=(self.shop.account, ""),
            timeout=PATIENCE,
        ).json()
        if document["status"] == "pending" or (document["status"], status) == (
            "succeeded",
            "failed",
        ):
            self.sandbox.end_refund(reference, status)

    def elsewhere(self, request: Request, act: Callable[[str], object]) -> None:
        """Do something to the payments of a purchase behind Sarvex's back, where that can be."""
        for order in Order.objects.filter(checkout_id=request[0]):
            try:
                act(order.payment_reference)
            except SandboxRefused:
                continue

    def dying(self, call: Callable[[], Reply], crash: tuple[Any, str], *, after: bool) -> None:
        """Make a call whose process ends at a point, before or after what stands there."""
        module, name = crash
        real = getattr(module, name)

        def dying(*args: Any, **kwargs: Any) -> Any:
            if after:
                real(*args, **kwargs)
            raise Died

        setattr(module, name, dying)
        try:
            call()
        except Died:
            pass
        finally:
            setattr(module, name, real)
            connection.close()

    def send(self, request: Request, *, patient: bool = True) -> Reply:
        """Send a purchase, or send it again."""
        checkout, key, token = request
        headers = {} if patient else {"Prefer": "respond-async"}
        return self.shop.complete(checkout, key, token, headers=headers)

    def ask(
        self,
        order_id: str,
        asked: tuple[str, dict[str, int] | None],
        key: str,
        *,
        patient: bool = True,
    ) -> Reply:
        """Ask a verb of an order."""
        headers = {} if patient else {"Prefer": "respond-async"}
        return self.shop.ask(order_id, asked[0], asked[1], key=f"{key}-{order_id}", headers=headers)

    def note(self, key: str, told: Reply) -> None:
        """Hold every answer against the promise, and equal ones against each other."""
        assert told.status in {200, 202, 402, 409, 503}, told.content
        if told.status == 200:
            known = self.answers.setdefault(told.headers["Idempotency-Key"], told.content)
            assert told.content == known
            assert json.loads(told.content)["object"] in {"order", "operation"}


@pytest.mark.timeout(300 + 6 * EXAMPLES)
class TestAnyOrder:
    def test_keeps_the_promise(
        self, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from django.conf import settings as configured

        monkeypatch.setattr(configured, "SARVEX_DUPLICATE_WAIT", timedelta(seconds=0.05))
        AnyOrder.sandbox = stripe
        run_state_machine_as_test(
            AnyOrder,
            settings=settings(
                max_examples=EXAMPLES,
                stateful_step_count=25,
                deadline=None,
                # A failure is told as it was found: making it smaller takes minutes of requests.
                phases=[Phase.reuse, Phase.generate],
                suppress_health_check=list(HealthCheck),
            ),
        )
