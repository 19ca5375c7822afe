"""Faults, gates, webhooks and the journal around a `Simulator`."""

import secrets
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from email.utils import parsedate_to_datetime

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.dev.test_run import eventually
from tests.orders.sandbox.receiver import receiver
from tests.support.deployment.processes import free_port, running
from tests.support.runner.timeouts import TEST_TIMEOUT


@contextmanager
def minimal_sandbox(folder):
    port = free_port()
    url, module = f"http://127.0.0.1:{port}", "tests.orders.sandbox.minimal_simulator"
    command = [sys.executable, "-m", module, str(port), str(folder / "journal")]
    with running(command, url=f"{url}/healthz", log=folder / "log"):
        yield url


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    with minimal_sandbox(tmp_path_factory.mktemp("minimal")) as url:
        yield url


@pytest.fixture
def provider(control):
    return control.provider("minimal", f"acme-{secrets.token_hex(4)}")


def send(provider, key="one", method="POST", **body):
    headers = {"Api-Key": provider.account, "Key": key}
    url = f"{provider.api_base}/pay"
    return requests.request(method, url, json=body, headers=headers, timeout=TEST_TIMEOUT)


def status_of(provider, **request):
    try:
        return send(provider, **request).status_code
    except requests.ConnectionError:
        return None


class TestFaults:
    @pytest.mark.parametrize(
        ("action", "settings", "status", "charges", "retry_status"),
        [
            ("drop_before", {}, None, 0, 201),
            ("drop_after", {}, None, 1, 201),
            ("error_before", {}, 500, 0, 201),
            ("error_before", {"kept": True}, 500, 0, 500),
            ("error_after", {}, 500, 1, 500),
            ("error_after", {"status": 502, "html": True}, 502, 1, 201),
            ("in_use", {}, 409, 0, 201),
            ("rate_limited", {}, 429, 0, 201),
            ("empty", {}, 200, 1, 201),
        ],
    )
    def test_change_the_response(self, provider, action, settings, status, charges, retry_status):
        provider.fault(action, **settings)

        assert status_of(provider) == status
        assert provider.summary().charges == charges
        assert status_of(provider) == retry_status

    def test_can_change_the_amount(self, provider):
        provider.fault("wrong_amount")
        send(provider)

        assert provider.summary().amount_charged == 200

    def test_match_by_kind_and_use_the_simulators_error(self, provider):
        provider.fault("error_before", kind=["read", "refund"], headers={"Transient": "true"})

        assert status_of(provider) == 201
        response = send(provider, method="GET")
        assert (response.json(), response.headers["Transient"]) == ({"minimal": 500}, "true")

    def test_without_a_handler_apply_to_stripe_only(self, provider, control):
        control.fault("error_before")

        assert status_of(provider) == 201

    def test_a_drop_after_token_drops_one_response(self, provider):
        token = provider.token(100, "USD", "drop_after")

        assert [status_of(provider, token=token) for _ in range(2)] == [None, 201]
        assert [
            (entry["kind"], entry["idempotency_key"], entry["state"], entry["replayed"])
            for entry in provider.requests()
        ] == [("charge", "one", "dropped", False), ("charge", "one", "answered", True)]

    def test_a_key_held_at_a_gate_is_in_use(self, provider, control):
        provider.gate("hold", times=1)
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(status_of, provider)
            control.waiting_at("hold", at_least=1)
            duplicate = status_of(provider)
            control.open_gate("hold")

        assert (first.result(), duplicate, provider.summary().charges) == (201, 409, 1)


class TestRequests:
    def test_without_credentials_get_the_simulators_401(self, provider):
        response = requests.post(f"{provider.api_base}/pay", timeout=TEST_TIMEOUT)

        assert response.json() == {"minimal": 401}

    def test_are_dated_by_the_sandboxs_clock(self, provider, control):
        now = control.shift_clock(86400)

        date = parsedate_to_datetime(send(provider).headers["Date"])

        assert 0 <= date.timestamp() - now < TEST_TIMEOUT


class TestWebhooks:
    def test_go_to_the_accounts_endpoints_only(self, provider, control):
        with receiver() as endpoint, receiver() as stripe_endpoint:
            provider.register_webhook(endpoint.url)
            control.register_webhook(stripe_endpoint.url, "whsec_all")
            send(control.provider("minimal", "rival"))
            send(provider)
            endpoint.wait_for(1)
            control.webhooks(settled_within=TEST_TIMEOUT)

        [event] = provider.events()
        assert endpoint.received == [(event.body, f"by {provider.account}")]
        assert stripe_endpoint.received == []


class TestScheduledActions:
    def test_run_only_for_automatic_accounts(self, provider):
        send(provider, key="manual")
        provider.configure(automatic=True)
        send(provider, key="automatic")

        eventually(lambda: provider.summary().captured, "a payment has settled")
        assert [payment.status for payment in provider.payments()] == ["authorized", "captured"]


class TestRestart:
    def test_keeps_records_keys_and_events(self, tmp_path):
        with minimal_sandbox(tmp_path) as url:
            provider = SandboxControl(url).provider("minimal", "acme")
            send(provider)
            provider.settle(provider.payments()[0].reference)
            before = provider.payments(), provider.events()

        for _ in ("from the journal", "from the compacted journal"):
            with minimal_sandbox(tmp_path) as url:
                provider = SandboxControl(url).provider("minimal", "acme")
                send(provider)

                assert (provider.payments(), provider.events()) == before
