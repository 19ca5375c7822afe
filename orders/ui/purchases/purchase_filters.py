"""The purchase list's filter form and its query string.

To add a filter, add a field and map it in `purchase_filters`.
"""

from __future__ import annotations

import datetime as dt
from typing import Any, NamedTuple
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from django import forms
from django.db.models import Q

from orders.base.id_formats import MAX_TERM_LENGTH, without_link_secret
from orders.core.purchase_status.flags import PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import state_of
from orders.currencies import InvalidAmount, is_currency, read_amount
from orders.models import Merchant, Order
from orders.purchases.purchase_dates import DATE_FILTERS
from orders.purchases.purchase_lists import PurchaseFilters
from orders.purchases.purchase_statuses import (
    FULFILMENT_STATUSES,
    PAYMENT_STATUSES,
    STATE_GROUPS,
    StatusFilter,
)
from orders.purchases.work_queues import QUEUES, QUEUES_BY_NAME
from orders.reports.totals import start_of_day
from orders.search.order_lists import (
    BEING_REFUNDED,
    DISPUTED,
    shown_with_payment,
    shown_with_status,
)
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.plain_select import PlainSelect
from orders.ui.viewer import Viewer

FIRST_DAY, LAST_DAY = (
    dt.date(1, 1, 3),
    dt.date(9998, 12, 31),
)  # avoids date overflow
# Checkouts without a payment attempt are not listed.
NOT_LISTED = {StatusFlag.CANCELED, StatusFlag.EXPIRED, StatusFlag.UNPAID}
DATES_BY_NAME = {each.name: each for each in DATE_FILTERS}
# Values of `state` in saved views, and the filters that have replaced them.
MOVED_STATES = {
    StatusFlag.SHIPPED.value: "fulfilment",
    StatusFlag.PARTIALLY_REFUNDED.value: "payment_status",
}
CHIPS = {
    "q": "“{}”",
    "merchant": "Merchant: {}",
    "payment_status": "Payment: {}",
    "fulfilment": "Fulfilment: {}",
    "state": "Status: {}",
    "mode": "Mode: {}",
    "date": "By: {}",
    "since": "From {}",
    "until": "To {}",
    "zone": "Time zone: {}",
    "currency": "Currency: {}",
    "least": "Minimum: {}",
    "most": "Maximum: {}",
    "status": "Order status: {}",
    "payment": "Payment: {}",
}


def flag_label(flag: StatusFlag) -> str:
    """Return a state's label."""
    if flag == StatusFlag.NOT_CHARGED:  # "Not paid" is also the label of another state
        return "Not paid, resolved manually"
    facts = PurchaseFacts(
        flags=frozenset([flag]), currency="usd", amount_total=1, unknown_operation_type="charge"
    )
    return state_of(facts).label


def _state_field(chosen: str) -> forms.ChoiceField:
    """Offer the groups, and the single state that a bookmark or a saved view has chosen."""
    flags = [flag for flag in StatusFlag if flag == chosen and flag not in NOT_LISTED]
    choices = [(name, label) for name, (label, _) in STATE_GROUPS.items()]
    choices += [(flag.value, flag_label(flag)) for flag in flags]
    return forms.ChoiceField(label="Status", required=False, choices=choices, widget=PlainSelect)


def _status_field(label: str, statuses: dict[str, StatusFilter]) -> forms.ChoiceField:
    choices = [(name, status.label) for name, status in statuses.items()]
    return forms.ChoiceField(label=label, required=False, choices=choices, widget=PlainSelect)


def _upgraded(query: Any) -> dict[str, str]:
    """Return the parameters with a moved `state` under its new name, and no link's secret."""
    parameters = {name: without_link_secret(text) for name, text in query.items()}
    if name := MOVED_STATES.get(parameters.get("state", "")):
        state = parameters.pop("state")
        parameters[name] = parameters.get(name) or state
    return parameters


class Chip(NamedTuple):
    """An active filter's label, and the query string that removes it."""

    label: str
    query: str


class PurchaseFilterForm(forms.Form):
    """The filters of a list of purchases. Days are in the viewer's time zone.

    `status` and `payment` filter the short orders file and have no visible field. Links for staff
    can set `zone=merchant` to use the chosen merchant's days.
    """

    queue = forms.ChoiceField(
        required=False,
        choices=[("", "All"), *((queue.name, queue.label) for queue in QUEUES)],
        widget=forms.HiddenInput,
    )
    q = forms.CharField(label="Search", required=False, max_length=MAX_TERM_LENGTH)
    merchant = MerchantField(required=False)
    payment_status = _status_field("Payment status", PAYMENT_STATUSES)
    fulfilment = _status_field("Fulfilment status", FULFILMENT_STATUSES)
    state = _state_field("")
    mode = forms.ChoiceField(
        label="Mode",
        required=False,
        choices=[("", "Default"), ("live", "Live"), ("test", "Test"), ("all", "Live and test")],
        widget=PlainSelect,
    )
    since = forms.DateField(label="From", required=False, widget=forms.DateInput({"type": "date"}))
    until = forms.DateField(label="To", required=False, widget=forms.DateInput({"type": "date"}))
    date = forms.ChoiceField(
        label="Date type",
        required=False,
        choices=[("", "Order date"), *((each.name, each.label) for each in DATE_FILTERS)],
        widget=PlainSelect,
    )
    zone = forms.ChoiceField(
        required=False, choices=[("merchant", "merchant")], widget=forms.HiddenInput
    )
    currency = forms.CharField(label="Currency", required=False, max_length=3)
    least = forms.CharField(label="Minimum amount", required=False, max_length=20)
    most = forms.CharField(label="Maximum amount", required=False, max_length=20)
    status = forms.ChoiceField(
        required=False,
        choices=[(each, each) for each in ("", *Order.Status.values, DISPUTED, BEING_REFUNDED)],
        widget=forms.HiddenInput,
    )
    payment = forms.ChoiceField(
        required=False,
        choices=[(each, each) for each in ("", *Order.Payment.values, DISPUTED)],
        widget=forms.HiddenInput,
    )

    def __init__(self, given: Any, *, viewer: Viewer) -> None:
        super().__init__(_upgraded(given), auto_id="filter-%s")
        self.viewer = viewer
        self.shop = viewer.merchant
        self.fields["state"] = _state_field(self.data.get("state", ""))
        if viewer.merchant is not None:
            del self.fields["merchant"]
        for name in ("least", "most"):
            self.fields[name].widget.attrs["inputmode"] = "decimal"

    def clean_merchant(self) -> Merchant | None:
        """Remember the merchant, whose currency the amounts are in."""
        self.shop = self.cleaned_data["merchant"]
        return self.shop

    def clean_currency(self) -> str:
        """Return the code in lower case."""
        code: str = self.cleaned_data["currency"].lower()
        if code and not is_currency(code):
            raise forms.ValidationError("Enter a currency code, such as USD.")
        return code

    def clean_since(self) -> dt.date | None:
        """Reject dates that could overflow."""
        return self._day("since")

    def clean_until(self) -> dt.date | None:
        """Reject dates that could overflow."""
        return self._day("until")

    def clean_least(self) -> int | None:
        """Return minor units."""
        return self._amount("least")

    def clean_most(self) -> int | None:
        """Return minor units."""
        return self._amount("most")

    def clean(self) -> dict[str, Any]:
        """Reject reversed ranges."""
        for first, last, message in (
            ("since", "until", "The end date is before the start date."),
            ("least", "most", "The maximum is less than the minimum."),
        ):
            low, high = self.cleaned_data.get(first), self.cleaned_data.get(last)
            if low is not None and high is not None and low > high:
                self.add_error(last, message)
        return self.cleaned_data

    @property
    def merchant_choices(self) -> list[tuple[str, str]]:
        """The ids and names that the merchant field suggests."""
        return suggested_merchants(self.viewer)

    @property
    def query_params(self) -> dict[str, str]:
        """The active filters as URL parameters."""
        return {name: self.data[name] for name in self.fields if self.data.get(name)}

    @property
    def query(self) -> str:
        """The filters that are set, as a query string."""
        return self.query_with()

    def query_with(self, **changes: str) -> str:
        """Return the query string with some filters changed; empty ones are left out."""
        return urlencode(
            {name: text for name, text in {**self.query_params, **changes}.items() if text}
        )

    @property
    def chips(self) -> list[Chip]:
        """The filters that are set besides the queue, each with the query that removes it."""
        return [
            Chip(CHIPS[name].format(self._label(name, text)), self.query_with(**{name: ""}))
            for name, text in self.query_params.items()
            if name in CHIPS
        ]

    def purchase_filters(self) -> PurchaseFilters:
        """Return the filters of a valid form."""
        values, zone = self.cleaned_data, self.time_zone
        since, until = values["since"], values["until"]
        has_amount = values["least"] is not None or values["most"] is not None
        is_search = values["q"] and not values["queue"]
        _, states = STATE_GROUPS.get(values["state"], ("", values["state"]))
        return PurchaseFilters(
            merchants=[self.shop.id] if self.shop else None,
            is_staff=self.viewer.is_staff,
            queue=QUEUES_BY_NAME.get(values["queue"]),
            states=tuple(map(StatusFlag, states.split())),
            # From the first moment of a day to the first of the next: days may have 23 or 25 hours.
            since=start_of_day(since, zone) if since else None,
            before=start_of_day(until + dt.timedelta(days=1), zone) if until else None,
            date=DATES_BY_NAME.get(values["date"]),
            amount_min=values["least"],
            amount_max=values["most"],
            currency=self._amount_currency() if has_amount else values["currency"],
            text=values["q"].strip(),
            time_zone=str(zone),
            mode=values["mode"] or ("all" if is_search else ""),
            orders=self._legacy_condition() & self.status_condition(),
            without_order=PAYMENT_STATUSES[values["payment_status"]].without_order,
        )

    def status_condition(self) -> Q:
        """Return the order condition for the payment and fulfilment filters."""
        payment = PAYMENT_STATUSES[self.cleaned_data["payment_status"]]
        return payment.orders & FULFILMENT_STATUSES[self.cleaned_data["fulfilment"]].orders

    @property
    def time_zone(self) -> ZoneInfo:
        """The time zone in which the filter's days begin."""
        if self.shop and self.data.get("zone") == "merchant":
            return ZoneInfo(self.shop.time_zone)
        return self.viewer.clock.zone

    def _label(self, name: str, text: str) -> str:
        if name == "zone":
            return str(self.time_zone)
        if name == "currency":
            return text.upper()
        return str(dict(getattr(self.fields[name], "choices", ())).get(text, text))

    def _amount_currency(self) -> str:
        return self.cleaned_data.get("currency") or (self.shop.currency if self.shop else "")

    def _legacy_condition(self) -> Q:
        """Return the condition for `status` and `payment`, which apply only to orders."""
        status, payment = self.cleaned_data["status"], self.cleaned_data["payment"]
        return shown_with_status(status) & shown_with_payment(payment)

    def _day(self, name: str) -> dt.date | None:
        day: dt.date | None = self.cleaned_data[name]
        if day is not None and not FIRST_DAY <= day <= LAST_DAY:
            raise forms.ValidationError("This date is out of range.")
        return day

    def _amount(self, name: str) -> int | None:
        text = self.cleaned_data[name].strip()
        if not text:
            return None
        currency = self._amount_currency()
        if not currency:
            raise forms.ValidationError("Choose a merchant or a currency to filter by amount.")
        try:
            return read_amount(text, currency)
        except InvalidAmount as error:
            raise forms.ValidationError(str(error)) from error
