"""Staff set a merchant's credentials for a payment provider."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils.decorators import method_decorator
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables

from orders.admin.actions import RowAction
from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.staff import viewer_of
from orders.models import Merchant
from orders.ui.forms.actions import serve
from orders.ui.forms.credentials_action import CredentialsAction


class SetProvider(CredentialsAction, RowAction[Merchant]):
    def summary_rows(self) -> list[tuple[str, Any]]:
        return [("Merchant", self.row.name)]

    def get_effects(self) -> list[str]:
        return [
            (
                f"These credentials decide which {self.label} account gets the merchant's money."
                f" Sarvex checks them with {self.label} and stores them encrypted."
            )
        ]


@dataclass(frozen=True)
class SetProviderView:
    """The form for one merchant and handler. Error reports omit its fields and variables."""

    admin: ReadOnlyModelAdmin

    @method_decorator([sensitive_post_parameters(), sensitive_variables()])
    def __call__(self, request: HttpRequest, object_id: str, handler: str) -> HttpResponse:
        """Show the form, or save it."""
        merchant = self.admin.row(request, object_id)
        viewer = viewer_of(request, self.admin.admin_site.each_context(request))
        return serve(request, SetProvider(viewer, merchant, handler))
