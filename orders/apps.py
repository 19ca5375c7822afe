"""Django configuration of the `orders` app."""

from __future__ import annotations

from django.apps import AppConfig
from django.db.models.signals import post_save


class OrdersConfig(AppConfig):
    name = "orders"
    verbose_name = "Orders"

    def ready(self) -> None:
        from orders.core.revocation_log import log_password_change

        post_save.connect(log_password_change, sender="auth.User")
