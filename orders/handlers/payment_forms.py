"""A handler's part of the buyer's page. The browser only obtains a token, and moves no money."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any
from urllib.parse import urlsplit

from orders.handlers.vaults import SavedMethod


class FormUnavailable(Exception):
    """The provider did not respond, or rejected the merchant's setup. The message is logged.

    With `misconfigured`, the merchant's managers get the message by email.
    """

    def __init__(self, *args: object, misconfigured: bool = False) -> None:
        super().__init__(*args)
        self.misconfigured = misconfigured


class TokenRejected(Exception):
    """The token cannot pay on the buyer's page. The message is shown to the buyer."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderDetails:
    """Optional data for the provider. Omit a value that the provider would reject."""

    reference: str  # the merchant's order number, or else Sarvex's id; it can repeat
    buyer: dict[str, str] = field(default_factory=dict)  # any of `email`, `name` and `phone`
    line_items: list[dict[str, Any]] = field(default_factory=list)  # as in the API
    shipping_amount: int = 0
    tax_amount: int = 0
    discount_amount: int = 0
    fee_amount: int = 0  # the store's fees, which `shipping_amount` includes


@dataclass(frozen=True, slots=True, kw_only=True)
class Browser:
    """The buyer's browser. Only `origin` and `wants_challenge` are trusted."""

    origin: str  # of the page
    ip_address: str = ""
    user_agent: str = ""
    risk: dict[str, Any] = field(default_factory=dict)  # as the handler's script returned it
    # Ask the bank to challenge the buyer: the method will be saved, or the link belongs to an agent
    # that needs a mandate.
    wants_challenge: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Visit:
    """One visit to the buyer's page, and the purchase that it shows."""

    id: str  # 32 unguessable hex digits, generated at `opened_at`
    opened_at: datetime  # by Sarvex's clock
    merchant_name: str
    amount: int
    currency: str
    capture: bool
    order: OrderDetails  # `reference` falls back to the checkout's id
    shipping: dict[str, str] | None = None  # as in `ChargeRequest`
    wants_challenge: bool = False  # as in `Browser`
    # The buyer has agreed to save the method. Never set for `fields`, which runs before they do.
    saves_method: bool = False
    ip_address: str = ""  # the buyer's; set only for `fields`
    customer: str = ""  # from `Vault.create_customer`, for `saved_fields` or a saving `start`
    # False if only a bank's challenge can waive the agent's mandate. A wallet rarely gets one, and
    # the agent's own wallet token looks like the buyer's.
    takes_wallets: bool = False
    # For `check_token`: false if no mandate is waived because the token was created in this visit.
    needs_entry_proof: bool = True

    @property
    def cardholder(self) -> str:
        """The name to suggest for the card."""
        return self.order.buyer.get("name") or (self.shipping or {}).get("name", "")


@dataclass(frozen=True, slots=True, kw_only=True)
class CardFields:
    """Everything that the page loads to show the provider's fields."""

    module: str  # the static path of a JavaScript module that exports `mount`
    config: dict[str, Any]  # public JSON for `mount`
    scripts: tuple[str, ...]  # the provider's URLs, loaded in order before the module
    styles: tuple[str, ...] = ()
    # The sources to add to the page's content security policy, by directive.
    policy: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    # The page asks for a billing address, and passes it to the module.
    needs_billing_address: bool = False
    integrity: Mapping[str, str] = field(default_factory=dict)  # the files' hashes, by URL


@dataclass(frozen=True, slots=True, kw_only=True)
class Redirect:
    """The provider's approval page, and the token that pays once the buyer has approved."""

    url: str
    token: str


class PaymentForm(ABC):
    """The base of `CardForm` and `RedirectForm`. Any method can raise `FormUnavailable`.

    The buyer's language is Django's active one while a method runs.
    """

    # Whether `check_token` rejects every token that was not created for this visit, given
    # `needs_entry_proof`. If not, the payment is subject to the mandate of the link's agent, who
    # may have sent the token.
    verifies_entry: bool = False
    # Whether a signed-in buyer can pay with their saved method. If not, they get the usual form.
    offers_tap: bool = True

    @abstractmethod
    def check_token(self, token: str, visit: Visit) -> str | None:
        """Raise `TokenRejected` for a saved, delegated or older token. It must move no money.

        For a bank payment, return its type, which becomes the charge's `method`.
        """

    def saved_fields(self, visit: Visit) -> CardFields | None:
        """Return a module to run before the buyer pays with a saved method, if one is needed."""
        return None

    def saved_token(self, method: SavedMethod, token: str) -> str:
        """Return the token to charge, given any that the module sent. Raises `TokenRejected`."""
        return method.token


class CardForm(PaymentForm):
    """The buyer enters a card in the provider's fields."""

    @abstractmethod
    def fields(self, visit: Visit) -> CardFields:
        """Return the scripts and settings for one page view."""

    def bank_methods(self, visit: Visit) -> list[str]:
        """Return the types of the bank payments that the fields offer too, such as `ideal`."""
        return []


class RedirectForm(PaymentForm):
    """The buyer approves the payment on the provider's page."""

    @abstractmethod
    def start(self, visit: Visit, *, return_url: str, cancel_url: str) -> Redirect:
        """Create a payment to approve. Approval alone must neither charge nor hold money.
        Raise `VaultUnavailable` if the account cannot save the method that the buyer wants saved.
        """


def origin_of(url: str) -> str:
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc}"
