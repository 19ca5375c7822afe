"""Staff set a merchant's credentials for a payment provider."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils.decorators import method_decorator
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables

from orders.admin.lists import Looking
from orders.admin.staff import viewer_of
from orders.admin.steps import RowStep
from orders.models import Merchant
from orders.ui.forms.credentials_step import PERMISSION as PERMISSION
from orders.ui.forms.credentials_step import CredentialsStep
from orders.ui.forms.steps import serve


class SetProvider(CredentialsStep, RowStep[Merchant]):
    def facts(self) -> list[tuple[str, Any]]:
        return [("Merchant", self.row.name)]

    def sentences(self) -> list[str]:
        return [
            (
                f"These credentials decide which {self.label} account gets the merchant's money."
                f" Sarvex checks them with {self.label} and stores them encrypted."
            )
        ]


@dataclass(frozen=True)
class SetProviderView:
    """The form for one merchant and handler. Error reports omit its fields and variables."""

    admin: Looking

    @method_decorator([sensitive_post_parameters(), sensitive_variables()])
    def __call__(self, request: HttpRequest, object_id: str, handler: str) -> HttpResponse:
        """Show the form, or save it."""
        merchant = self.admin.row(request, object_id)
        viewer = viewer_of(request, self.admin.admin_site.each_context(request))
        return serve(request, SetProvider(viewer, merchant, handler))
