"""Late duplicates: an equal request never acts again, whatever its key has come to mean."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from hashlib import sha256

import pytest
from django.conf import settings
from django.core.management import call_command

from idempotency.redis_client import redis_client
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import let_answers_age
from tests.shop import BASKET, Reply, Shop, new_key
from tests.threads import at_once

pytestmark = pytest.mark.slow


def let_the_window_pass(shop: Shop) -> None:
    """Let a day pass for every answer of the shop."""
    let_answers_age(settings.SARVEX_REPLAY_WINDOW, merchant=shop.id)
    redis_client().flushdb()  # it lets go of them by itself, after as long


def reused(reply: Reply) -> bool:
    """Whether the reply says that the key stands for something else."""
    return (reply.status, reply.json()["code"]) == (409, "idempotency_key_reused")


class TestALateDuplicate:
    @pytest.mark.fast
    def test_of_a_refund_sends_nothing_and_shows_the_order_as_it_stands(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        first = acme.ask(order_id, "refund", {"amount": 1000}, key=key)
        let_the_window_pass(acme)
        acme.ask(order_id, "refund", {"amount": 500})

        late = acme.ask(order_id, "refund", {"amount": 1000}, key=key)
        other = acme.ask(order_id, "refund", {"amount": 700}, key=key)
        another_verb = acme.ask(order_id, "ship", key=key)
        new_key_again = acme.ask(order_id, "refund", {"amount": 1000})

        assert (late.status, late.replayed) == (200, True)
        assert late.json()["id"] == first.json()["id"]
        assert (
            first.json()["order"]["amount_refunded"],
            late.json()["order"]["amount_refunded"],
        ) == (
            1000,
            1500,
        )
        assert reused(other)
        assert reused(another_verb)
        assert new_key_again.status == 200
        assert stripe.summary(acme.account).amount_refunded == 2500

    def test_of_a_purchase_that_the_provider_has_released_buys_nothing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        first = acme.complete(checkout, key).json()
        stripe.expire(first["payment"]["reference"])
        acme.hear_all(stripe, "payment_intent.canceled")
        let_the_window_pass(acme)

        late = acme.complete(checkout, key)
        at_a_workers_leisure = acme.complete(checkout, key, headers={"Prefer": "respond-async"})

        assert (late.status, late.replayed) == (200, True)
        assert (late.json()["order_id"], late.json()["status"]) == (first["order_id"], "cancelled")
        assert at_a_workers_leisure.content == late.content
        assert stripe.summary(acme.account).charges == 1
        assert acme.complete(checkout, new_key()).status == 200

    @pytest.mark.fast
    def test_of_a_declined_purchase_stays_declined(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key, "pm_card_chargeDeclined")
        let_the_window_pass(acme)

        late = acme.complete(checkout, key, "pm_card_chargeDeclined")
        other_card = acme.complete(checkout, key)

        assert (late.status, late.json()) == (402, first.json())
        assert late.replayed
        assert reused(other_card)
        assert len(stripe.requests(account=acme.account)) == 1

    def test_of_a_purchase_that_was_taken_back_does_not_bring_it_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"}).json()
        acme.call(
            "POST", f"/merchants/{acme.id}/operations/{accepted['id']}/cancel", role="merchant"
        )
        let_the_window_pass(acme)

        late = acme.complete(checkout, key)

        assert (late.status, late.json()["status"], late.replayed) == (200, "cancelled", True)
        assert not stripe.requests(account=acme.account)

    @pytest.mark.fast
    def test_of_a_refund_is_replayed_after_its_key_has_refunded_another_order(self, acme, stripe):
        first_order, second_order, key = acme.bought(), acme.bought(), new_key()
        first = acme.ask(first_order, "refund", {"amount": 1000}, key=key)
        let_the_window_pass(acme)
        assert acme.ask(second_order, "refund", {"amount": 500}, key=key).status == 200

        late = acme.ask(first_order, "refund", {"amount": 1000}, key=key)

        assert (late.status, late.replayed, late.json()["id"]) == (200, True, first.json()["id"])
        assert stripe.summary(acme.account).amount_refunded == 1500

    def test_finds_its_own_answer_behind_what_the_key_has_come_to_mean(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        a_checkout, b_checkout, key = acme.checkout(), acme.checkout(), new_key()
        first = acme.complete(a_checkout, key)
        let_the_window_pass(acme)
        second = acme.complete(b_checkout, key)

        a_late, b_late = acme.complete(a_checkout, key), acme.complete(b_checkout, key)

        assert (second.status, second.json()["generation"]) == (200, 1)
        assert (a_late.replayed, a_late.json()) == (True, first.json())
        assert (b_late.replayed, b_late.content) == (True, second.content)
        assert stripe.summary(acme.account).charges == 2
        known = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        assert known["subject"] == b_checkout
        assert [one["subject"] for one in known["earlier_generations"]] == [a_checkout]

    def test_beside_others_and_beside_a_new_meaning_acts_once_in_all(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, other_id, key = acme.bought(), acme.bought(), new_key()
        acme.ask(order_id, "refund", {"amount": 1000}, key=key)
        let_the_window_pass(acme)
        late = partial(acme.ask, order_id, "refund", {"amount": 1000}, key=key)
        new = partial(acme.ask, other_id, "refund", {"amount": 300}, key=key)

        replies = at_once(late, new, late, new, late)

        assert [reply.status for reply in replies] == [200] * 5
        assert stripe.summary(acme.account).amount_refunded == 1300

    def test_is_its_callers_under_a_replaced_api_key_and_nobody_elses(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key)
        replaced, other = acme.another_key("agent", "default"), acme.another_key("agent", "other")
        let_the_window_pass(acme)

        assert acme.complete(checkout, key, token=replaced).json() == first.json()
        refused = acme.complete(checkout, key, token=other)
        assert reused(refused)
        assert first.json()["order_id"] not in refused.content.decode()

    def test_is_known_by_what_no_later_version_may_spell_otherwise(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order_id = acme.complete(checkout, key).json()["order_id"]
        acme.ask(order_id, "refund", {"reason": "late", "amount": 1000}, key=f"{key}-refund")

        for name, spelt in {
            key: f'["POST","complete_checkout",{{"checkout_id":"{checkout}"}},"agent:default",'
            '{"payment":{"handler":"stripe","token":"pm_card_visa"}}]',
            f"{key}-refund": f'["POST","refund_order",{{"order_id":"{order_id}"}},'
            '"merchant:default",{"amount":1000,"reason":"late"}]',
        }.items():
            known = acme.get(f"{{m}}/idempotency-keys/{name}").json()
            assert known["fingerprint"] == sha256(spelt.encode()).hexdigest()

    def test_of_a_checkout_opens_no_second_one_whoever_sends_it(self, acme: Shop) -> None:
        key, other = new_key(), acme.another_key("merchant", "other")
        first = acme.call("POST", "/checkout", BASKET, role="merchant", key=key)
        let_the_window_pass(acme)
        acme.call("POST", f"/checkout/{first.json()['id']}/cancel", role="merchant")

        late = acme.call("POST", "/checkout", BASKET, role="merchant", key=key)
        by_another = acme.call("POST", "/checkout", BASKET, token=other, key=key)
        new = acme.call("POST", "/checkout", {**BASKET, "tax_amount": 1}, role="merchant", key=key)

        assert (late.status, late.replayed, late.json()["status"]) == (201, True, "canceled")
        assert late.json()["id"] == first.json()["id"]
        assert reused(by_another)
        assert new.status == 201
        assert not new.replayed

    def test_is_known_after_everything_else_was_pruned(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, order_id, key = acme.checkout(), acme.bought(), new_key()
        declined = acme.complete(checkout, key, "pm_card_chargeDeclined")
        refund = partial(acme.ask, order_id, "refund", {"amount": 1000}, key=f"{key}-refund")
        refund()
        let_answers_age(settings.SARVEX_AUDIT_RETENTION + timedelta(days=2), merchant=acme.id)
        redis_client().flushdb()
        call_command("prune")

        assert acme.complete(checkout, key, "pm_card_chargeDeclined").json() == declined.json()
        assert refund().json()["order"]["amount_refunded"] == 1000
        assert stripe.summary(acme.account).amount_refunded == 1000
