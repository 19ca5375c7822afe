"""The routes of ACP."""

from __future__ import annotations

from django.urls import path, re_path

from orders.api.acp import views

urlpatterns = [
    path(".well-known/acp.json", views.discovery),
    path("acp/checkout_sessions", views.create),
    path("acp/checkout_sessions/<checkout_id>", views.read_or_update),
    path("acp/checkout_sessions/<checkout_id>/complete", views.complete),
    path("acp/checkout_sessions/<checkout_id>/cancel", views.cancel),
    re_path("^acp(?:/|$)", views.not_found),
]
