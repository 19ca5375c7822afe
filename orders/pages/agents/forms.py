"""Forms for platforms and public settings. `orders.platforms` validates the values."""

from __future__ import annotations

from typing import Any

from django import forms
from django.conf import settings

from orders.handlers.registry import label_of
from orders.models import Merchant, Platform
from orders.platforms.registration import ANONYMOUS_WARNING
from orders.platforms.shop_profile import PROFILE, TOPICS, card_handlers
from orders.ui.forms.edit_forms import EditActionForm

VERBATIM = {"autocomplete": "off", "autocapitalize": "off", "spellcheck": "false"}


def text_field(label: str, help_text: str = "", *, required: bool = False) -> forms.CharField:
    widget = forms.TextInput(VERBATIM)
    return forms.CharField(label=label, help_text=help_text, required=required, widget=widget)


def profile_choices(merchant: Merchant) -> dict[str, dict[str, str]]:
    """Return the label of each value, for the profile's settings that have fixed values."""
    providers = {name: label_of(name) for name in card_handlers(merchant)}
    return {
        "locale": {merchant.locale: merchant.locale} | dict(settings.LANGUAGES),
        "card_handler": {"": "Automatic"} | providers,
        "sells_to_eu": {"": "For purchases in the EU", "yes": "Always", "no": "Never"},
    }


def profile_fields(merchant: Merchant) -> dict[str, forms.Field]:
    fields: dict[str, forms.Field] = {
        name: text_field(setting.label, setting.help) for name, setting in PROFILE.items()
    }
    for name, choices in profile_choices(merchant).items():
        fields[name].widget = forms.Select(choices=list(choices.items()))
    for name in TOPICS:
        fields[name].widget = forms.Textarea({"rows": 4})
    return fields


class SettingsForm(EditActionForm):
    """A form whose fields are supplied by its action."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields |= self.action.fields()


class AccessForm(EditActionForm):
    guests = forms.BooleanField(
        label="Allow guests",
        required=False,
        help_text="Anyone's assistant can search your products, build a cart and get the link on"
        " which the buyer pays, without signing in.",
    )
    buyers = forms.BooleanField(
        label="Let buyers sign in",
        required=False,
        help_text="Buyers connect an assistant with a code sent by email, and can give it a budget."
        " While this is off, connected assistants lose their access.",
    )
    complete_checkout = forms.BooleanField(
        label="Offer complete_checkout",
        required=False,
        help_text="Assistants and agents with an API key pay through MCP with this tool. Without"
        " it, buyers pay for each purchase on its page, and budgets cannot be spent.",
    )


class PlatformForm(EditActionForm):
    name = text_field("Name", "The name of its agent API key and its mandates.", required=True)
    profile_url = text_field(
        "UCP profile URL", "Optional. Exactly as the platform sends it in the UCP-Agent header."
    )
    authentication = forms.ChoiceField(
        label="UCP requests need",
        choices=Platform.Authentication.choices,
        help_text="A signature must be made with a key in the platform's profile. MCP and ACP"
        " requests always need the API key.",
    )
    accepts_risk = forms.BooleanField(
        label="Allow requests without credentials",
        required=False,
        help_text=f"Needed only for “No credentials”. {ANONYMOUS_WARNING}",
    )
    status = forms.ChoiceField(
        label="Status",
        choices=[("enabled", "Enabled"), ("disabled", "Disabled")],
        help_text="A disabled platform cannot use MCP, UCP or ACP. To cut it off entirely,"
        " also revoke its API keys and disable its webhook endpoint.",
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if self.action.platform:
            del self.fields["name"]

    def is_prefilled(self, name: str) -> bool:
        return self.action.platform is not None and super().is_prefilled(name)

    def clean(self) -> None:
        values = self.action.initial() | self.edited()
        is_open = values.get("authentication") == Platform.Authentication.NONE
        if is_open and values.get("status") == "enabled" and not values.get("accepts_risk"):
            self.add_error("accepts_risk", "Select this to confirm, or require credentials.")
