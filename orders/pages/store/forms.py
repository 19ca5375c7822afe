"""Forms for catalogue entries. They parse the input, and the catalogue validates it."""

from __future__ import annotations

import re
from copy import copy
from datetime import datetime
from decimal import Decimal
from typing import Any, cast
from zoneinfo import ZoneInfo

from django import forms
from django.http import QueryDict
from django.template.defaultfilters import pluralize
from django.utils import timezone

from orders.base.typed_text import plain_digits
from orders.currencies import decimal_text, format_amount, get_currency
from orders.errors import Invalid
from orders.models import Merchant, Product
from orders.pages.store.country_fields import CountriesField, country_choices
from orders.stores.catalogue.code_uses import times_used
from orders.stores.catalogue.entries import Entry
from orders.stores.catalogue.fields import pickup_address_errors, split_tags
from orders.stores.catalogue.rate_defaults import own_country, rate_defaults
from orders.stores.catalogue.sales import SALE_FIELDS, SALE_TIMES, current_price, has_sale
from orders.stores.catalogue.tax_warnings import rated_classes
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.edit_forms import EditActionForm
from orders.ui.forms.fields import AmountField
from orders.ui.spending.mandate_form import TIME_FORMAT, TimeField

COUNT = re.compile(r"-?([0-9]{1,15}|[0-9]{1,3}([.,'\s][0-9]{3}){1,4})")
# A single separator before three digits can mark thousands or decimals, depending on the locale.
AMBIGUOUS = re.compile(r"\D*[0-9]{1,3}[.,][0-9]{3}\D*")
SHOWN_STOCK = "initial-stock"


class CountField(forms.CharField):
    """A whole number, with or without thousands separators; None if empty."""

    widget = forms.TextInput({"inputmode": "numeric", "autocomplete": "off"})

    def clean(self, value: Any) -> int | None:
        text = super().clean(value)
        if text and not COUNT.fullmatch(text):
            raise forms.ValidationError("Enter a whole number.")
        return int(re.sub(r"[^-0-9]", "", text)) if text else None


class PercentageField(forms.CharField):
    """A percentage such as `8,875 %`, returned as `8.875`; None if empty."""

    widget = forms.TextInput({"inputmode": "decimal", "autocomplete": "off"})

    def clean(self, value: Any) -> str | None:
        text: str = super().clean(value)
        return text.removesuffix("%").strip().replace(",", ".") if text else None


class StatesField(forms.CharField):
    """Codes or names, which can have spaces: `HI, New York`."""

    def clean(self, value: Any) -> list[str]:
        return [state.strip() for state in re.findall(r"[^\s,;][^,;]*", super().clean(value))]


class TagsField(forms.CharField):
    def clean(self, value: Any) -> list[str]:
        return split_tags(super().clean(value))


class OptionsField(forms.CharField):
    """One `Name: value` on each line."""

    widget = forms.Textarea({"rows": 2})

    def clean(self, value: Any) -> dict[str, str]:
        options: dict[str, str] = {}
        for line in filter(str.strip, super().clean(value).splitlines()):
            name, _, choice = line.partition(": " if ": " in line else ":")
            name = " ".join(name.split())
            if name.casefold() in map(str.casefold, options):
                raise forms.ValidationError(f"“{name}” is listed more than once.")
            options[name] = choice
        return options


class OnByDefaultField(forms.BooleanField):
    """A ticked checkbox. Its hidden initial value lets `raw_input` see that it was cleared."""

    def __init__(self, *, label: str, help_text: str) -> None:
        super().__init__(
            label=label, help_text=help_text, required=False, initial=True, show_hidden_initial=True
        )


class EntryForm(EditActionForm):
    # An edit of one of these relies on all of them, so the user must have seen their stored values.
    checked: tuple[str, ...] = ()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for field in self.fields.values():
            if isinstance(field, AmountField):
                field.in_currency(self.action.row.currency)
            if not field.required and not isinstance(field, forms.BooleanField):
                field.label = f"{field.label} (optional)"

    def is_prefilled(self, name: str) -> bool:
        return self.action.entry is not None and super().is_prefilled(name)

    def full_clean(self) -> None:
        """Read times in the merchant's time zone."""
        with timezone.override(self.action.viewer.clock.zone):
            super().full_clean()

    def clean(self) -> Any:
        if self.action.entry and not set(self.checked).isdisjoint(self.changed_data):
            shown = {name: self.data.get(self.add_initial_prefix(name)) for name in self.checked}
            self.cleaned_data["shown"] = {
                name: shown[name] for name in shown if shown[name] is not None
            }
        return super().clean()

    def with_errors(self, error: Invalid) -> ActionForm:
        """Show the values that have changed since the form was opened. The next save sees them."""
        data = copy(cast("QueryDict", self.data))
        for name, text in error.extra_fields.get("stored", {}).items():
            data[self.add_initial_prefix(name)] = text
            if name not in self.changed_data:
                data[name] = text
        self.data = data
        return super().with_errors(error)

    def body(self) -> dict[str, Any]:
        entry = self.action.entry
        values = {name: str(value) for name, value in super().body().items()}
        values.pop("shown", None)  # a second click finds another stored sale
        return values | {"entry": str(entry.pk) if entry else ""}

    def raw_input(self) -> dict[str, Any]:
        """A browser does not send a cleared checkbox."""
        shown = [name for name in self.fields if self.add_initial_prefix(name) in self.data]
        return dict.fromkeys([] if self.action.entry else shown, False) | super().raw_input()

    def ambiguous_amounts(self) -> list[str]:
        """Return the parsed values of ambiguous amounts, such as `1.000` in USD."""
        currency = self.action.row.currency
        if get_currency(currency).decimals == 0 or not self.is_valid():
            return []
        return [
            format_amount(amount, currency)
            for name, amount in self.cleaned_data.items()
            if isinstance(self.fields.get(name), AmountField)
            and AMBIGUOUS.fullmatch(typed := plain_digits(self.data.get(name, "")).strip())
            and typed != decimal_text(amount, currency)
        ]

    @classmethod
    def defaults(cls, merchant: Merchant) -> dict[str, Any]:
        """Return the initial values of a new entry."""
        return {}

    @classmethod
    def values_of(cls, entry: Entry) -> dict[str, Any]:
        """Return an entry's values, formatted for the form."""
        merchant, values = entry.merchant, {}
        for name, field in cls.base_fields.items():
            value = getattr(entry, name, None)
            if value is None:
                continue
            if isinstance(field, AmountField):
                value = decimal_text(value, merchant.currency)
            elif isinstance(value, Decimal):
                value = f"{value.normalize():f}"
            elif isinstance(value, list):
                value = ", ".join(value)
            elif isinstance(value, dict):
                value = "\n".join(f"{option}: {choice}" for option, choice in value.items())
            elif isinstance(value, datetime):
                value = f"{value.astimezone(ZoneInfo(merchant.time_zone)):{TIME_FORMAT}}"
            values[name] = value
        return values


class ProductForm(EntryForm):
    sku = forms.CharField(label="SKU", help_text="Agents order by it. It cannot be changed later.")
    name = forms.CharField()
    unit_amount = AmountField(label="Price")
    sale_amount = AmountField(
        label="Sale price", required=False, help_text="Clear it to end the sale."
    )
    sale_starts_at = TimeField(label="Sale starts")
    sale_ends_at = TimeField(label="Sale ends")
    stock = CountField(
        label="Stock",
        required=False,
        help_text="Unsold items, including held ones. Leave it empty for unlimited stock.",
    )
    description = forms.CharField(
        label="Description", required=False, widget=forms.Textarea({"rows": 3})
    )
    image_url = forms.CharField(label="Image URL", required=False)
    is_active = forms.BooleanField(label="For sale", required=False, initial=True)
    is_hidden = forms.BooleanField(
        label="Hidden",
        required=False,
        help_text="Agents find it only by its SKU, and feeds omit it.",
    )
    requires_shipping = OnByDefaultField(
        label="Needs shipping", help_text="Clear it for a download or a service."
    )
    taxable = OnByDefaultField(label="Charge tax", help_text="Clear it for a tax-exempt product.")
    tax_class = forms.ChoiceField(
        label="Tax class",
        required=False,
        help_text="To add a class, such as reduced, create a tax rate with it.",
    )
    group = forms.CharField(
        label="Variant group",
        required=False,
        help_text="Give all sizes and colours of a product the same group, such as black-tee.",
    )
    options = OptionsField(
        label="Options", required=False, help_text="One on each line, such as Size: M."
    )
    category = forms.CharField(
        label="Category", required=False, help_text="Such as Clothing > T-shirts."
    )
    tags = TagsField(
        label="Tags", required=False, help_text="Words that buyers search for, separated by commas."
    )
    url = forms.CharField(
        label="Page URL", required=False, help_text="The product's page on your website."
    )
    brand = forms.CharField(label="Brand", required=False)
    gtin = forms.CharField(
        label="GTIN", required=False, help_text="The barcode's number: an EAN, UPC or ISBN."
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for name in SALE_TIMES:
            self.fields[name].help_text = f"In {self.action.row.time_zone}."
        self._offer_tax_classes()
        if product := self.action.entry:
            del self.fields["sku"]
            has_ended = product.sale_amount is not None and not has_sale(product, timezone.now())
            self.checked = ("unit_amount",) if has_ended else ("unit_amount", *SALE_FIELDS)
            if (price := current_price(product, timezone.now())) != product.unit_amount:
                self.fields["unit_amount"].help_text = (
                    f"Buyers now pay {format_amount(price, self.action.row.currency)}. A new price"
                    " ends the sale, unless you change the sale too."
                )

    def _offer_tax_classes(self) -> None:
        """Include the class that the form opened with, so that saving never drops it."""
        field, rated = self.fields["tax_class"], rated_classes(self.action.row)
        assert isinstance(field, forms.ChoiceField)
        shown = self.data.get(self.add_initial_prefix("tax_class"), self.initial.get("tax_class"))
        labels = {name: name for name in rated} | {"": "Standard"}
        if shown and shown not in rated:
            labels[shown] = f"{shown} (no rate)"
        field.choices = sorted(labels.items())

    def full_clean(self) -> None:
        """Save a changed sale as it was shown, because the stored one may have ended since."""
        super().full_clean()
        if self.is_bound and self.cleaned_data.keys() & self._sale.keys():
            self.cleaned_data |= self._sale
            ends = self._sale.get("sale_ends_at")
            if self._sale.get("sale_amount") is not None and ends and ends <= timezone.now():
                self.add_error("sale_ends_at", "Must be in the future.")

    def clean(self) -> Any:
        self._sale = {
            name: self.cleaned_data[name] for name in SALE_FIELDS if name in self.cleaned_data
        }
        if "stock" in self.changed_data and SHOWN_STOCK in self.data:
            self.cleaned_data["expected_stock"] = self.fields["stock"].clean(self.data[SHOWN_STOCK])
        return super().clean()

    def ambiguous_amounts(self) -> list[str]:
        """A sale price of 0 could also be meant as no sale."""
        is_free = self.is_valid() and self.cleaned_data.get("sale_amount") == 0
        return super().ambiguous_amounts() + (["a sale price of 0 (free)"] if is_free else [])

    @classmethod
    def values_of(cls, entry: Entry) -> dict[str, Any]:
        assert isinstance(entry, Product)
        hidden = () if has_sale(entry, timezone.now()) else SALE_FIELDS
        values = super().values_of(entry)
        return {name: value for name, value in values.items() if name not in hidden}


class ShippingOptionForm(EntryForm):
    ADDRESS_FIELDS = ("line1", "city", "state", "postal_code", "country")
    checked = ("countries",)

    name = forms.CharField(help_text="Buyers see it, such as Standard.")
    amount = AmountField(label="Price")
    description = forms.CharField(
        label="Description", required=False, help_text="Such as 3 to 5 working days."
    )
    countries = CountriesField(
        label="Countries",
        required=False,
        help_text="Tick them, or type names or codes. Without any, the option ships everywhere.",
    )
    states = StatesField(
        label="States",
        required=False,
        help_text="Such as AK, HI. In these states, it replaces the options for the country.",
    )
    free_from = AmountField(
        label="Free from",
        required=False,
        help_text="Shipping is free from this subtotal, after discounts.",
    )
    pickup = forms.BooleanField(
        label="Pickup",
        required=False,
        help_text="Buyers collect the items, if they ask to. Enter the address below.",
    )
    line1 = forms.CharField(
        label="Pickup street",
        required=False,
        max_length=200,
        help_text="This address decides the tax, and buyers from every country can collect there.",
    )
    city = forms.CharField(label="Pickup city", required=False, max_length=100)
    state = forms.CharField(label="Pickup state", required=False, max_length=100)
    postal_code = forms.CharField(label="Pickup postal code", required=False, max_length=20)
    country = forms.CharField(
        label="Pickup country", required=False, help_text="A name, or a code such as US."
    )

    def full_clean(self) -> None:
        """Save a changed address as a whole, with the fields that only the API can set."""
        super().full_clean()
        if not self.is_bound:
            return
        typed = {name: self.cleaned_data.pop(name, None) for name in self.ADDRESS_FIELDS}
        changes = {name: text for name, text in typed.items() if text is not None}
        stored = getattr(self.action.entry, "address", None) or {}
        address = stored | changes
        if any(map(address.get, self.ADDRESS_FIELDS)):
            self.cleaned_data |= {"address": address} if changes else {}
            for name, message in pickup_address_errors(address).items():
                self.add_error(name, message)
        elif stored:
            self.cleaned_data["address"] = None

    @classmethod
    def values_of(cls, entry: Entry) -> dict[str, Any]:
        return (getattr(entry, "address", None) or {}) | super().values_of(entry)


class TaxRateForm(EntryForm):
    country = forms.CharField(widget=forms.Select)
    state = forms.CharField(
        label="State", required=False, help_text="Such as NY. Its rate replaces the country's."
    )
    tax_class = forms.CharField(
        label="Tax class",
        required=False,
        help_text="Such as reduced, for the products with that class. Empty is the standard rate.",
    )
    percentage = PercentageField(label="Rate in percent")
    included_in_prices = forms.BooleanField(
        label="Prices include this tax", required=False, show_hidden_initial=True
    )
    applies_to_shipping = forms.BooleanField(
        label="Tax shipping too",
        required=False,
        show_hidden_initial=True,
        help_text="Shipping is shared between rates by the value of the goods.",
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields["country"].widget.choices = country_choices()

    @classmethod
    def defaults(cls, merchant: Merchant) -> dict[str, Any]:
        """Suggest the shop's own country or else a delivery country, if it has no rate."""
        served = [code for option in merchant.shipping_options.all() for code in option.countries]
        rated = {rate.country for rate in merchant.tax_rates.all()}
        suggested = filter(None, [own_country(merchant), *served])
        country = next((code for code in suggested if code not in rated), "")
        return {"country": country, **rate_defaults(merchant, country)}


class DiscountCodeForm(EntryForm):
    code = forms.CharField(help_text="Buyers can type it in upper or lower case.")
    percent_off = PercentageField(
        label="Percent off", required=False, help_text="Enter either this or an amount."
    )
    amount_off = AmountField(label="Amount off", required=False)
    minimum_subtotal = AmountField(label="Minimum subtotal", required=False)
    expires_at = TimeField(label="Expires")
    max_uses = CountField(
        label="Maximum uses",
        required=False,
        help_text="By all buyers together. Leave it empty for no limit.",
    )
    combinable = forms.BooleanField(
        label="Combines with other codes",
        required=False,
        help_text="Buyers can use all such codes together: two codes of 50% take 75% off.",
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields["expires_at"].help_text = f"In {self.action.row.time_zone}."
        if code := self.action.entry:
            count = times_used([code])[code.id]
            self.fields["max_uses"].help_text += f" Used {count:,} time{pluralize(count)} so far."
