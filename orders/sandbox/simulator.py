"""The interface of a provider's simulator.

A simulator is a package `orders/sandbox/<handler name>/` whose `simulator.py` defines one subclass
of `Simulator`. The sandbox finds it and serves it below `/<handler name>/`. It imports neither
Django nor anything of Sarvex outside `orders.sandbox`. Import slow libraries on first use, since
every test session starts a sandbox.

Requests. For each one the sandbox calls `public`, `authenticate`, `classify` and `handle`, and
applies faults and gates around `handle`. All are synchronous, so nothing runs in between. Each may
return early with `raise Rejected(response)`. While a request is held before `handle`, another with
the same key gets `error(request, 409)`. Replaying a finished key is the job of `handle`.

State. Keep all of it in the `Account`: `account["orders"]` is a dict of JSON records by id,
`account.keys` is one for idempotency keys, and `account.options` holds what `configure` set. Change
records in place; the sandbox journals them after each request or action. Nothing is rolled back,
so validate first. `account.clock` is the sandbox's shiftable clock.

Webhooks. `account.emit(type, body, headers)` records an event. It is delivered after the request,
to the endpoints registered for this handler and account. Override `sign` to sign on delivery.

Actions. A method marked `@action` is served at `POST /_sandbox/<handler name>/<method name>`. It
gets the account and the JSON body as keyword arguments, returns a JSON object or None, and raises
ValueError for a 400. Every simulator has these, where `payment` is a `Payment.reference`:

    expire(payment)                       an authorisation lapses
    dispute(payment, inquiry=False)       returns {"dispute": id}
    end_dispute(dispute, won)
    refund_outside(payment, amount=None)  a refund in the provider's dashboard; {"refund": id}
    end_refund(refund, succeeded)         `refund` is the provider's id, as the handler reports it
    settle(payment=None)                  complete the provider's pending work; None means all
    configure(**options)                  inherited; declare the options in `Simulator.options`

`account.later(seconds, "settle", payment=id)` schedules an action. It does nothing unless the
account's option `automatic` is on, which by default it is only for the account `demo`.

`state.derived_secret(account.name, purpose)` makes keys and secrets that survive a restart.

Tests use `SandboxControl.provider(handler, account)`; see `provider_client.py`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from .messages import Rejected, Request, Response
from .state import Account, Event
from .summary import Payment

__all__ = [
    "Account",
    "Classification",
    "Event",
    "Kind",
    "Payment",
    "Rejected",
    "Request",
    "Response",
    "Simulator",
    "TokenRequest",
    "action",
]

Kind = Literal["charge", "capture", "void", "refund", "payout", "read", "other"]


@dataclass(frozen=True, slots=True)
class Classification:
    """The fields that faults match. `charge` includes authorisations, and `read` lists."""

    kind: Kind
    key: str | None = None  # the idempotency key
    token: str | None = None  # the payment token


@dataclass(frozen=True, slots=True)
class TokenRequest:
    amount: int  # in minor units, as in Sarvex's API
    currency: str  # upper case
    behaviour: str  # one of `Simulator.behaviours`; `drop_after` arrives as `succeed`
    method: str = "card"  # one of `Simulator.methods`


def action[F: Callable[..., Any]](method: F) -> F:
    """Serve a simulator's method on the control path."""
    method.is_action = True  # type: ignore[attr-defined]
    return method


class Simulator(ABC):
    behaviours: ClassVar[tuple[str, ...]] = ("succeed", "decline")
    methods: ClassVar[tuple[str, ...]] = ("card", "google_pay", "apple_pay")
    options: ClassVar[Mapping[str, Any]] = {}  # account options and their defaults

    def __init__(self, origin: str) -> None:
        self.origin = origin  # such as http://127.0.0.1:12111/paypal

    @abstractmethod
    def credentials(self, account: Account) -> dict[str, Any]:
        """Return the JSON that `set_provider` takes, derived from `account.name`."""

    @action
    def public_keys(self, account: Account) -> dict[str, str]:
        """Return the public settings that the buyer's page needs, derived from `account.name`."""
        return {}

    def public(self, request: Request) -> Response | None:
        """Serve an unauthenticated resource, such as a certificate. Faults and the log skip it."""
        return None

    @abstractmethod
    def authenticate(self, request: Request) -> str | None:
        """Return the name of the request's account, or None for `error(request, 401)`."""

    @abstractmethod
    def classify(self, account: Account, request: Request) -> Classification:
        """Describe a request without changing anything. A malformed one is `other`."""

    @abstractmethod
    def handle(self, account: Account, request: Request) -> Response:
        """Execute or replay a request. Act on another amount if `request.wrong_amount` is set."""

    @abstractmethod
    def error(self, request: Request, status: int) -> Response:
        """Return the provider's form of 401, 409 (key in use), 429, 500 or a fault's status.

        The response may have another status, such as GraphQL's 200. `request.error_code` is the
        `code` of the fault, if it has one.
        """

    def store_error(self, account: Account, request: Request, response: Response) -> None:  # noqa: B027
        """Store a fault's error under `request.key`, if the provider replays errors.

        Called after `handle` for `error_after`, unless the fault has `html`, `body` or
        `kept: false`, and in place of `handle` for `error_before` with `kept: true`.
        """

    @abstractmethod
    def create_token(self, account: Account, token: TokenRequest) -> str:
        """Return a new token that is ready to pay, whether captured at once or only authorised."""

    @abstractmethod
    def payments(self, account: Account) -> list[Payment]:
        """List every charge attempt that was executed, oldest first. Summaries count these."""

    def sign(self, account: Account, event: Event) -> tuple[bytes, dict[str, str]]:
        """Return the body and headers to deliver now. Content-Type defaults to JSON."""
        return event.body, event.headers

    @action
    def configure(self, account: Account, **options: Any) -> dict[str, Any]:
        """Change account options, and return all of them."""
        account.configure(options)
        return account.options
