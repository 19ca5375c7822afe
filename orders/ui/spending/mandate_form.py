"""The form for a new mandate's terms."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone

from orders.core.mandate_usage import PURCHASES
from orders.currencies import MAX_AMOUNT, TABLE, decimal_text, format_amount
from orders.handlers.registry import configured_handlers, label_of
from orders.models import ApiKey, Beneficiary, Mandate
from orders.ui.forms.fields import AmountField
from orders.ui.forms.step_forms import StepForm
from orders.ui.spending.labels import LIMIT_NAMES
from orders.ui.viewer import Viewer

AMOUNT_LIMITS = [name for name in LIMIT_NAMES if name != PURCHASES]
# The API's bounds.
MAX_PURCHASES, MAX_SKUS, MAX_SKU_LENGTH = 1_000_000_000, 1000, 100
TIME_FORMAT = "%Y-%m-%dT%H:%M"


class LimitField(AmountField):
    """An optional positive amount."""

    def __init__(self, name: str) -> None:
        super().__init__(label=LIMIT_NAMES[name], required=False)

    def clean(self, value: Any) -> Any:
        amount = super().clean(value)
        if amount == 0:
            raise ValidationError("Enter more than zero, or leave it empty for no limit.")
        if amount and amount > MAX_AMOUNT:
            raise ValidationError(f"Enter at most {format_amount(MAX_AMOUNT, self.currency)}.")
        return amount


class TimeField(forms.DateTimeField):
    """An optional time, typed in the current time zone and returned in UTC."""

    def __init__(self, **options: Any) -> None:
        super().__init__(
            required=False,
            widget=forms.DateTimeInput({"type": "datetime-local"}, format=TIME_FORMAT),
            error_messages={"invalid": "Enter a date and a time."},
            **options,
        )

    def to_python(self, value: Any) -> datetime | None:
        try:
            moment: datetime | None = super().to_python(value)
            return moment and moment.astimezone(UTC)
        except OverflowError:
            raise ValidationError(self.error_messages["invalid"]) from None


class MandateForm(StepForm):
    """The fields of `Terms`. The step's row is the merchant, or the mandate to replace."""

    agent = forms.ChoiceField(help_text="The name of the agent's API key.")
    description = forms.CharField(label="Description (optional)", max_length=200, required=False)
    currency = forms.ChoiceField(choices=[(code, code.upper()) for code in sorted(TABLE)])
    max_per_purchase = LimitField("max_per_purchase")
    max_per_day = LimitField("max_per_day")
    max_per_week = LimitField("max_per_week")
    max_per_month = LimitField("max_per_month")
    max_total = LimitField("max_total")
    max_purchases = forms.IntegerField(
        label=LIMIT_NAMES[PURCHASES], required=False, min_value=1, max_value=MAX_PURCHASES
    )
    refunds_restore = forms.BooleanField(label="Refunded money can be spent again", required=False)
    not_before = TimeField(label="Starts", help_text="Empty starts it now.")
    expires_at = TimeField(label="Expires", help_text="Empty never expires.")
    skus = forms.CharField(
        label="SKUs",
        required=False,
        widget=forms.Textarea({"rows": 3, "spellcheck": "false"}),
        help_text="One on each line. Empty allows all. A mandate with SKUs cannot have cards.",
    )
    handlers = forms.MultipleChoiceField(
        label="Payment providers",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Select none to allow all.",
    )
    beneficiaries = forms.MultipleChoiceField(
        label="Payouts to",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Select none to allow no payouts.",
    )

    def __init__(self, *args: Any, **named: Any) -> None:
        super().__init__(*args, **named)
        fields: dict[str, Any] = self.fields
        merchant_id, row = self.step.merchant_id, self.step.row
        replaced = row if isinstance(row, Mandate) else None
        agents = [replaced.agent] if replaced else ApiKey.agent_names(merchant_id)
        prompt = [("", "Choose")] if len(agents) > 1 else []
        fields["agent"].choices = prompt + [(name, name) for name in agents]
        # Dropping a restriction of the replaced mandate from the choices would widen the new one.
        handlers = {*configured_handlers(merchant_id), *(replaced.handlers if replaced else ())}
        fields["handlers"].choices = [(name, label_of(name)) for name in sorted(handlers)]
        saved = Beneficiary.objects.filter(merchant=merchant_id).order_by("name", "id")
        fields["beneficiaries"].choices = [
            (each.id, f"{each.name} ({each.destination or label_of(each.handler)})")
            for each in saved.exclude(status=Beneficiary.Status.FAILED)
        ]
        currency = self.data.get("currency")
        for name in AMOUNT_LIMITS:
            fields[name].currency = currency if currency in TABLE else row.currency

    def limits(self) -> list[forms.BoundField]:
        return [self[name] for name in LIMIT_NAMES]

    def full_clean(self) -> None:
        """Read times in the viewer's time zone."""
        with timezone.override(self.step.viewer.clock.zone):
            super().full_clean()

    def clean_skus(self) -> list[str]:
        lines = (line.strip() for line in self.cleaned_data["skus"].splitlines())
        skus = list(dict.fromkeys(filter(None, lines)))
        if len(skus) > MAX_SKUS or any(len(sku) > MAX_SKU_LENGTH for sku in skus):
            raise ValidationError(
                f"Enter at most {MAX_SKUS:,} SKUs, of at most {MAX_SKU_LENGTH} characters each."
            )
        return skus

    def body(self) -> dict[str, Any]:
        return {
            name: value.isoformat() if isinstance(value, datetime) else value
            for name, value in super().body().items()
        }

    def typed(self) -> dict[str, Any]:
        """Include cleared checkboxes, so that the replaced mandate's values do not return."""
        return {field.name: field.data for field in self.visible_fields()} if self.data else {}


def form_values(mandate: Mandate, viewer: Viewer) -> dict[str, Any]:
    """Return a mandate's terms as the form shows them. A start that has passed is left out."""
    values = {name: getattr(mandate, name) for name in MandateForm.base_fields if name != "intent"}
    for name in AMOUNT_LIMITS:
        values[name] = values[name] and decimal_text(values[name], mandate.currency)
    if mandate.not_before and mandate.not_before <= timezone.now():
        values["not_before"] = None
    for name in ("not_before", "expires_at"):
        values[name] = (
            values[name] and f"{values[name].astimezone(viewer.clock.zone):{TIME_FORMAT}}"
        )
    return values | {"skus": "\n".join(mandate.skus)}
