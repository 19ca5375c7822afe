"""Erase the customer of a purchase, after a dry run that shows what would change."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from django import forms
from django.db import OperationalError
from django.utils.functional import cached_property

from audit.queries import entries_for_keys
from idempotency.responses import Claim
from orders.base.erased import ERASED as PLACEHOLDER
from orders.clock import Stopwatch, database_now
from orders.erasure.erase_buyer import CacheUnavailable, Erasure, ErasureRejected, erase_buyer
from orders.erasure.redaction import identifying_values
from orders.erasure.selection import Selection
from orders.errors import Invalid
from orders.models import CheckoutSession
from orders.purchases.purchases import Purchase, purchases_of
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.actions import Action

# For each statement, and for the stages together. Both fit into a request's deadline.
TIMEOUT = timedelta(seconds=10)
NO_CUSTOMER = "This purchase names no customer. It never did, or its customer has been erased."
USE_COMMAND = (
    "Try again. If this keeps happening, ask your Sarvex administrator to run the erase_buyer"
    " command, which can take longer than a page."
)
ERASED = "The customer's personal data is erased."


class _TooSlow(Exception):
    """The erasure was rolled back."""


@dataclass(frozen=True, slots=True)
class Preview:
    """The dry run's result, or the reasons why there is none."""

    erasure: Erasure | None = None
    violations: list[str] = field(default_factory=list)


class EraseForm(ActionForm):
    # An open cart can be given another email while the form is open.
    email = forms.CharField(widget=forms.HiddenInput)
    # The template renders a checkbox, whose value is the ids of the obstacles that it shows.
    waived = forms.CharField(required=False)


def customer_of(purchase: Purchase) -> str:
    """Return the email or, without one, any other detail that identifies the customer."""
    address = (purchase.order or purchase.checkout).shipping_address
    values = identifying_values({"buyer": purchase.buyer, "shipping_address": address})
    return purchase.buyer.get("email") or next((text for text in values if text != PLACEHOLDER), "")


class EraseCustomer(Action[CheckoutSession]):
    """Erase everything about this purchase's email address or, without one, this purchase.

    The address stays out of the URL.
    """

    route, permission, section = "erase_buyer", "orders.delete_buyer", "orders"
    form_class, template = EraseForm, "people/erase_customer.html"
    title, submit_label, subject_label = (
        "Erase personal data",
        "Erase this customer's data",
        "Purchase",
    )
    needs_password = is_destructive = True

    @property
    def back(self) -> str:
        return self.viewer.url("purchase", purchase_id=self.row.id)

    @cached_property
    def purchase(self) -> Purchase:
        return purchases_of([self.row])[0]

    @property
    def customer(self) -> str:
        return customer_of(self.purchase)

    @cached_property
    def preview(self) -> Preview:
        if not self.customer:
            return Preview(violations=[NO_CUSTOMER])
        try:
            return Preview(self._erase(force=True))
        except ErasureRejected as error:
            return Preview(violations=[obstacle.message for obstacle in error.obstacles])
        except OperationalError, _TooSlow:
            return Preview(violations=[f"The preview did not finish in time. {USE_COMMAND}"])

    def counts(self) -> list[tuple[str, int]]:
        """Return a list, because templates resolve `Counter.items` as a missing key."""
        return list(self.preview.erasure.counts.items()) if self.preview.erasure else []

    def get_violations(self) -> list[str]:
        return self.preview.violations

    def summary_rows(self) -> list[tuple[str, Any]]:
        merchant = [("Merchant", self.merchant_id)] if self.viewer.is_staff else []
        return [*merchant, ("Customer", self.customer)] if self.customer else merchant

    def initial(self) -> dict[str, Any]:
        return {"email": self.customer}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        if form_data["email"] != self.customer:
            if entries_for_keys(claim.merchant, [claim.key], limit=1):
                return f"{ERASED} This form was already submitted."
            self.preview = Preview(violations=["Go back to see the purchase as it is now."])
            raise Invalid("The purchase's email address changed while this form was open.")
        try:
            erasure = self._erase(force=form_data["waived"].split(), claim=claim)
        except ErasureRejected as error:
            raise Invalid(f"Nothing was erased. {error}") from error
        except CacheUnavailable as error:
            raise Invalid("Redis does not respond, so nothing was erased. Try again.") from error
        except (OperationalError, _TooSlow) as error:
            self.preview = Preview(violations=[USE_COMMAND])
            raise Invalid(
                "The database did not confirm the erasure. Check whether the purchase still names"
                " the customer."
            ) from error
        return _result(erasure)

    def _erase(self, *, force: bool | Collection[str], claim: Claim | None = None) -> Erasure:
        """Without a claim, this is a dry run."""
        started = Stopwatch.now()

        def stop_if_slow(_: str) -> None:
            if started.ago() > TIMEOUT:
                raise _TooSlow

        email = self.purchase.buyer.get("email", "")
        checkout_ids = () if email else (self.row.id,)
        return erase_buyer(
            Selection(merchant_id=self.merchant_id, email=email, checkout_ids=checkout_ids),
            dry_run=claim is None,
            force=force,
            progress=stop_if_slow,
            statement_timeout=TIMEOUT,
            claim=claim,
            actor=self.viewer.actor,
            now=database_now(),
        )


def _result(erasure: Erasure) -> str:
    sentences = [ERASED, *erasure.at_providers]
    if erasure.remains:
        sentences += ["These records still name the customer:", *erasure.remains]
    if erasure.cached_keys and not erasure.is_cache_cleared:
        sentences.append(
            "Redis did not respond, and may still replay the data. Ask your Sarvex administrator to"
            " flush it."
        )
    return " ".join(sentences)
