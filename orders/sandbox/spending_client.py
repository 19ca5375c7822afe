"""The controls of one Stripe account's Connect and Issuing."""

from __future__ import annotations

from typing import Any

from .provider_client import ProviderControl, SignedEvent

Document = dict[str, Any]
AUTHORIZATIONS = "test_helpers/issuing/authorizations"
TRANSACTIONS = "test_helpers/issuing/transactions"


class StripeControl(ProviderControl):
    """Calls Stripe's API as its dashboard would: no fault applies, and no request is logged."""

    def request(self, method: str, path: str, /, **params: Any) -> Document:
        """Call any endpoint below `/v1/`, omitting parameters that are None."""
        return dict(self._post("dashboard/request", method=method, url=path, params=params))

    def list_all(self, path: str, /, **filters: Any) -> list[Document]:
        """Return every page of a list, oldest object first."""
        objects: list[Document] = []
        while True:
            cursor = objects[-1]["id"] if objects else None
            page = self.request("GET", path, limit=100, starting_after=cursor, **filters)
            objects += page["data"]
            if not page["has_more"]:
                return objects[::-1]


class ConnectControl(StripeControl):
    def create_account(self, *, onboarded: bool = True) -> str:
        """Return a new connected account, by default ready to receive transfers."""
        return str(self.act("connected_account", onboarded=onboarded)["connected_account"])

    def finish_onboarding(self, connected_account: str) -> None:
        self.act("set_onboarding", connected_account=connected_account, complete=True)

    def restrict(self, connected_account: str) -> None:
        """Make an account's capabilities inactive again."""
        self.act("set_onboarding", connected_account=connected_account, complete=False)

    def accounts(self) -> list[Document]:
        return self.list_all("accounts")

    def transfers(self, **filters: Any) -> list[Document]:
        return self.list_all("transfers", **filters)

    def reverse(self, transfer: str, amount: int | None = None) -> Document:
        return self.request("POST", f"transfers/{transfer}/reversals", amount=amount)


class IssuingControl(StripeControl):
    def create_cardholder(self) -> str:
        return str(self.act("cardholder")["cardholder"])

    def configure_authorizations(self, **settings: Any) -> Document:
        """Set `url` ("" removes it), `secret`, `on_timeout`, `timeout_ms` or `delivery`."""
        return self.act("configure_issuing", **settings)

    def cards(self, **filters: Any) -> list[Document]:
        return self.list_all("issuing/cards", **filters)

    def card(self, card: str) -> Document:
        return self.request("GET", f"issuing/cards/{card}")

    def update_card(self, card: str, **params: Any) -> Document:
        return self.request("POST", f"issuing/cards/{card}", **params)

    def revealed_cards(self) -> list[str]:
        """List the cards whose number or CVC any request has expanded."""
        return list(self.act("revealed_cards")["cards"])

    def authorizations(self, **filters: Any) -> list[Document]:
        return self.list_all("issuing/authorizations", **filters)

    def transactions(self, **filters: Any) -> list[Document]:
        return self.list_all("issuing/transactions", **filters)

    def authorize(self, card: str, amount: int, **params: Any) -> Document:
        """Use a card, and return the authorization once it is decided."""
        return self.request("POST", AUTHORIZATIONS, card=card, amount=amount, **params)

    def pending_request(self, authorization: str) -> SignedEvent:
        """Return an authorization's latest request, signed with the endpoint's secret."""
        return next(
            event
            for event in reversed(self.events())
            if event.type == "issuing_authorization.request"
            and authorization.encode() in event.body
        )

    def decide(self, authorization: str, *, approved: bool | None) -> Document:
        """End a request under `delivery="manual"`. None lets it time out."""
        return self.act("decide_authorization", authorization=authorization, approved=approved)

    def increment(self, authorization: str, amount: int) -> Document:
        path = f"{AUTHORIZATIONS}/{authorization}/increment"
        return self.request("POST", path, increment_amount=amount)

    def capture(
        self, authorization: str, amount: int | None = None, *, close: bool = True
    ) -> Document:
        path = f"{AUTHORIZATIONS}/{authorization}/capture"
        return self.request("POST", path, capture_amount=amount, close_authorization=close)

    def reverse(self, authorization: str, amount: int | None = None) -> Document:
        path = f"{AUTHORIZATIONS}/{authorization}/reverse"
        return self.request("POST", path, reverse_amount=amount)

    def expire_authorization(self, authorization: str) -> Document:
        return self.request("POST", f"{AUTHORIZATIONS}/{authorization}/expire")

    def force_capture(self, card: str, amount: int, **params: Any) -> Document:
        """Capture without an authorization, and return the transaction."""
        path = f"{TRANSACTIONS}/create_force_capture"
        return self.request("POST", path, card=card, amount=amount, **params)

    def refund(self, transaction: str, amount: int | None = None) -> Document:
        return self.request("POST", f"{TRANSACTIONS}/{transaction}/refund", refund_amount=amount)

    def unlinked_refund(self, card: str, amount: int) -> Document:
        path = f"{TRANSACTIONS}/create_unlinked_refund"
        return self.request("POST", path, card=card, amount=amount)
