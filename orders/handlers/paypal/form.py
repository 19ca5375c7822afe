"""PayPal's part of the buyer's page: create an order, and send the buyer to approve it."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import Any
from uuid import uuid4

from django.utils.translation import gettext_noop

from orders.handlers.form_locales import form_language, form_locale
from orders.handlers.payment_forms import (
    FormUnavailable,
    Redirect,
    RedirectForm,
    TokenRejected,
    Visit,
)
from orders.handlers.paypal import errors, order_data, three_d_secure, updates, vault
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import ID, read_order
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import link, text
from orders.handlers.paypal.money import AMOUNTS, to_money
from orders.handlers.vaults import VaultUnavailable


class PayPalForm(RedirectForm):
    verifies_entry = True  # the page completes only with the id that `start` returned
    offers_tap = False  # PayPal wants its own risk data when the buyer of a saved wallet is present

    def __init__(self, client: Client) -> None:
        self.client = client

    def start(self, visit: Visit, *, return_url: str, cancel_url: str) -> Redirect:
        if reason := AMOUNTS.limit_error(visit.amount, visit.currency, charge=True):
            raise FormUnavailable(reason)
        order = self._create_order(visit, {"return_url": return_url, "cancel_url": cancel_url})
        url, order_id = link(order, "payer-action") or link(order, "approve"), text(order, "id")
        if not (ID.fullmatch(order_id) and url.startswith(("https://", f"{self.client.url}/"))):
            raise FormUnavailable("PayPal's response has no approval link.")
        return Redirect(url=url, token=order_id)

    def check_token(self, token: str, visit: Visit) -> None:
        try:
            order = read_order(self.client, token)
        except PayPalError as error:
            if error.is_not_found:
                raise TokenRejected(
                    gettext_noop("Your PayPal approval has expired. Try again.")
                ) from error
            raise _unavailable(error) from error
        # The completion replays a charged order, and counts a failed challenge as a decline.
        has_outcome = order.attempts or three_d_secure.decline(order.authentication)
        if not (order.is_approved or has_outcome):
            raise TokenRejected(
                gettext_noop("You have not approved the payment at PayPal. Try again.")
            )

    def _create_order(self, visit: Visit, urls: dict[str, str]) -> dict[str, Any]:
        """Drop optional data until PayPal accepts the order. An unapproved order just expires."""
        for body in _orders(visit, urls):
            try:
                return self.client.call(
                    "orders.create_order", body=body, paypal_request_id=str(uuid4())
                ).body
            except PayPalError as error:
                failure = error
            may_be_customer = visit.customer and (failure.is_denied or failure.is_not_found)
            may_be_data = failure.status in errors.DATA_ERRORS and not failure.outcome.misconfigured
            if not (may_be_data or may_be_customer):
                break
        if visit.saves_method and (failure.issue == vault.NOT_ENABLED or failure.is_denied):
            raise VaultUnavailable(str(failure)) from failure
        raise _unavailable(failure) from failure


def _orders(visit: Visit, urls: dict[str, str]) -> Iterator[dict[str, Any]]:
    """Yield the order with less and less optional data."""
    addresses = [order_data.shipping(visit.shipping), {}] if visit.shipping else [{}]
    # PayPal's documents disagree on whether a merchant can choose `id`.
    own = {"merchant_customer_id": visit.customer}
    customers = [{"id": visit.customer, **own}, own] if visit.customer else [{}]
    for with_details, shipping, customer in product((True, False), addresses, customers):
        yield _order(visit, urls, shipping, customer, with_details=with_details)


def _order(
    visit: Visit,
    urls: dict[str, str],
    shipping: dict[str, Any],
    customer: dict[str, str],
    *,
    with_details: bool,
) -> dict[str, Any]:
    """The charge adds `custom_id` and `invoice_id`, as it does to any order."""
    unit: dict[str, Any] = {"amount": to_money(visit.amount, visit.currency)}
    experience = {
        **urls,
        "user_action": "PAY_NOW",
        "payment_method_preference": "IMMEDIATE_PAYMENT_REQUIRED",
        # The total depends on the address, so the buyer must not choose another at PayPal.
        "shipping_preference": "SET_PROVIDED_ADDRESS" if shipping else "NO_SHIPPING",
    }
    buyer: dict[str, Any] = {}
    if shipping:
        unit["shipping"] = shipping
    if with_details:
        unit |= order_data.basket(visit.order, visit.amount, visit.currency)
        buyer = order_data.buyer(visit.order)
        if name := order_data.shorten(visit.merchant_name):
            experience["brand_name"] = name
        # English is also the fallback for languages that PayPal has and Sarvex lacks.
        if form_language() != "en":
            experience["locale"] = form_locale()
    if visit.saves_method:
        buyer["attributes"] = {"vault": vault.INSTRUCTION}
        if customer:
            buyer["attributes"]["customer"] = customer
    return {
        "intent": updates.intent(capture=visit.capture),
        "purchase_units": [unit],
        "payment_source": {"paypal": {**buyer, "experience_context": experience}},
    }


def _unavailable(error: PayPalError) -> FormUnavailable:
    return FormUnavailable(str(error), misconfigured=error.outcome.misconfigured)
