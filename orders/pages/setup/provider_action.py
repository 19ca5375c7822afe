"""The form that connects a payment provider."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponse
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables

from orders.pages.setup.checklist import SECTION
from orders.ui.forms.actions import serve
from orders.ui.forms.credentials_action import CredentialsAction
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer


class ConnectProvider(CredentialsAction):
    section, subject_label = SECTION, "Setup"
    back_name = "setup"

    def get_effects(self) -> list[str]:
        return [
            (
                f"Payments go to the {self.label} account of these credentials. Sarvex checks them"
                f" with {self.label} and stores them encrypted. Use test credentials to try Sarvex"
                " without moving real money."
            )
        ]


@sensitive_post_parameters()
@sensitive_variables()
def connect_provider(request: HttpRequest, viewer: Viewer, handler: str) -> HttpResponse:
    return serve(request, ConnectProvider(viewer, own_merchant(viewer), handler))
