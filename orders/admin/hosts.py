"""Assign a host to a merchant, or remove one."""

from __future__ import annotations

from typing import Any

from django import forms
from django.conf import settings
from django.utils import timezone

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.admin.actions import RowAction
from orders.core.responses import success_response
from orders.errors import Invalid
from orders.models import Merchant, MerchantHost
from orders.payments.retries.keys import Change, respond_once
from orders.platforms.agent_settings import set_agent_settings
from orders.platforms.hosts import host_of_url, is_allowed
from orders.ui.forms.action_forms import ActionForm


class HostsForm(ActionForm):
    add = forms.CharField(
        label="Host to add",
        required=False,
        help_text="Such as shop.example.com. Make sure that the merchant controls it.",
        widget=forms.TextInput({"autocapitalize": "off", "spellcheck": "false"}),
    )
    gives_public_host = forms.BooleanField(
        label="Give this merchant the installation's own host", required=False
    )
    # Any text is valid, so that a repeated form is replayed after its host is gone.
    remove = forms.CharField(label="Host to remove", required=False, widget=forms.Select)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        hosts, public_host = self.action.hosts(), self.action.public_host
        self.fields["remove"].widget.choices = [("", "None"), *((host, host) for host in hosts)]
        self.fields["gives_public_host"].help_text = (
            f"Needed only for {public_host}. Agents without an API key would reach this merchant"
            " there, and none of the others."
        )
        self.show_only_if("remove", condition=bool(hosts))
        needs_confirmation = self.action.is_public_host_free() and self.action.has_other_merchants()
        self.show_only_if("gives_public_host", condition=needs_confirmation)


class SetHosts(RowAction[Merchant]):
    # A host decides whom agents pay, so it needs the same trust as choosing a merchant's manager.
    route, permission = "set_hosts", "orders.add_invitation"
    title, submit_label = "Set hosts", "Save"
    form_class = HostsForm
    needs_password = True
    effects = [
        (
            "A host publishes the merchant's UCP profile at /.well-known/ucp. Agents without"
            " an API key reach the merchant there, at /mcp and /ucp."
        )
    ]

    @property
    def public_host(self) -> str:
        return host_of_url(settings.SARVEX_URL or "")

    def hosts(self) -> list[str]:
        return list(self.row.hosts.order_by("id").values_list("host", flat=True))

    def has_other_merchants(self) -> bool:
        return Merchant.objects.exclude(id=self.row.id).exists()

    def is_public_host_free(self) -> bool:
        host = self.public_host
        return bool(host) and not MerchantHost.objects.filter(host=host).exists()

    def summary_rows(self) -> list[tuple[str, Any]]:
        hosts = (h if is_allowed(h) else f"{h} (not in ALLOWED_HOSTS)" for h in self.hosts())
        return [("Merchant", self.row.name), ("Hosts", ", ".join(hosts) or "None")]

    def initial(self) -> dict[str, Any]:
        is_suggested = self.is_public_host_free() and not (
            self.hosts() or self.has_other_merchants()
        )
        return {"add": self.public_host} if is_suggested else {}

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse:
        now, add, remove = timezone.now(), form_data["add"], form_data["remove"]
        if not (add or remove):
            raise Invalid("Enter a host to add, or choose one to remove.")

        def change(key: ClaimedKey | None) -> Change:
            had_public_host = self.public_host in self.hosts()
            set_agent_settings(
                merchant_id=self.row.id,
                values={},
                add_hosts=[add] if add else [],
                remove_hosts=[remove] if remove else [],
                actor=claim.actor,
                now=now,
            )
            # Checked afterwards, on the normalised name. An error rolls the change back.
            if not had_public_host and self.public_host in self.hosts():
                self._check_public_host(is_confirmed=form_data["gives_public_host"])
            return Change(response=success_response({}))

        return respond_once(claim, change, now=now)

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        hosts = self.hosts()
        missing = ", ".join(host for host in hosts if not is_allowed(host))
        advice = f" Add {missing} to ALLOWED_HOSTS, and restart Sarvex." if missing else ""
        return f"Saved. Hosts: {', '.join(hosts) or 'none'}.{advice}"

    def _check_public_host(self, *, is_confirmed: bool) -> None:
        default = settings.SARVEX_DEFAULT_MERCHANT
        if default != self.row.id and Merchant.objects.filter(id=default).exists():
            raise Invalid(f"This host serves {default}, because of SARVEX_DEFAULT_MERCHANT.")
        if self.has_other_merchants() and not is_confirmed:
            message = "Select this to confirm, or enter the merchant's own host."
            raise Invalid(message, errors={"gives_public_host": [message]})
