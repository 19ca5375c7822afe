"""Test crash recovery against a running installation, over HTTP and with real process kills.

Each test case completes a checkout with one injected fault, and optionally retries. It then waits
for the checkout to settle, and compares the sandbox's charges with Sarvex's orders.
"""

from __future__ import annotations

import secrets
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import requests

from orders.sandbox.client import SandboxControl

FOLLOW_UPS = ("same key", "new key", "nobody")
CARD = "pm_card_visa"
POLL_INTERVAL = 0.3  # seconds between two polls


class NotSettled(Exception):
    """A test case could not start, or did not settle before its timeout."""


@dataclass(frozen=True, kw_only=True)
class Stack:
    """A running installation. The kill commands are argument lists, and run without a shell."""

    url: str
    sandbox: str
    merchant_id: str
    merchant_key: str
    agent_key: str
    kill_web: list[str]
    kill_worker: list[str]
    only: str
    timeout: float


@dataclass(frozen=True, kw_only=True)
class Run:
    """The result of one scenario (`step`) with one kind of retry (`follow_up`)."""

    step: str
    follow_up: str
    outcome: str
    charges: int
    orders: int
    passed: bool
    failure_reason: str = ""


def select_scenarios(stack: Stack) -> dict[str, dict[str, Any]]:
    """Return the selected scenarios, each with its fault or kill command."""
    faults: dict[str, dict[str, Any]] = {
        "answer lost before the provider acted": {"fault": "drop_before"},
        "answer lost after the provider acted": {"fault": "drop_after"},
        "provider answers 500 after it acted": {"fault": "error_after"},
        "provider answers nothing that can be read": {"fault": "empty"},
        "provider has the key in use": {"fault": "in_use"},
        "provider acts and never answers": {"fault": "hang", "when": "after"},
    }
    for process, kill_command, headers in (
        ("web", stack.kill_web, {}),
        ("worker", stack.kill_worker, {"Prefer": "respond-async"}),
    ):
        if kill_command:
            for when in ("before", "after"):
                faults[f"{process} killed {when} the provider acted"] = {
                    "gate": when,
                    "kill": kill_command,
                    "headers": headers,
                }
    return {scenario: fault for scenario, fault in faults.items() if stack.only in scenario}


def run_scenarios(stack: Stack) -> Iterator[Run]:
    """Run every scenario with every kind of retry, and yield each result."""
    for scenario, fault in select_scenarios(stack).items():
        for follow_up in FOLLOW_UPS:
            yield _TestCase(stack, scenario, fault, follow_up).run()


class _TestCase:
    def __init__(self, stack: Stack, scenario: str, fault: dict[str, Any], follow_up: str) -> None:
        self.stack, self.scenario, self.fault, self.follow_up = stack, scenario, fault, follow_up
        self.control = SandboxControl(stack.sandbox)
        self.key = f"crashtest-{secrets.token_hex(6)}"
        self.checkout_id = ""

    def run(self) -> Run:
        """Complete a checkout with the fault, retry, and compare charges with orders."""
        outcome = "not retried"
        try:
            self.checkout_id = self._create_checkout()
            self._complete_with_fault()
            if self.follow_up != "nobody":
                outcome = self._retry_until_final()
            session = self._wait_until_settled()
        except NotSettled as error:
            return self._result(outcome, orders=0, failure=str(error))
        return self._result(outcome, orders=1 if session["order_id"] else 0)

    def _result(self, outcome: str, *, orders: int, failure: str = "") -> Run:
        charges = sum(
            self.control.summary(metadata={"sarvex_operation": operation}).charges
            for operation in self._operations()
        )
        if not failure and (charges != orders or charges > 1):
            failure = f"{charges} charges and {orders} orders"
        return Run(
            step=self.scenario,
            follow_up=self.follow_up,
            outcome=outcome,
            charges=charges,
            orders=orders,
            passed=not failure,
            failure_reason=failure,
        )

    def _create_checkout(self) -> str:
        checkout = {
            "currency": "usd",
            "line_items": [{"name": "Crash test", "quantity": 1, "unit_amount": 1200}],
        }
        response = self._call("POST", "/checkout", self.stack.merchant_key, checkout)
        if response is None or response.status_code != 201:
            raise NotSettled(f"could not create a checkout: {response and response.text}")
        return str(response.json()["id"])

    def _complete_with_fault(self) -> None:
        headers = {"Idempotency-Key": self.key, **self.fault.get("headers", {})}
        metadata = {"sarvex_merchant": self.stack.merchant_id}
        if "fault" in self.fault:
            self.control.fault(
                self.fault["fault"], when=self.fault.get("when"), method="POST", metadata=metadata
            )
            self._complete(headers)
            return
        gate = f"gate-{self.key}"
        self.control.gate(gate, when=self.fault["gate"], method="POST", metadata=metadata, times=1)
        with ThreadPoolExecutor(1) as pool:
            completion = pool.submit(self._complete, headers)
            self.control.waiting_at(gate, at_least=1, timeout=self.stack.timeout)
            subprocess.run(self.fault["kill"], check=False, stdin=subprocess.DEVNULL)
            self.control.open_gate(gate)
            completion.result()

    def _retry_until_final(self) -> str:
        key = self.key if self.follow_up == "same key" else f"{self.key}-other"
        deadline = time.monotonic() + self.stack.timeout
        while time.monotonic() < deadline:
            response = self._complete({"Idempotency-Key": key})
            if response is not None and response.status_code != 202:
                document = response.json()
                if not document.get("retryable"):
                    return f"{response.status_code} {document.get('code', 'order')}"
            time.sleep(POLL_INTERVAL)
        raise NotSettled("no final response before the timeout")

    def _wait_until_settled(self) -> dict[str, Any]:
        deadline = time.monotonic() + self.stack.timeout
        while time.monotonic() < deadline:
            response = self._call("GET", f"/checkout/{self.checkout_id}", self.stack.merchant_key)
            if response is not None and response.status_code == 200:
                session: dict[str, Any] = response.json()
                if session["status"] != "completing":
                    return session
            time.sleep(POLL_INTERVAL)
        raise NotSettled("the checkout is still being completed")

    def _operations(self) -> list[str]:
        path = f"/merchants/{self.stack.merchant_id}/operations?idempotency_key="
        keys = (self.key, f"{self.key}-other")
        responses = [self._call("GET", path + key, self.stack.merchant_key) for key in keys]
        return [
            operation["id"]
            for response in responses
            if response
            for operation in response.json().get("data", [])
        ]

    def _complete(self, headers: dict[str, str]) -> requests.Response | None:
        body = {"payment": {"handler": "stripe", "token": CARD}}
        path = f"/checkout/{self.checkout_id}/complete"
        return self._call("POST", path, self.stack.agent_key, body, headers)

    def _call(
        self,
        method: str,
        path: str,
        api_key: str,
        body: dict[str, Any] | None = None,
        headers: dict[str, str] | None = None,
    ) -> requests.Response | None:
        """Send one request. Return None if the connection or the response was lost."""
        headers = {"Authorization": f"Bearer {api_key}", **(headers or {})}
        url = self.stack.url + path
        try:
            return requests.request(
                method, url, json=body, headers=headers, timeout=self.stack.timeout
            )
        except requests.RequestException:
            return None
