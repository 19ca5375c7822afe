"""The base of the action forms of the spending pages."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, ClassVar

import orjson
from django.db.models import Model

from idempotency.responses import ActionResponse, Claim
from orders.errors import NotFound
from orders.models import Merchant
from orders.ui.forms.actions import Action
from orders.ui.forms.available_actions import ActionLink
from orders.ui.spending.links import PAGES, url_of
from orders.ui.viewer import Viewer

# The permission for actions that allow more spending. Only a merchant's managers have it.
INCREASE_PERMISSION = "orders.add_mandate"


class SpendingAction[Row: Model](Action[Row]):
    """An action on a mandate, card, beneficiary or approval. `name` is its URL name."""

    name: ClassVar[str]
    section = "spending"

    @property
    def url(self) -> str:
        _, parameter = PAGES[self.row.pk.partition("_")[0]]
        return self.viewer.url(self.name, **{parameter: self.row.pk})

    @property
    def back(self) -> str:
        return url_of(self.viewer, self.row.pk)

    def has_permission(self) -> bool:
        """Staff can stop spending but never widen it, although a superuser has every permission."""
        return super().has_permission() and not (
            self.viewer.is_staff and self.permission == INCREASE_PERMISSION
        )

    def merchant_rows(self) -> list[tuple[str, Any]]:
        """Name the merchant for staff."""
        return [("Merchant", self.merchant_id)] if self.viewer.is_staff else []


class CreateAction(SpendingAction[Merchant]):
    """Create an object for the viewer's merchant, from the list named `list_name`."""

    permission = INCREASE_PERMISSION
    list_name: ClassVar[str]
    needs_password = True

    @property
    def url(self) -> str:
        return self.viewer.url(self.name)

    @property
    def back(self) -> str:
        return self.viewer.url(self.list_name)

    @property
    def subject_label(self) -> str:
        return self.list_name.capitalize()

    def is_offered(self) -> bool:
        """Offer it despite obstacles, so that the form can say what is missing."""
        return self.has_permission()

    def next_url(self, response: ActionResponse | str, claim: Claim) -> str:
        """Return the page of the object that the request created, or began to create."""
        assert isinstance(response, ActionResponse)
        body = orjson.loads(response.body)
        document = body.get("operation") or body
        object_id = document.get("card_id") or document.get("beneficiary_id") or document.get("id")
        return url_of(self.viewer, object_id or "") or self.back


def own_merchant(viewer: Viewer) -> Merchant:
    """Return the viewer's merchant. Raises `NotFound` for staff, who create nothing."""
    if viewer.merchant is None:
        raise NotFound("Only a merchant's managers can do this.")
    return viewer.merchant


def action_links(
    viewer: Viewer, row: Model | None, kinds: Iterable[type[SpendingAction[Any]]]
) -> list[ActionLink]:
    """Return the actions that the viewer can take on the row now."""
    actions = [kind(viewer, row) for kind in kinds] if row else []
    return [
        ActionLink(label=action.title, url=action.url, is_main=isinstance(action, CreateAction))
        for action in actions
        if action.is_offered()
    ]
