"""Routes of the merchant UI. Changes require POST."""

from __future__ import annotations

from collections.abc import Callable

from django.db.models import Model
from django.urls import URLPattern, path, register_converter
from django.urls.converters import StringConverter

from orders.errors import first_or_404
from orders.models import ApiKey, WebhookEndpoint
from orders.pages import (
    api_keys,
    onboarding,
    password_reset,
    payment_links,
    public_keys,
    settings,
    team,
    webhook_actions,
    webhook_deliveries,
    webhooks,
)
from orders.pages.agents.urls import AGENTS
from orders.pages.evidence import evidence
from orders.pages.invitation import invitation_page
from orders.pages.key_action import RequireMandate, RevokeKey, WaiveMandate
from orders.pages.permissions import for_viewers
from orders.pages.request_lookup import look_up_request
from orders.pages.setup import checklist, profile_check, store_views
from orders.pages.setup.provider_action import connect_provider
from orders.pages.setup.provider_switch import DisableProvider, EnableProvider, connected_provider
from orders.pages.shop_details import shop_details
from orders.pages.sign_in import SetUpSecondFactor, SignIn, SignOut, VerifyCode
from orders.pages.store.urls import STORE
from orders.ui.email import own_email
from orders.ui.forms.actions import Action, ActionView
from orders.ui.forms.webhook_actions import Delete, RedeliverSince
from orders.ui.spending.approvals import approval_page
from orders.ui.urls import shared_paths
from orders.ui.viewer import Viewer


class KeyPrefix(StringConverter):
    """The prefix of an API key."""

    regex = "svx_[a-z]+_[0-9a-f]{8}"


class WebhookEndpointId(StringConverter):
    regex = "we_[0-9a-f]{32}"


class WebhookDeliveryId(StringConverter):
    regex = "wd_[0-9a-f]{32}"


register_converter(KeyPrefix, "key-prefix")
register_converter(WebhookEndpointId, "endpoint-id")
register_converter(WebhookDeliveryId, "delivery-id")

app_name = "pages"


def _endpoint(viewer: Viewer, endpoint_id: str) -> WebhookEndpoint:
    """Return one of the merchant's endpoints, even if it has been deleted."""
    endpoints = WebhookEndpoint.objects.filter(merchant=viewer.merchant, id=endpoint_id)
    return first_or_404(endpoints, "No such webhook endpoint.")


def _key(viewer: Viewer, prefix: str) -> ApiKey:
    keys = ApiKey.objects.filter(merchant=viewer.merchant, prefix=prefix)
    return first_or_404(keys, "No such key.")


def _action[Row: Model](
    route: str, action_class: type[Action[Row]], find: Callable[..., Row], name: str
) -> URLPattern:
    return path(route, for_viewers(ActionView(action_class, find)), name=name)


KEY, MEMBER = "keys/<key-prefix:prefix>", "team/<int:member_id>"
PROVIDER = "setup/providers/<slug:handler>"
WOOCOMMERCE = "setup/store/woocommerce"
ENDPOINT, DELIVERY = "webhooks/<endpoint-id:endpoint_id>", "webhooks/<delivery-id:delivery_id>"
BENEFICIARY = "spending/beneficiaries/<ben-id:beneficiary_id>"

urlpatterns = [
    *shared_paths(for_viewers),
    *(path(route, for_viewers(view), name=name) for route, name, view in STORE),
    *AGENTS,
    path("sign-in", SignIn.as_view(), name="sign-in"),
    path("sign-in/code", VerifyCode.as_view(), name="second-step"),
    path("second-factor", SetUpSecondFactor.as_view(), name="second-factor"),
    path("sign-out", SignOut.as_view(), name="sign-out"),
    path("invitation", invitation_page, name="invitation"),
    path("password/forgot", password_reset.forgot_password, name="forgot-password"),
    path("password/reset", password_reset.new_password, name="new-password"),
    path("team", team.team, name="team"),
    path("team/invite", team.invite_member, name="invite-member"),
    path("team/invitations", team.invitations, name="invitations"),
    _action(f"{MEMBER}/role", team.ChangeRole, team.find_member, name="change-role"),
    _action(f"{MEMBER}/remove", team.RemoveMember, team.find_member, name="remove-member"),
    path("payment-links/new", payment_links.payment_link, name="payment_link"),
    path("<checkout-id:checkout_id>/cancel-link", payment_links.cancel_link, name="cancel-link"),
    path("what-happened", look_up_request, name="what-happened"),
    path("setup", checklist.checklist, name="setup"),
    path(PROVIDER, for_viewers(connect_provider), name="connect-provider"),
    _action(f"{PROVIDER}/disable", DisableProvider, connected_provider, name="disable-provider"),
    _action(f"{PROVIDER}/enable", EnableProvider, connected_provider, name="enable-provider"),
    path("setup/store/<slug:kind>", for_viewers(store_views.connect_store), name="connect-store"),
    path(f"{WOOCOMMERCE}/approve", for_viewers(store_views.approve), name="woocommerce-approve"),
    path(f"{WOOCOMMERCE}/callback", store_views.callback, name="woocommerce-callback"),
    path(f"{WOOCOMMERCE}/return", store_views.returned, name="woocommerce-return"),
    path(f"{WOOCOMMERCE}/finish", for_viewers(store_views.finish), name="woocommerce-finish"),
    path("setup/check-profile", profile_check.check, name="check-profile"),
    path("setup/skip", checklist.skip, name="skip-step"),
    path("setup/test-purchase", checklist.purchase, name="test-purchase"),
    path("keys", api_keys.keys, name="keys"),
    path("keys/new", api_keys.create, name="create-key"),
    _action(f"{KEY}/revoke", RevokeKey, _key, name="revoke-key"),
    _action(f"{KEY}/require-mandate", RequireMandate, _key, name="require-mandate"),
    _action(f"{KEY}/waive-mandate", WaiveMandate, _key, name="waive-mandate"),
    path(f"{KEY}/signing", public_keys.public_keys, name="public-keys"),
    path(f"{KEY}/signing/add", public_keys.add, name="add-public-key"),
    _action(f"{KEY}/signing/stop", public_keys.AllowUnsigned, _key, name="allow-unsigned"),
    _action(
        "keys/public/<int:public_key_id>/revoke",
        public_keys.RevokePublicKey,
        public_keys.find_public_key,
        name="revoke-public-key",
    ),
    # The API's `approval_url`.
    path("confirmations/<ci-id:intent_id>", for_viewers(approval_page), name="confirmation"),
    path(f"{BENEFICIARY}/onboarding-link", onboarding.create_link, name="onboarding-link"),
    path(f"{BENEFICIARY}/check", onboarding.check, name="check-beneficiary"),
    path("webhooks", webhooks.webhooks, name="webhooks"),
    path("webhooks/new", webhooks.create, name="create-webhook"),
    path("webhooks/platform", webhooks.register_platform, name="register-platform-webhook"),
    path(ENDPOINT, webhooks.webhook, name="webhook"),
    path(f"{ENDPOINT}/test", webhook_actions.test, name="test-webhook"),
    path(f"{ENDPOINT}/enable", webhook_actions.enable, name="enable-webhook"),
    path(f"{ENDPOINT}/disable", webhook_actions.disable, name="disable-webhook"),
    path(f"{ENDPOINT}/secret", webhook_actions.rotate, name="rotate-webhook"),
    _action(f"{ENDPOINT}/delete", Delete, _endpoint, name="delete-webhook"),
    _action(f"{ENDPOINT}/send-again", RedeliverSince, _endpoint, name="send-webhooks-again"),
    path(DELIVERY, webhook_deliveries.delivery, name="webhook-delivery"),
    path(f"{DELIVERY}/send-again", webhook_actions.resend, name="send-webhook-again"),
    path("settings", settings.settings, name="settings"),
    path("settings/shop", for_viewers(shop_details), name="shop-details"),
    path("settings/time-zone", settings.change_time_zone, name="time-zone"),
    path("settings/receipts", settings.change_receipts, name="receipt-settings"),
    path("settings/emails", settings.change_emails, name="email-settings"),
    path("settings/repeats", settings.change_repeats, name="repeat-settings"),
    path("settings/confirmations", settings.change_confirmations, name="confirmations"),
    path("settings/password", settings.password, name="password"),
    path("settings/email", for_viewers(own_email), name="email"),
    path("<order-id:order_id>/evidence", evidence, name="evidence"),
]
