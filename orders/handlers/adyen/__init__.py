"""The Adyen handler. Payments cannot be read back, so it uses stored webhooks and reports."""

from __future__ import annotations

from orders.handlers.adyen.handler import AdyenHandler

__all__ = ["AdyenHandler"]
