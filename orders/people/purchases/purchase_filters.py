"""What the list of purchases is narrowed to, as a form and as an address.

To add a filter: a field, and what it means in `purchase_filters`.
"""

from __future__ import annotations

from datetime import date, timedelta
from functools import cache
from typing import Any, NamedTuple
from urllib.parse import urlencode

from django import forms
from django.db.models import Q

from orders.base.id_formats import LONGEST
from orders.core.purchase_signs import PurchaseFacts, Sign
from orders.core.purchase_states import state_of
from orders.currencies import AmountUnreadable, read_amount
from orders.models import Merchant, Order
from orders.people.viewer import Viewer
from orders.purchases.purchase_lists import PurchaseFilters
from orders.purchases.work_queues import QUEUES
from orders.reports.totals import start_of_day
from orders.search.order_lists import (
    BEING_REFUNDED,
    DISPUTED,
    shown_with_payment,
    shown_with_status,
)

FIRST_DAY, LAST_DAY = date(1, 1, 3), date(9998, 12, 31)  # there are days before and after them
# Baskets that nobody has tried to pay for are not in the list.
NOT_LISTED = {Sign.CANCELED, Sign.EXPIRED, Sign.UNPAID}
QUEUES_BY_NAME = {queue.name: queue for queue in QUEUES}


def word_of(sign: Sign) -> str:
    """Return what a state is called."""
    facts = PurchaseFacts(
        signs=frozenset([sign]), currency="usd", amount_total=0, unknown_verb="charge"
    )
    return state_of(facts).word


@cache
def _states() -> list[tuple[str, str]]:
    return [("", "Any")] + [(sign.value, word_of(sign)) for sign in Sign if sign not in NOT_LISTED]


class Chip(NamedTuple):
    """A filter that is set, in words, and the address without it."""

    words: str
    query: str


class PurchaseFilterForm(forms.Form):
    """The filters of a list of purchases. Days are those of who looks.

    `status` and `payment` are in addresses of before; no field is shown for them.
    """

    queue = forms.ChoiceField(
        required=False,
        choices=[("", "All"), *((queue.name, queue.words) for queue in QUEUES)],
        widget=forms.HiddenInput,
    )
    q = forms.CharField(label="Text", required=False, max_length=LONGEST)
    merchant = forms.CharField(label="Merchant", required=False, max_length=63)
    state = forms.ChoiceField(label="State", required=False, choices=_states)
    since = forms.DateField(
        label="From day", required=False, widget=forms.DateInput({"type": "date"})
    )
    until = forms.DateField(
        label="To day", required=False, widget=forms.DateInput({"type": "date"})
    )
    least = forms.CharField(label="At least", required=False, max_length=20)
    most = forms.CharField(label="At most", required=False, max_length=20)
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
        super().__init__(given, auto_id="filter-%s")
        self.viewer = viewer
        self.shop = viewer.merchant
        if viewer.merchant is not None:
            del self.fields["merchant"]
        for name in ("least", "most"):
            self.fields[name].widget.attrs["inputmode"] = "decimal"

    def clean_merchant(self) -> str:
        """Find the merchant."""
        merchant_id: str = self.cleaned_data["merchant"].strip()
        if merchant_id:
            self.shop = Merchant.objects.filter(id=merchant_id).first()
            if self.shop is None:
                raise forms.ValidationError("There is no merchant of this id.")
        return merchant_id

    def clean_since(self) -> date | None:
        """Leave room for the calendar's ends."""
        return self._day("since")

    def clean_until(self) -> date | None:
        """Leave room for the calendar's ends."""
        return self._day("until")

    def clean_least(self) -> int | None:
        """Return minor units."""
        return self._amount("least")

    def clean_most(self) -> int | None:
        """Return minor units."""
        return self._amount("most")

    def clean(self) -> dict[str, Any]:
        """Refuse ranges in which nothing can lie."""
        for first, last, words in (
            ("since", "until", "This day is before the first one."),
            ("least", "most", "This is less than the least amount."),
        ):
            low, high = self.cleaned_data.get(first), self.cleaned_data.get(last)
            if low is not None and high is not None and low > high:
                self.add_error(last, words)
        return self.cleaned_data

    @property
    def given(self) -> dict[str, str]:
        """The filters that are set, as they stand in an address."""
        return {name: self.data[name] for name in self.fields if self.data.get(name)}

    @property
    def query(self) -> str:
        """The filters that are set, as a query string."""
        return self.query_with()

    def query_with(self, **changes: str) -> str:
        """Return the query string with some filters changed; empty ones are left out."""
        return urlencode({name: text for name, text in {**self.given, **changes}.items() if text})

    @property
    def chips(self) -> list[Chip]:
        """What the list is narrowed to beside its queue, each with the query without it."""
        words = {
            "q": "“{}”",
            "merchant": "{}",
            "state": "{}",
            "since": "from {}",
            "until": "until {}",
            "least": "at least {}",
            "most": "at most {}",
            "status": "status {}",
            "payment": "payment {}",
        }
        states = dict(_states())
        return [
            Chip(words[name].format(states.get(text, text)), self.query_with(**{name: ""}))
            for name, text in self.given.items()
            if name in words
        ]

    def purchase_filters(self) -> PurchaseFilters:
        """Return what was filled in. The form is valid."""
        values, zone = self.cleaned_data, self.viewer.clock.zone
        since, until = values["since"], values["until"]
        has_amount = values["least"] is not None or values["most"] is not None
        return PurchaseFilters(
            merchants=[self.shop.id] if self.shop else None,
            is_staff=self.viewer.is_staff,
            queue=QUEUES_BY_NAME.get(values["queue"]),
            state=Sign(values["state"]) if values["state"] else None,
            # From the first moment of a day to the first of the next: days may have 23 or 25 hours.
            since=start_of_day(since, zone) if since else None,
            before=start_of_day(until + timedelta(days=1), zone) if until else None,
            amount_min=values["least"],
            amount_max=values["most"],
            currency=self.shop.currency if has_amount and self.shop else "",
            text=values["q"].strip(),
            time_zone=str(zone),
            orders=self._of_before(),
        )

    def _of_before(self) -> Q:
        """Return what `status` and `payment` demand, which only orders have."""
        status, payment = self.cleaned_data["status"], self.cleaned_data["payment"]
        return shown_with_status(status) & shown_with_payment(payment)

    def _day(self, name: str) -> date | None:
        day: date | None = self.cleaned_data[name]
        if day is not None and not FIRST_DAY <= day <= LAST_DAY:
            raise forms.ValidationError("No purchase is of that year.")
        return day

    def _amount(self, name: str) -> int | None:
        text = self.cleaned_data[name].strip()
        if not text:
            return None
        if self.shop is None:
            raise forms.ValidationError("Name a merchant, whose currency it is.")
        try:
            return read_amount(text, self.shop.currency)
        except AmountUnreadable as error:
            raise forms.ValidationError(str(error)) from error
