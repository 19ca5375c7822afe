"""The forms for a mandate's limits and for a new mandate's terms."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import partialmethod
from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone

from orders.base.mandate_terms import (
    CHANGEABLE,
    FIXED,
    LIMITS,
    MAX_COUNT,
    MAX_NAME_LENGTH,
    MAX_NAMES,
    TERMS,
    terms_in,
    terms_of_kind,
)
from orders.currencies import MAX_AMOUNT, TABLE, decimal_text, format_amount
from orders.handlers.registry import configured_handlers, label_of
from orders.mandates.change_limits import current_limits
from orders.merchants.mandate_requirement import agent_names
from orders.models import Beneficiary, Mandate
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.fields import AmountField
from orders.ui.forms.time_zones import time_zone_choices
from orders.ui.viewer import Viewer

AMOUNTS = terms_of_kind("amount")
AMOUNT_LIMITS = [name for name in AMOUNTS if name in LIMITS]
NAME_LISTS = terms_of_kind("names")
TIME_FORMAT = "%Y-%m-%dT%H:%M"


class LimitField(AmountField):
    """An optional amount."""

    def __init__(self, name: str) -> None:
        super().__init__(label=TERMS[name].label, required=False, help_text=TERMS[name].help_text)
        self.allows_zero = name not in LIMITS

    def clean(self, value: Any) -> Any:
        amount = super().clean(value)
        if amount == 0 and not self.allows_zero:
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


class LimitsSnapshotField(forms.RegexField):
    """The limits that the form was opened with, in the order of `CHANGEABLE`."""

    def __init__(self, *, required: bool) -> None:
        pattern = ",".join(["[0-9]{0,15}"] * len(CHANGEABLE))
        super().__init__(f"^{pattern}$", required=required, widget=forms.HiddenInput)

    def clean(self, value: Any) -> Any:
        if not (text := super().clean(value)):
            return None
        limits = (int(part) if part.strip() else None for part in text.split(","))
        return dict(zip(CHANGEABLE, limits, strict=True))


def _field(name: str) -> forms.Field:
    term = TERMS[name]
    text: dict[str, Any] = {"label": term.label, "help_text": term.help_text}
    match term.kind:
        case "amount":
            return LimitField(name)
        case "count":
            return forms.IntegerField(required=False, min_value=1, max_value=MAX_COUNT, **text)
        case "flag":
            return forms.BooleanField(required=False, **text)
        case "time":
            return TimeField(**text)
        case "time_zone":
            return forms.ChoiceField(required=False, **text)
        case "names":
            textarea = forms.Textarea({"rows": 3, "spellcheck": "false"})
            return forms.CharField(required=False, widget=textarea, **text)
        case "choices":
            checkboxes = forms.CheckboxSelectMultiple
            return forms.MultipleChoiceField(required=False, widget=checkboxes, **text)


def _clean_names(self: forms.Form, name: str) -> list[str]:
    lines = (line.strip() for line in self.cleaned_data[name].splitlines())
    items = list(dict.fromkeys(filter(None, lines)))
    if len(items) > MAX_NAMES or any(len(item) > MAX_NAME_LENGTH for item in items):
        label = TERMS[name].label
        raise ValidationError(
            f"Enter at most {MAX_NAMES:,} {label}, of at most {MAX_NAME_LENGTH} characters each."
        )
    return items


class LimitsForm(ActionForm):
    """The limits that can change in place."""

    seen = LimitsSnapshotField(required=True)
    vars().update({name: _field(name) for name in CHANGEABLE})

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        fields: dict[str, Any] = self.fields
        chosen = self.data.get("currency", "") if "currency" in fields else ""
        self.currency_code: str = chosen if chosen in TABLE else self.action.row.currency
        for name in fields.keys() & AMOUNTS:
            fields[name].currency = self.currency_code

    def limits(self) -> list[forms.BoundField]:
        return [self[name] for name in LIMITS]

    def sections(self) -> dict[str, list[forms.BoundField]]:
        sections = {term.section for name, term in TERMS.items() if name in self.fields}
        return {section: [self[name] for name in terms_in(section)] for section in sections}

    def raw_input(self) -> dict[str, Any]:
        """Include cleared checkboxes. Leave out unedited limits, which may have changed since."""
        if not self.data:
            return {}
        snapshot = (self.cleaned_data["seen"] or {}) if self.is_valid() else {}
        unedited = {name for name, limit in snapshot.items() if limit == self.cleaned_data[name]}
        return {
            field.name: field.data for field in self.visible_fields() if field.name not in unedited
        }


class MandateForm(LimitsForm):
    """The fields of `Terms`. The action's row is the merchant, or the mandate to replace."""

    agent = forms.ChoiceField(help_text="The name of the agent's API key or platform.")
    description = forms.CharField(label="Description (optional)", max_length=200, required=False)
    currency = forms.ChoiceField(choices=[(code, code.upper()) for code in sorted(TABLE)])
    seen = LimitsSnapshotField(required=False)
    vars().update({name: _field(name) for name in FIXED})
    vars().update({f"clean_{name}": partialmethod(_clean_names, name) for name in NAME_LISTS})

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        fields: dict[str, Any] = self.fields
        fields["enforce"].initial = True
        merchant_id, row = self.action.merchant_id, self.action.row
        replaced = row if isinstance(row, Mandate) else None
        agents = [replaced.agent] if replaced else agent_names(merchant_id)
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
        # The default can be an alias that the choices leave out.
        zones = dict(time_zone_choices()) | {row.time_zone: row.time_zone}
        fields["time_zone"].choices = list(zones.items())

    def full_clean(self) -> None:
        """Read times in the viewer's time zone."""
        with timezone.override(self.action.viewer.clock.zone):
            super().full_clean()

    def clean_time_zone(self) -> str:
        return str(self.cleaned_data["time_zone"] or self.action.row.time_zone)

    def body(self) -> dict[str, Any]:
        """Match the fingerprint that 0.6.0 gives the form, which omits some unsent fields."""
        return {
            name: value.isoformat() if isinstance(value, datetime) else value
            for name, value in super().body().items()
            if name in self.data or name not in ("seen", "approval_above", "time_zone", "enforce")
        }


def limit_values(mandate: Mandate) -> dict[str, Any]:
    """Return a mandate's limits as the forms show them."""
    limits = current_limits(mandate)
    amounts = {
        name: decimal_text(limit, mandate.currency)
        for name in AMOUNTS
        if (limit := getattr(mandate, name)) is not None
    }
    snapshot = ",".join("" if limit is None else str(limit) for limit in limits.values())
    return {**limits, **amounts, "seen": snapshot}


def form_values(mandate: Mandate, viewer: Viewer) -> dict[str, Any]:
    """Return a mandate's terms as the form shows them. A start that has passed is left out."""
    names = set(MandateForm.base_fields) - {"intent", "seen", "enforce"}
    values = {name: getattr(mandate, name) for name in names} | limit_values(mandate)
    if mandate.has_started(timezone.now()):
        values["not_before"] = None
    for name in terms_of_kind("time"):
        values[name] = (
            values[name] and f"{values[name].astimezone(viewer.clock.zone):{TIME_FORMAT}}"
        )
    return values | {name: "\n".join(values[name]) for name in NAME_LISTS}
