"""The lists of merchants, API keys and team members."""

from __future__ import annotations

from typing import Any

from django import forms
from django.db.models import Q
from django.http import HttpRequest, HttpResponse
from django.template.response import TemplateResponse
from django.urls import URLPattern, path, reverse

from orders.admin.actions import ActionModelAdmin
from orders.admin.formatting import filter_link, utc_time
from orders.admin.lists import Column, Filters, ReadOnlyModelAdmin, choice_field, merchant_field
from orders.admin.merchant_actions import MEMBER_ACTIONS, MERCHANT_ACTIONS, limits_of
from orders.admin.onboarding import invitations_context, onboarding_paths
from orders.admin.provider_action import SetProviderView
from orders.merchants.providers import modes_of, providers_of
from orders.models import ApiKey, Member, Merchant
from orders.ui.forms.credentials_action import PERMISSION


class MerchantFilters(Filters):
    text = forms.CharField(label="ID or name", required=False, max_length=200)

    def condition(self, name: str, value: Any) -> Q:
        return Q(id__icontains=value) | Q(name__icontains=value)


class MerchantAdmin(ActionModelAdmin):
    """All merchants."""

    columns = ("id", "name", "currency", "confirmation", "limit", "created")
    keyset = ("id",)
    filters = MerchantFilters
    row_actions = MERCHANT_ACTIONS
    row_template = "admin/merchant.html"
    detail_fields = (
        "name",
        "currency",
        "confirmation",
        "idempotency",
        "payments",
        "time_zone",
        "seller_address",
        "tax_number",
        "limit",
        "created",
        "restored_since",
        "compared_until",
    )

    column = Column[Merchant]
    confirmation = column("Order confirmation", lambda row: row.confirm)
    payments = column("Payments per order", lambda row: row.order_payments)
    limit = column("Support refund limit", limits_of)
    created = column("Created", lambda row: utc_time(row.created_at))

    def action_urls(self, name: str) -> list[URLPattern]:
        """Return the URLs of the forms for a new merchant, a limit, providers and invitations."""
        view = self.admin_site.admin_view(SetProviderView(self))
        route = "<str:object_id>/providers/<slug:handler>/"
        provider = path(route, view, name="orders_merchant_provider")
        return [provider, *onboarding_paths(self), *super().action_urls(name)]

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Show the list, with a button to create a merchant."""
        response = super().changelist_view(request, extra_context)
        if isinstance(response, TemplateResponse):
            response.template_name = "admin/merchants.html"
        return response

    def detail_context(self, request: HttpRequest, row: Merchant) -> dict[str, Any]:
        """Return the merchant's API keys, team members and available actions."""
        orders = reverse("admin:purchases")
        return {
            **invitations_context(request, row),
            **super().detail_context(request, row),
            "modes": modes_of(row),
            "providers": [
                (provider, utc_time(provider.changed_at)) for provider in providers_of(row.id)
            ],
            "may_set_provider": request.user.has_perm(PERMISSION),
            "merchant_id": row.id,
            "keys": row.api_keys.order_by("-id")[:100],
            "members": row.members.select_related("user").order_by("id")[:100],
            "orders": filter_link(orders, "merchant", row.id, text="View orders"),
            "mandates": filter_link(
                reverse("admin:mandates"), "merchant", row.id, text="View mandates"
            ),
        }


class KeyFilters(Filters):
    merchant = merchant_field()
    role = choice_field("Role", list(ApiKey.Role.values))
    begins = forms.CharField(label="Key prefix", required=False, max_length=40)

    def condition(self, name: str, value: Any) -> Q:
        return Q(prefix__startswith=value) if name == "begins" else super().condition(name, value)


class ApiKeyAdmin(ReadOnlyModelAdmin):
    """All API keys. These pages do not load their hashes."""

    columns = ("prefix", "merchant", "role", "name", "created", "used", "revoked")
    filters = KeyFilters
    related_fields = ("merchant",)
    deferred_fields = ("hash",)
    detail_fields = ("prefix", "merchant", "role", "name", "created", "used", "revoked")

    column = Column[ApiKey]
    created = column("Created", lambda row: utc_time(row.created_at))
    used = column("Last used", lambda row: utc_time(row.last_used_at))
    revoked = column("Revoked", lambda row: utc_time(row.revoked_at))


class MemberFilters(Filters):
    merchant = merchant_field()
    role = choice_field("Role", list(Member.Role.values))


class MemberAdmin(ActionModelAdmin):
    """The users of the merchant UI."""

    columns = ("username", "email", "merchant", "role", "active", "last_login")
    filters = MemberFilters
    row_actions = MEMBER_ACTIONS
    related_fields = ("merchant", "user")
    detail_fields = ("username", "email", "merchant", "role", "active", "last_login")

    column = Column[Member]
    username = column("Username", lambda row: row.user.get_username())
    active = column("Status", lambda row: "Active" if row.user.is_active else "Removed")
    email = column("Email", lambda row: row.user.email)
    last_login = column("Last sign-in", lambda row: utc_time(row.user.last_login))
