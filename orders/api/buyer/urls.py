"""The routes of the buyer's page."""

from __future__ import annotations

from django.urls import re_path

from orders.api.buyer import provider_check
from orders.api.buyer.buyer_page import buyer_page, buyer_receipt
from orders.api.buyer.disconnected_links import unless_disconnected
from orders.api.buyer.languages import translated
from orders.api.buyer.order_requests.address_confirmation import address_confirmation
from orders.api.buyer.order_requests.request_view import send_request
from orders.api.buyer.order_requests.withdrawal_view import withdrawal
from orders.api.buyer.payment import payment_views
from orders.api.buyer.payment.challenges import end_challenge
from orders.api.buyer.payment.own_carts import own_cart

VISIT = r"^buyer/pay/(?P<checkout_id>\w+)/visit_secret_(?P<secret>[0-9a-f]+)"
CHECK = r"^buyer/check/run_secret_(?P<secret>[0-9a-f]+)"
CHECK_STEP = rf"{CHECK}/(?P<step>[0-9a-f]+)"

urlpatterns = [
    re_path(f"{VISIT}$", translated(payment_views.review)),
    re_path(f"{VISIT}/attempts$", translated(payment_views.submit)),
    re_path(f"{VISIT}/return$", translated(payment_views.returned)),
    re_path(f"{VISIT}/cancel$", translated(payment_views.cancel)),
    re_path(f"{VISIT}/own-cart$", translated(own_cart)),
    re_path(f"{CHECK}$", provider_check.show_step),
    re_path(f"{CHECK_STEP}/card$", provider_check.submit_card),
    re_path(f"{CHECK_STEP}/return$", provider_check.returned),
    re_path(f"{CHECK_STEP}/skip$", provider_check.skip),
    re_path(
        r"^buyer/address/(?P<request_id>\w+)_secret_(?P<secret>[0-9a-f]+)$",
        translated(address_confirmation),
    ),
    re_path(r"^buyer/(?P<link>\w+)/requests$", translated(unless_disconnected(send_request))),
    re_path(r"^buyer/(?P<link>\w+)/withdrawal$", translated(unless_disconnected(withdrawal))),
    re_path(
        r"^buyer/(?P<link>\w+)/end-authentication$", translated(unless_disconnected(end_challenge))
    ),
    re_path(r"^buyer/(?P<link>\w+)/receipt$", translated(unless_disconnected(buyer_receipt))),
    re_path(r"^buyer(?:/(?P<link>[\s\S]*))?$", translated(unless_disconnected(buyer_page))),
]
