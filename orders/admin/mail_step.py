"""Set a merchant's emails, and the seller's details on its receipts."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from idempotency.responses import Claim
from orders.admin.steps import RowStep
from orders.merchants.set_merchant import set_merchant
from orders.models import Merchant
from orders.ui.forms.mail_settings import EmailsForm, ReceiptsForm, mail_settings
from orders.ui.forms.step_forms import StepForm


class MailSettingsForm(StepForm, EmailsForm, ReceiptsForm):
    pass


class SetMailSettings(RowStep[Merchant]):
    route, permission = "set_mail_settings", "orders.add_merchant"
    title, button_words = "Set emails and receipts", "Save"
    form_class = MailSettingsForm

    def initial(self) -> dict[str, Any]:
        return mail_settings(self.row)

    def do(self, form_data: dict[str, Any], claim: Claim) -> str:
        current = mail_settings(self.row)
        changes = {name: form_data[name] for name in current if form_data[name] != current[name]}
        set_merchant(
            merchant_id=self.row.id, changes=changes, actor=claim.actor, now=timezone.now()
        )
        return "Email and receipt settings saved."
