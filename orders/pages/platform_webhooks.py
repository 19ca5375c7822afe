"""The form for the webhook URL and shared secret of an agent's platform."""

from __future__ import annotations

from django import forms
from django.http import QueryDict

from orders.models import ApiKey
from orders.webhooks.platform_endpoints import MAX_URL_LENGTH
from orders.webhooks.platform_formats import shared_secret_platforms


class PlatformEndpointForm(forms.Form):
    """Its fields are the arguments of `platform_endpoints.register`."""

    prefix = "platform"

    agent = forms.ChoiceField(help_text="The name of the agent's API key.")
    format_name = forms.ChoiceField(label="Protocol")
    url = forms.CharField(label="Platform URL", max_length=MAX_URL_LENGTH, widget=forms.URLInput)
    secret = forms.CharField(
        label="Shared secret",
        widget=forms.PasswordInput(attrs={"autocomplete": "new-password"}),
        help_text="The platform gives you both. The secret is not shown again.",
    )

    def __init__(self, merchant_id: str, submitted: QueryDict | None = None) -> None:
        super().__init__(submitted)
        agents = [(name, name) for name in ApiKey.agent_names(merchant_id)]
        self.has_agents = bool(agents)
        formats = list(shared_secret_platforms().items())
        for name, choices in (("agent", agents), ("format_name", formats)):
            field = self.fields[name]
            assert isinstance(field, forms.ChoiceField)
            field.choices = choices
