"""Routes and buttons for the action forms on back office rows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from django.db.models import Model
from django.http import HttpRequest, HttpResponse
from django.urls import URLPattern, path, reverse

from orders.admin.formatting import detail_url
from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.staff import viewer_of
from orders.ui.forms.actions import Action, serve
from orders.ui.forms.available_actions import ActionLink

Actions = Mapping[str, type[Action[Any]]]


class RowAction[Row: Model](Action[Row]):
    """An action on a row that has a detail page in the back office."""

    calls_provider = False  # to show its form

    @property
    def back(self) -> str:
        return detail_url(self.row)


@dataclass(frozen=True)
class RowActionView:
    """Serve an action form, only for rows in the list's queryset."""

    action: type[Action[Any]]
    admin: ReadOnlyModelAdmin

    @property
    def writes_on_get(self) -> bool:
        """Whether the page is exempt from the snapshot: no transaction may span a provider call."""
        return issubclass(self.action, RowAction) and self.action.calls_provider

    def __call__(self, request: HttpRequest, object_id: str) -> HttpResponse:
        row = self.admin.row(request, object_id)
        viewer = viewer_of(request, self.admin.admin_site.each_context(request))
        return serve(request, self.action(viewer, row))


class ActionModelAdmin(ReadOnlyModelAdmin):
    """A list whose detail pages offer action forms."""

    row_actions: ClassVar[Actions]

    def action_urls(self, name: str) -> list[URLPattern]:
        return action_paths(self, self.row_actions)

    def detail_context(self, request: HttpRequest, row: Any) -> dict[str, Any]:
        return {"action_links": action_links(request, row, self.row_actions)}


def action_paths(admin: ReadOnlyModelAdmin, actions: Actions) -> list[URLPattern]:
    """Return a route for each action. The keys of `actions` are the last path segments."""
    return [
        path(
            f"<str:object_id>/{slug}/",
            admin.admin_site.admin_view(RowActionView(action_class, admin)),
            name=f"{admin.opts.app_label}_{admin.opts.model_name}_{slug}",
        )
        for slug, action_class in actions.items()
    ]


def action_links(request: HttpRequest, row: Any, actions: Actions) -> list[ActionLink]:
    """Return the actions available to the user. The first is the primary action."""
    viewer, name = viewer_of(request), f"{row._meta.app_label}_{row._meta.model_name}"
    available = [
        (slug, action)
        for slug, action_class in actions.items()
        if (action := action_class(viewer, row)).is_offered()
    ]
    return [
        ActionLink(
            label=action.title,
            url=reverse(f"admin:{name}_{slug}", args=[row.pk]),
            is_main=index == 0,
            is_destructive=action.is_destructive,
        )
        for index, (slug, action) in enumerate(available)
    ]
