"""UCP's routes."""

from __future__ import annotations

from django.urls import path, re_path

from orders.api.mcp_server.transport import serve
from orders.api.ucp import tools, views

urlpatterns = [
    path(".well-known/ucp", views.profile),
    path(".well-known/ucp/<version>", views.profile),
    path("ucp/catalog/search", views.search),
    path("ucp/catalog/lookup", views.lookup),
    path("ucp/catalog/product", views.product),
    path("ucp/carts", views.create_cart),
    path("ucp/carts/<cart_id>", views.cart),
    path("ucp/carts/<cart_id>/cancel", views.cancel_cart),
    path("ucp/checkout-sessions", views.create),
    path("ucp/checkout-sessions/<checkout_id>", views.checkout),
    path("ucp/checkout-sessions/<checkout_id>/complete", views.complete),
    path("ucp/checkout-sessions/<checkout_id>/cancel", views.cancel),
    path("ucp/orders/<order_id>", views.order),
    path("ucp/profiles/<slug:merchant_id>", views.profile),
    path("ucp/profiles/<slug:merchant_id>/<version>", views.profile),
    re_path(r"^ucp/mcp(?P<subpath>/.*)?$", serve, {"server": tools.SERVER}),
    re_path(r"^ucp(?:/|$)", views.not_found),
]
