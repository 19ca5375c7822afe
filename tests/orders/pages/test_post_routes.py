"""Every form of both UIs is classified, so a new one cannot skip the password by oversight."""

import re
from inspect import getclosurevars, isfunction, unwrap

import pytest
from django.urls import URLResolver, get_resolver

pytestmark = pytest.mark.fast

# These redirect money or grant access. Add a case for a new one to `test_sensitive_changes.py`.
NEEDS_PASSWORD = """
    connect-provider enable-provider connect-store agent-payment assistant-access
    add-platform edit-platform remove-platform
    create-key add-public-key allow-unsigned waive-mandate store-plugin
    create-webhook register-platform-webhook rotate-webhook enable-webhook
    invite-member invitations change-role remove-member
    create-mandate change-mandate replace-mandate resume-mandate create-card unfreeze-card
    release-hold create-beneficiary onboarding-link approve-request confirmations
    email password password_change second-factor
    orders_merchant_create orders_merchant_invite orders_merchant_invitations
    orders_merchant_provider orders_merchant_refund-limit orders_member_end-access
    orders_webhookendpoint_enable orders_merchant_hosts
    erase-customer
"""
ONLY_RESTRICTS = """
    revoke-key revoke-public-key require-mandate suspend-mandate revoke-mandate reject-request
    freeze-card close-card disable-webhook delete-webhook orders_webhookendpoint_disable
    disable-provider sign-out logout
    disconnect-assistant
"""
NEEDS_NO_SESSION = """
    sign-in login second-step invitation forgot-password new-password woocommerce-callback
"""
# These grant no access, and move money only between the parties of an existing payment.
ROUTINE_ACTIONS = """
    capture void refund cancel-order capture-items assign
    refund-all restock waive-refund
    store-refund store-refund-paid store-refund-mistake store-payment
    paid-another-way confirm ship shipping ship-many shipment receipt
    accept-order-request decline-order-request
    approve-return
    restore
    comments follow-up confirm-repeat retry-sync purchase-view purchase-views test-purchase
    export exports export_mutations export_operations export_orders orders_order_evidence
    month-end
    payment_link cancel-link
    create-products edit-products delete-products import-products product-import product-feed
    parcel-delivered parcel-tracking parcel-resend
    create-discount-codes edit-discount-codes delete-discount-codes
    create-shipping-options edit-shipping-options delete-shipping-options
    create-tax-rates edit-tax-rates delete-tax-rates
    repeat-settings shipped-statuses
    shop-profile shop-details skip-step
    time-zone receipt-settings agent-links check-profile check-beneficiary password_change_done
    email-settings orders_merchant_emails
    test-webhook send-webhook-again send-webhooks-again idempotency_outboxevent_redeliver
    orders_webhookdelivery_chosen orders_webhookdelivery_redeliver orders_webhookendpoint_redeliver
    orders_operation_cancel orders_operation_look-up orders_operation_repeat orders_operation_settle
    cancel-payment check-payment resolve-payment orders_operation_end-authentication
    orders_orphancharge_order orders_orphancharge_release orders_finding_close
    orders_refundrequest_approve orders_refundrequest_refuse
"""
READ_ONLY_ADMIN_PAGE = re.compile(r"(audit|idempotency|orders)_[a-z]+_change(list)?")


def routes(resolver):
    for pattern in resolver.url_patterns:
        if isinstance(pattern, URLResolver):
            yield from routes(pattern)
        elif pattern.name:
            yield pattern


def layers(view):
    """Yield a view's decorators from the outside in, and then the view."""
    while view:
        yield view
        view = getattr(view, "__wrapped__", None)


def accepts_post(view):
    """Whether no `require_http_methods` decorator excludes POST."""
    closures = [getclosurevars(layer).nonlocals for layer in layers(view) if isfunction(layer)]
    return all("POST" in names.get("request_method_list", ["POST"]) for names in closures)


def post_routes():
    resolvers = [get_resolver().namespace_dict[name][1] for name in ("pages", "admin")]
    return [route for ui in resolvers for route in routes(ui) if accepts_post(route.callback)]


def test_every_post_route_is_classified():
    names = {
        route.name for route in post_routes() if not READ_ONLY_ADMIN_PAGE.fullmatch(route.name)
    }

    assert names == set(
        f"{NEEDS_PASSWORD} {ONLY_RESTRICTS} {NEEDS_NO_SESSION} {ROUTINE_ACTIONS}".split()
    )


def test_action_forms_require_the_password_as_classified():
    views = [(route.name, unwrap(route.callback)) for route in post_routes()]
    forms = [(name, view.action) for name, view in views if hasattr(view, "action")]

    assert "refund" in dict(forms)
    for name, form in forms:
        assert form.needs_password == (name in NEEDS_PASSWORD.split()), name
