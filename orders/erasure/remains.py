"""Find the buyer's values in the records that an erasure must not change."""

from __future__ import annotations

from collections.abc import Iterator

from django.conf import settings

from audit.models import MutationAttempt
from idempotency.models import IdempotencyRecord
from orders.erasure.purchases import Purchases
from orders.erasure.redaction import Redactor
from orders.models import Mandate
from orders.search.merchant_scope import is_among


def remaining_mentions(
    purchases: Purchases, records: list[IdempotencyRecord], redactor: Redactor
) -> Iterator[str]:
    """Yield a sentence for each record that still quotes the buyer, without repeating the value."""
    order_ids = {*purchases.order_ids, *(row.planned_order_id for row in purchases.operations)}
    entries = MutationAttempt.objects.filter(is_among("order_id", order_ids)).exclude(order_id="")
    fields = ("mutation_id", "recorded_at", "error_message", "handler_response")
    for entry in entries.order_by("id").values_list(*fields, named=True):
        if redactor.is_quoted_in([entry.error_message, entry.handler_response]):
            until = entry.recorded_at + settings.SARVEX_AUDIT_RETENTION
            yield f"Audit entry {entry.mutation_id}, until it is pruned after {until:%Y-%m-%d}."
    for checkout in purchases.checkouts:
        codes = (checkout.pricing or {}).get("discount_codes")
        if redactor.is_quoted_in([checkout.line_items, checkout.merchant_order_id, codes]):
            yield f"The items, discount codes or order number of checkout {checkout.id}."
    for record in records:
        if redactor.is_quoted_in([record.key, record.sent_key, record.request_id]):
            yield f"An idempotency key or request ID for {record.subject or record.result_id}."
    mandate_ids = {operation.mandate_id for operation in purchases.operations} - {None}
    for mandate in Mandate.objects.filter(id__in=mandate_ids):
        if redactor.is_quoted_in(mandate.description):
            yield f"The description of mandate {mandate.id}."
