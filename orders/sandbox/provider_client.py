"""The controls of one account at one simulator."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from .summary import Payment, Summary

if TYPE_CHECKING:
    from .client import SandboxControl


@dataclass(frozen=True, slots=True)
class SignedEvent:
    """A webhook, ready to POST. `headers` includes Content-Type."""

    id: str
    type: str
    body: bytes
    headers: dict[str, str]


class ProviderControl:
    """Without an account, reads and faults cover all accounts and the rest uses the demo's."""

    def __init__(self, sandbox: SandboxControl, handler: str, account: str | None) -> None:
        self.sandbox = sandbox
        self.handler = handler
        self.account = account
        self._scope: dict[str, Any] = {"handler": handler, "account": account}

    @property
    def api_base(self) -> str:
        return self.sandbox.api_base(self.handler)

    def _get(self, path: str) -> Any:
        return self.sandbox.call("GET", path, query=self._scope)

    def _post(self, path: str, **fields: Any) -> Any:
        return self.sandbox.call("POST", path, {**self._scope, **fields})

    def credentials(self) -> dict[str, Any]:
        """Return the JSON that `set_provider` takes."""
        return dict(self._get("credentials"))

    def token(
        self,
        amount: int,
        currency: str = "USD",
        behaviour: str = "succeed",
        *,
        method: str | None = None,
    ) -> str:
        fields = {"amount": amount, "currency": currency, "behaviour": behaviour, "method": method}
        return str(self._post("tokens", **fields)["token"])

    def summary(self) -> Summary:
        return Summary(**self._get("summary"))

    def payments(self) -> list[Payment]:
        return [Payment(**payment) for payment in self._get("payments")["data"]]

    def events(self) -> list[SignedEvent]:
        """List all events so far, oldest first."""
        return [
            SignedEvent(**{**event, "body": event["body"].encode()})
            for event in self._get("events")["data"]
        ]

    def requests(self, **match: Any) -> list[dict[str, Any]]:
        """List requests, oldest first: `kind=`, `idempotency_key=`, `token=`, `state=`, …"""
        return self.sandbox.requests(**self._scope, **match)

    def fault(self, action: str, **settings: Any) -> str:
        """Set a fault as `SandboxControl.fault` does. `path` omits the simulator's prefix."""
        return self.sandbox.fault(action, **self._scope, **settings)

    def gate(self, name: str, **settings: Any) -> str:
        return self.sandbox.gate(name, **self._scope, **settings)

    def register_webhook(self, url: str) -> str:
        """Deliver the account's events to a URL; return the endpoint's id."""
        return str(self._post("webhooks", url=url)["id"])

    def act(self, action: str, /, **arguments: Any) -> dict[str, Any]:
        """Run any action of the simulator."""
        return dict(self._post(f"{self.handler}/{action}", **arguments))

    def expire(self, payment: str) -> None:
        self.act("expire", payment=payment)

    def dispute(self, payment: str, *, inquiry: bool = False) -> str:
        """Open a dispute and return its id."""
        return str(self.act("dispute", payment=payment, inquiry=inquiry)["dispute"])

    def end_dispute(self, dispute: str, *, won: bool) -> None:
        self.act("end_dispute", dispute=dispute, won=won)

    def refund_outside(self, payment: str, amount: int | None = None) -> str:
        """Refund in the provider's dashboard and return the refund's id."""
        return str(self.act("refund_outside", payment=payment, amount=amount)["refund"])

    def end_refund(self, refund: str, *, succeeded: bool) -> None:
        self.act("end_refund", refund=refund, succeeded=succeeded)

    def settle(self, payment: str | None = None) -> None:
        """Complete the provider's pending work, for one payment or all."""
        self.act("settle", payment=payment)

    def configure(self, **options: Any) -> dict[str, Any]:
        return self.act("configure", **options)
