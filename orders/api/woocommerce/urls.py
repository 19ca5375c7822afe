"""The plugin's routes."""

from __future__ import annotations

from django.urls import path

from orders.api.woocommerce import views

urlpatterns = [
    path("woocommerce/orders/<slug:order_id>/refund", views.refund),
    path("woocommerce/orders/<slug:order_id>/send-owed", views.send_owed),
    path("woocommerce/orders/<slug:order_id>/status", views.status),
]
