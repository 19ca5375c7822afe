"""Action forms that set a merchant's support refund limit and remove a team member."""

from __future__ import annotations

from typing import Any

from django import forms
from django.core.exceptions import ValidationError
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from orders.admin.actions import RowAction
from orders.admin.hosts import SetHosts
from orders.currencies import decimal_text, format_amount, is_currency
from orders.merchants.end_access import end_access
from orders.merchants.set_merchant import set_merchant
from orders.models import Member, Merchant
from orders.refunds.set_refund_limit import set_refund_limit
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.edit_forms import EditActionForm
from orders.ui.forms.fields import AmountField
from orders.ui.forms.mail_settings import EmailsForm, ReceiptsForm, mail_settings
from orders.ui.forms.remove_member import REMOVAL_EFFECTS, RemoveMemberForm, removal_message


class MailSettingsForm(EditActionForm, EmailsForm, ReceiptsForm):
    pass


class SetMailSettings(RowAction[Merchant]):
    route, permission = "set_mail_settings", "orders.add_merchant"
    title, submit_label = "Set emails and receipts", "Save"
    form_class = MailSettingsForm

    def initial(self) -> dict[str, Any]:
        return mail_settings(self.row)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        current = mail_settings(self.row)
        edited = current.keys() & form_data
        changes = {name: form_data[name] for name in edited if form_data[name] != current[name]}
        set_merchant(
            merchant_id=self.row.id, changes=changes, actor=claim.actor, now=timezone.now()
        )
        return "Email and receipt settings saved."


class LimitForm(ActionForm):
    """A limit in one currency."""

    currency = forms.CharField(max_length=3, help_text="A three-letter code, such as usd.")
    amount = AmountField(
        label="Limit", help_text="With 0, every refund in this currency needs approval."
    )

    def clean_currency(self) -> str:
        """Validate the currency, which determines how the amount is parsed."""
        currency: str = self.cleaned_data["currency"].lower()
        if not is_currency(currency):
            raise ValidationError("Enter a valid currency code.")
        amount = self.fields["amount"]
        assert isinstance(amount, AmountField)
        amount.currency = currency
        return currency


class SetRefundLimit(RowAction[Merchant]):
    """Set the amount that support may refund per order without approval."""

    route, permission = "set_refund_limit", "orders.set_refund_limit"
    title, submit_label = "Set refund limit", "Save"
    form_class = LimitForm
    needs_password = True
    effects = [
        "Support can refund up to this amount per order without approval.",
        "Larger refunds, and refunds in a currency with no limit, need approval from finance.",
    ]

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [("Merchant", self.row.name), ("Support refund limit", limits_of(self.row))]

    def initial(self) -> dict[str, Any]:
        """Default to the merchant's currency."""
        currency = self.row.currency
        limit = self.row.support_refund_limits.get(currency, 0)
        return {"currency": currency, "amount": decimal_text(limit, currency)}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        return set_refund_limit(
            merchant_id=self.row.id,
            currency=form_data["currency"],
            amount=form_data["amount"],
            claim=claim,
            now=timezone.now(),
        )

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        limit = format_amount(form_data["amount"], form_data["currency"])
        return f"Support can now refund up to {limit} per order without approval."


def limits_of(merchant: Merchant) -> str:
    """Return the support refund limit in each currency."""
    limits = sorted(merchant.support_refund_limits.items())
    amounts = ", ".join(format_amount(amount, currency) for currency, amount in limits)
    return amounts or "Approval always required"


class RemoveMember(RowAction[Member]):
    """Revoke a team member's access immediately."""

    route, permission = "end_access", "orders.end_access"
    title, submit_label, is_destructive = "Remove member", "Remove member", True
    form_class = RemoveMemberForm
    needs_password = True
    effects = [REMOVAL_EFFECTS]

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [("Username", self.row.user.get_username()), ("Merchant", self.row.merchant_id)]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        ended = end_access(
            username=self.row.user.get_username(),
            keep_keys=form_data["keep_keys"],
            actor=claim.actor,
            now=timezone.now(),
        )
        return removal_message(self.row, ended)


MERCHANT_ACTIONS = {"refund-limit": SetRefundLimit, "hosts": SetHosts, "emails": SetMailSettings}
MEMBER_ACTIONS = {"end-access": RemoveMember}
