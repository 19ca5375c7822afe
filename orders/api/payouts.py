"""The API for payouts."""

from __future__ import annotations

from django.urls import URLPattern

urlpatterns: list[URLPattern] = []
