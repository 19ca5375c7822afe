"""Routes and buttons for the action forms on back office rows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from django.http import HttpRequest, HttpResponse
from django.urls import URLPattern, path, reverse

from orders.admin.lists import Looking
from orders.admin.showing import page_of
from orders.admin.staff import viewer_of
from orders.ui.forms.order_offers import Offer
from orders.ui.forms.steps import Row, Step, serve

Steps = Mapping[str, type[Step[Any]]]


class RowStep(Step[Row]):
    """An action on a row that has a detail page in the back office."""

    calls_provider = False  # to show its form

    @property
    def back(self) -> str:
        return page_of(self.row)


@dataclass(frozen=True)
class RowStepView:
    """Serve an action form, only for rows in the list's queryset."""

    step: type[Step[Any]]
    admin: Looking

    @property
    def writes_on_get(self) -> bool:
        """Whether the page is exempt from the snapshot: no transaction may span a provider call."""
        return issubclass(self.step, RowStep) and self.step.calls_provider

    def __call__(self, request: HttpRequest, object_id: str) -> HttpResponse:
        row = self.admin.row(request, object_id)
        viewer = viewer_of(request, self.admin.admin_site.each_context(request))
        return serve(request, self.step(viewer, row))


class ListWithActions(Looking):
    """A list whose detail pages offer action forms."""

    row_steps: ClassVar[Steps]

    def steps(self, name: str) -> list[URLPattern]:
        return step_paths(self, self.row_steps)

    def context_of(self, request: HttpRequest, row: Any) -> dict[str, Any]:
        return {"offers": offers(request, row, self.row_steps)}


def step_paths(admin: Looking, steps: Steps) -> list[URLPattern]:
    """Return a route for each action. The keys of `steps` are the last path segments."""
    return [
        path(
            f"<str:object_id>/{slug}/",
            admin.admin_site.admin_view(RowStepView(action_class, admin)),
            name=f"{admin.opts.app_label}_{admin.opts.model_name}_{slug}",
        )
        for slug, action_class in steps.items()
    ]


def offers(request: HttpRequest, row: Any, steps: Steps) -> list[Offer]:
    """Return the actions available to the user. The first is the primary action."""
    viewer, name = viewer_of(request), f"{row._meta.app_label}_{row._meta.model_name}"
    available = [
        (slug, action)
        for slug, action_class in steps.items()
        if (action := action_class(viewer, row)).is_offered()
    ]
    return [
        Offer(
            words=action.title,
            address=reverse(f"admin:{name}_{slug}", args=[row.pk]),
            is_main=index == 0,
            is_grave=action.is_grave,
        )
        for index, (slug, action) in enumerate(available)
    ]
