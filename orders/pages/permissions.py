"""Authentication and access control for the merchant UI."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from typing import Any, cast

from django.contrib.auth.views import redirect_to_login
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import render
from django.urls import reverse

from orders.core.access import Principal
from orders.errors import NotFound
from orders.models import ApiKey, Member
from orders.pages import errors
from orders.pages.rendering import layout_context, page
from orders.pages.roles import PERMISSIONS
from orders.ui.sign_in import second_factor
from orders.ui.snapshots import from_one_snapshot
from orders.ui.viewer import NO_STORE, SharedView, Viewer

View = Callable[..., HttpResponseBase]


def for_members(view: View) -> View:
    """Require a signed-in member, and pass it to the view.

    A missing object and another merchant's object both return 404.
    """

    @from_one_snapshot
    @wraps(view)
    def signed_in(request: HttpRequest, **kwargs: Any) -> HttpResponseBase:
        members = Member.objects.select_related("merchant", "user")
        member = members.filter(user_id=cast("int", request.user.pk)).first()
        if member is None:
            return _without_merchant(request)
        try:
            return view(request, member, **kwargs)
        except NotFound:
            return errors.not_found(request)

    @wraps(view)
    def guarded(request: HttpRequest, **kwargs: Any) -> HttpResponseBase:
        # Outside the snapshot, because loading the user can delete an outdated session.
        if not request.user.is_authenticated or not second_factor.is_satisfied(request.user):
            return redirect_to_login(request.get_full_path(), reverse("pages:sign-in"))
        return signed_in(request, **kwargs)

    return guarded


def for_managers(view: View) -> View:
    """Serve a view to managers, and return 403 to other members."""

    @wraps(view)
    def guarded(request: HttpRequest, member: Member, **kwargs: Any) -> HttpResponseBase:
        if member.role != Member.Role.MANAGER:
            return page(request, member, "viewers_only_look.html", {}, section="", status=403)
        return view(request, member, **kwargs)

    return for_members(guarded)


def for_viewers(view: SharedView[...]) -> View:
    """Serve a shared page to the members of a merchant."""

    @wraps(view)
    def shared(request: HttpRequest, member: Member, **kwargs: Any) -> HttpResponseBase:
        setup_url = reverse("pages:setup") if request.GET.get("from") == "setup" else ""
        return view(request, replace(viewer_of(member), setup_url=setup_url), **kwargs)

    return for_members(shared)


def viewer_of(member: Member) -> Viewer:
    """Return the member's `Viewer` for shared pages."""
    return Viewer(
        actor=actor_of(member),
        name=member.user.get_username(),
        namespace="pages",
        merchant=member.merchant,
        permissions=PERMISSIONS[member.role],
        base_template="pages/frame.html",
        layout_context=layout_context(member),
    )


def actor_of(member: Member) -> str:
    """Return the actor name under which the member's actions are recorded.

    API keys act as `merchant:NAME`, so key names with this suffix are reserved.
    """
    return f"merchant:{member.user.get_username()}@pages"


def principal_of(member: Member) -> Principal:
    """Return a principal that can read all data of the member's merchant."""
    return Principal(
        merchant_id=member.merchant_id,
        role=ApiKey.Role.MERCHANT,
        actor=actor_of(member),
        api_key_id=0,  # a user has no API key
    )


def _without_merchant(request: HttpRequest) -> HttpResponse:
    response = render(request, "pages/without_merchant.html", status=403)
    response.headers["Cache-Control"] = NO_STORE
    return response
