"""Many requests at the same moment, against real web processes."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.support.deployment.processes import web_process
from tests.support.runner import proof
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key


class TestFiftyConcurrentDuplicates:
    @pytest.mark.fast
    @pytest.mark.parametrize("token", ["pm_card_visa", "pm_sandbox_slow_250ms"])
    def test_make_one_charge_and_one_order_with_identical_responses(
        self, acme: Shop, stripe: SandboxControl, web: str, token: str
    ) -> None:
        shop = acme.at(web)
        checkout, key = shop.checkout(), new_key()

        responses = shop.complete_at_once(checkout, [key] * 50, token)

        assert Counter(response.status for response in responses) == {200: 50}
        assert len({response.content for response in responses}) == 1
        assert sum(response.replayed for response in responses) == 49
        assert stripe.summary(acme.account).charges == 1
        assert len(stripe.requests(account=acme.account)) == 1
        assert len(acme.orders()) == 1
        logged_requests = shop.get(f"{{m}}/idempotency-keys/{key}").json()["arrivals"]
        assert len(logged_requests) == 50
        assert Counter(request["outcome"] for request in logged_requests)["fresh"] == 1

    def test_all_get_the_same_decline(self, acme: Shop, stripe: SandboxControl, web: str) -> None:
        shop = acme.at(web)

        responses = shop.complete_at_once(
            shop.checkout(), [new_key()] * 20, "pm_card_visa_chargeDeclined"
        )

        assert Counter(response.status for response in responses) == {402: 20}
        assert len({response.content for response in responses}) == 1
        assert len(stripe.requests(account=acme.account)) == 1

    def test_all_report_an_unknown_outcome(
        self, acme: Shop, stripe: SandboxControl, web: str
    ) -> None:
        shop = acme.at(web)
        checkout, key = shop.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")

        responses = shop.complete_at_once(checkout, [key] * 20)

        assert {response.status for response in responses} == {202}
        assert len({response.json()["id"] for response in responses}) == 1
        sent = stripe.requests(account=acme.account, method="POST")
        assert len(sent) == 1


class TestConcurrentKeysForOneCheckout:
    @pytest.mark.fast
    def test_make_one_charge_and_errors_that_name_it(
        self, acme: Shop, stripe: SandboxControl, web: str
    ) -> None:
        shop = acme.at(web)
        checkout, shared = shop.checkout(), new_key()
        keys = [shared] * 10 + [new_key() for _ in range(10)]

        responses = shop.complete_at_once(checkout, keys, "pm_sandbox_slow_250ms")

        winners = {
            key for key, response in zip(keys, responses, strict=True) if response.status == 200
        }
        codes = {response.json()["code"] for response in responses if response.status != 200}
        assert len(winners) == 1
        assert codes <= {"checkout_in_progress", "checkout_already_completed"}
        assert stripe.summary(acme.account).charges == 1
        assert len(acme.orders()) == 1


CHECKOUTS = proof.times(quick=60, full=200)


class TestConcurrentCheckouts:
    def test_each_get_an_order_with_a_unique_id(
        self, acme: Shop, stripe: SandboxControl, web: str
    ) -> None:
        from concurrent.futures import ThreadPoolExecutor

        shop = acme.at(web)
        checkouts = [acme.checkout() for _ in range(CHECKOUTS)]

        with ThreadPoolExecutor(50) as pool:
            responses = list(
                pool.map(lambda checkout: shop.complete(checkout, new_key()), checkouts)
            )

        assert Counter(response.status for response in responses) == {200: CHECKOUTS}
        assert len({response.json()["order_id"] for response in responses}) == CHECKOUTS
        assert stripe.summary(acme.account).charges == CHECKOUTS


class TestFiftyWaiters:
    def test_do_not_block_other_requests(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, web: str
    ) -> None:
        from concurrent.futures import ThreadPoolExecutor

        shop = acme.at(web)
        checkout, key = shop.checkout(), new_key()
        stripe.gate("slow", account=acme.account)

        with ThreadPoolExecutor(50) as pool:
            waiting = [pool.submit(shop.complete, checkout, key) for _ in range(50)]
            assert stripe.waiting_at("slow", at_least=1) == 1
            health = requests.get(f"{web}/healthz", timeout=TEST_TIMEOUT)
            other = rival.at(web).complete(rival.checkout(), new_key())
            assert not any(future.done() for future in waiting)
            stripe.open_gate("slow")
            responses = [future.result() for future in waiting]

        assert health.status_code == 200
        assert other.status == 200
        assert {response.status for response in responses} == {200}
        assert stripe.summary(acme.account).charges == 1


@pytest.mark.parametrize("redis", ["redis://127.0.0.1:1/0", "hung"])
class TestWithoutRedis:
    @pytest.mark.sample("hung")
    def test_fifty_duplicates_still_make_one_charge(
        self,
        redis: str,
        acme: Shop,
        stripe: SandboxControl,
        database: str,
        stripe_url: str,
        tmp_path: Path,
    ) -> None:
        import socket

        with socket.create_server(("127.0.0.1", 0)) as silent:
            url = f"redis://127.0.0.1:{silent.getsockname()[1]}/0" if redis == "hung" else redis
            with web_process(
                tmp_path,
                database=database,
                stripe=stripe_url,
                workers=1,
                REDIS_URL=url,
                SARVEX_REDIS_TIMEOUT="50ms",
                SARVEX_DUPLICATE_WAIT="60",
            ) as web:
                shop = acme.at(web)
                checkout, key = shop.checkout(), new_key()
                responses = shop.complete_at_once(checkout, [key] * 50, "pm_sandbox_slow_250ms")
                again = shop.complete(checkout, key, "pm_sandbox_slow_250ms")

        assert Counter(response.status for response in responses) == {200: 50}
        assert len({response.content for response in responses} | {again.content}) == 1
        assert stripe.summary(acme.account).charges == 1
