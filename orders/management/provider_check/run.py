"""The actions of a probe. Each money request has a name, and is sent once for that name."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from datetime import timedelta
from typing import Any, TypeVar

from orders.handlers.base import Handler, Outcome, ProviderPayment, Result
from orders.handlers.exchanges import Exchange
from orders.handlers.payment_forms import PaymentForm, Visit
from orders.handlers.vaults import REPORTED, SavedMethod, SavingCharge, Vault
from orders.management.provider_check import journal
from orders.management.provider_check.attempts import Attempt, needs_action, poll, wait_for_outcome
from orders.management.provider_check.probes import (
    Contradicted,
    NotCheckable,
    NotEnabled,
    Pending,
    Suite,
)
from orders.management.provider_check.purchase import Purchase, base_url, sample_browser
from orders.management.provider_check.steps import wrong_amount
from orders.models import ProbeRun, ProviderCredential, ProviderEvent
from orders.platforms.payment_settings import payment_forms_of
from orders.sandbox.provider_client import ProviderControl

T = TypeVar("T")

BY_PROBE, BY_CLEANUP = "probe", "cleanup"


class NeedsToken(Pending):
    """This provider's tokens can only be created manually."""


@dataclass(kw_only=True)
class Run:
    row: ProbeRun
    handler: Handler
    suite: Suite
    timeout: timedelta
    progress: Callable[[str], None]
    tokens: list[str] = field(default_factory=list)  # from `--token`
    report: bytes | None = None  # from `--report`
    sandbox: ProviderControl | None = None
    is_interactive: bool = False
    exchanges: list[Exchange] = field(default_factory=list)  # of the current probe
    request_id: str = ""  # of the current probe's last money request

    def __post_init__(self) -> None:
        self.merchant = self.row.merchant
        self.amount, self.currency = self.row.amount, self.row.currency
        self.credentials = ProviderCredential.of(self.merchant, self.handler.name).values()
        self.attempts = journal.load(self.row, self.handler)

    def save(self) -> None:
        attempts = {name: journal.dump(attempt) for name, attempt in self.attempts.items()}
        journal.save(self.row, attempts=attempts, notes=self.row.notes)

    def remember(self, name: str, compute: Callable[[], Any]) -> Any:
        """Return a JSON value that is computed once and kept for `--resume`."""
        if name not in self.row.notes:
            self.row.notes[name] = compute()
            self.save()
        return self.row.notes[name]

    def once(self, name: str, send: Callable[[], Any]) -> Any:
        """Like `remember`, for a request that can move money: after an error it is not repeated."""
        if name not in self.row.notes and f"began:{name}" in self.row.notes:
            raise NotCheckable("An earlier request has no known outcome. Start a new check.")
        self.remember(f"began:{name}", lambda: True)
        return self.remember(name, send)

    def wait_for(self, subject: str, find: Callable[[], T | None]) -> T:
        """Return the first true value that `find` returns within `--wait`, or raise `Pending`."""
        if found := poll(find, subject, timeout=self.timeout, progress=self.progress):
            return found
        raise Pending(f"Still waiting for {subject}.")

    @property
    def real_charges(self) -> list[Attempt]:
        """The charges that the provider reports as live, despite the credentials' label."""
        return [a for a in self.attempts.values() if a.type == "charge" and a.outcome.livemode]

    def require_test_money(self) -> None:
        if self.real_charges:
            raise NotCheckable("The account takes real payments, so nothing more was charged.")

    def token(self) -> str:
        """Return a token for the run's amount that should be approved."""
        if self.tokens:
            return self.tokens.pop(0)
        if self.suite.token:
            return self.suite.token(self)
        if self.handler.capabilities.test_token:
            return self.handler.capabilities.test_token
        if self.sandbox:
            return self.sandbox.token(self.amount, self.currency)
        raise NeedsToken("Pass a new payment token with --resume --token.")

    def charge(
        self,
        name: str,
        token: str | Callable[[], str] = "",
        *,
        challenge: bool = False,
        saves: bool = False,
        **fields: Any,
    ) -> Attempt:
        """Send a charge as the buyer's page does. `fields` replace those of the `Attempt`."""
        if name in self.attempts:
            return self._recall(name)
        self.require_test_money()
        defaults = {
            "customer": self.new_customer() if saves and "customer" not in fields else "",
            "token": token() if callable(token) else token or self.token(),
            "amount": self.amount,
            "browser": sample_browser(self.suite.risk, wants_challenge=challenge or saves),
            "return_url": self.new_return_url(),
            "saves_method": saves,
        }
        return self._send(name, type="charge", **defaults | fields)

    def charge_saved(
        self, name: str, method: SavedMethod, *, is_present: bool = False, **fields: Any
    ) -> Attempt:
        """Charge a saved method, in the buyer's absence unless `is_present`."""
        if name not in self.attempts and self.remover_of(method) == BY_CLEANUP:
            raise NotCheckable("The saved method has been removed. Start a new check.")
        fields["is_saved_method"] = True
        if not is_present:
            fields |= {"browser": None, "return_url": ""}
        return self.charge(name, method.token, customer=method.customer, **fields)

    def modify(self, name: str, operation_type: str, charge: Attempt, amount: int = 0) -> Attempt:
        """Send a capture, void or refund, by default of the whole amount."""
        if name in self.attempts:
            return self._recall(name)
        if operation_type == "capture":
            self.require_test_money()
        payment, amount = charge.outcome.reference, amount or charge.amount
        return self._send(name, type=operation_type, payment=payment, amount=amount)

    def outcome(self, attempt: Attempt) -> Outcome:
        """Wait until the attempt has succeeded, is declined, or needs a step from the caller."""
        if attempt.outcome.result is Result.UNKNOWN and not needs_action(attempt.outcome):
            found = wait_for_outcome(
                attempt, attempt.outcome.reference, timeout=self.timeout, progress=self.progress
            )
            self.record(attempt, found)
            if found.needs_cancel and not attempt.cancel_requested:
                self.cancel(attempt)
        outcome = attempt.outcome
        if outcome.misconfigured:
            raise NotEnabled(describe(outcome))
        if outcome.result in (Result.UNKNOWN, Result.NOT_SENT) and not needs_action(outcome):
            raise Pending(describe(outcome))
        return outcome

    def succeeded(self, attempt: Attempt) -> Attempt:
        """Require that the attempt succeeds with its amount."""
        outcome = self.outcome(attempt)
        if outcome.result is not Result.SUCCEEDED:
            raise Contradicted(f"The {attempt.type} did not succeed. {describe(outcome)}")
        if mismatch := wrong_amount(attempt, outcome):
            raise Contradicted(mismatch)
        return attempt

    def given(self, attempt: Attempt) -> Attempt:
        """Like `succeeded`, for a setup request, whose failure does not disprove the assumption."""
        try:
            return self.succeeded(attempt)
        except Contradicted as error:
            raise NotCheckable(str(error)) from error

    def declined(self, attempt: Attempt) -> Outcome:
        outcome = self.outcome(attempt)
        if outcome.result is not Result.DECLINED:
            raise Contradicted(f"The {attempt.type} was not declined. {describe(outcome)}")
        return outcome

    def record(self, attempt: Attempt, outcome: Outcome) -> None:
        attempt.outcome = outcome
        self.save()

    def cancel(self, charge: Attempt) -> None:
        """Ask the provider to cancel a charge that has no outcome."""
        if charge.outcome.result is Result.UNKNOWN:
            charge.cancel_requested = True
            request = charge.look_up_request(charge.outcome.reference)
            self.record(charge, self.handler.cancel_charge(request))

    def read(self, charge: Attempt) -> ProviderPayment:
        reference = charge.outcome.reference
        return self.wait_for("a readable payment", lambda: self.handler.read_payment(reference))

    def events(self, **filters: Any) -> list[ProviderEvent]:
        """Return the merchant's verified webhook events, oldest first."""
        events = ProviderEvent.objects.filter(merchant=self.merchant, handler=self.handler.name)
        return list(events.filter(**filters).order_by("id"))

    @property
    def vault(self) -> Vault:
        if vault := self.handler.vault():
            return vault
        raise NotEnabled("The handler cannot save payment methods.")

    def find_saved(self, charge: Attempt) -> SavedMethod | None:
        key = f"saved:{charge.id}"
        if key not in self.row.notes:
            saving = SavingCharge(
                customer=charge.customer,
                reference=charge.outcome.reference,
                token=charge.token,
                prepared=charge.prepared,
                reported=charge.response.details.get(REPORTED, {}),
            )
            if (method := self.vault.find(saving)) is None:
                return None
            self.remember(key, lambda: asdict(method))
        return SavedMethod(**self.row.notes[key])

    def saved_method(self, charge: Attempt) -> SavedMethod:
        """Wait for the method that a charge saved. The command removes it before it ends."""
        return self.wait_for("the saved method", lambda: self.find_saved(charge))

    def remove(self, method: SavedMethod, *, by: str = BY_PROBE) -> None:
        self.vault.remove(method)
        self.row.notes[f"removed:{method.customer}:{method.token}"] = by
        self.save()

    def remover_of(self, method: SavedMethod) -> str:
        return str(self.row.notes.get(f"removed:{method.customer}:{method.token}", ""))

    @property
    def form(self) -> PaymentForm:
        if form := payment_forms_of(self.merchant).get(self.handler.name):
            return form
        raise NotEnabled("The provider is not set up for the buyer's page. See Setup.")

    def visit(self, *, capture: bool = True, challenge: bool = False, saves: bool = False) -> Visit:
        purchase = Purchase(self.amount, self.currency)
        return purchase.visit(self.merchant, capture=capture, challenge=challenge, saves=saves)

    def new_customer(self) -> str:
        return self.vault.create_customer(f"check_{secrets.token_hex(12)}")

    def new_return_url(self) -> str:
        return f"{base_url()}{self.row.path}/{secrets.token_hex(8)}/return"

    def _recall(self, name: str) -> Attempt:
        self.request_id = self.attempts[name].request_id
        return self.attempts[name]

    def _send(self, name: str, **fields: Any) -> Attempt:
        fields = {"currency": self.currency} | fields
        attempt = Attempt(handler=self.handler, merchant_id=self.merchant.id, **fields)
        self.attempts[name], earlier = attempt, len(self.exchanges)
        attempt.response = attempt.send(before_submit=self.save)
        attempt.was_redirected = bool(attempt.response.action_url)
        attempt.request_id = self.exchanges[-1].request_id if self.exchanges[earlier:] else ""
        self.record(attempt, attempt.response)
        return self._recall(name)


def describe(outcome: Outcome) -> str:
    codes = ", ".join(filter(None, (outcome.result, outcome.code, outcome.decline_code)))
    return f"{outcome.message} ({codes})".strip()
