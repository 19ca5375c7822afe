"""Erase emails and the free texts in which people or other systems describe the buyer."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import Any
from urllib.parse import parse_qsl

from django.db.models import Model, Q, QuerySet

from audit.models import Note
from orders.base.actor_names import USER_SUFFIX
from orders.base.emails import is_same_email
from orders.base.erased import ERASED
from orders.base.tracking_links import LINK
from orders.erasure.purchases import Purchases, locked, rewrite
from orders.erasure.redaction import Redactor
from orders.models import (
    Comment,
    Finding,
    IntendedRepeat,
    Mail,
    Member,
    OfflineRefund,
    OrderRequest,
    RefundRequest,
    SavedView,
    ShipmentBatch,
    ShipmentLine,
    Store,
    StoreOrder,
)
from orders.search.merchant_scope import is_among

NOT_SENT = "Not sent: the buyer's personal data was erased."
# The other kinds go to the merchant's users and to staff.
TO_BUYERS = Mail.TO_BUYERS


def erase_notes(
    purchases: Purchases, redactor: Redactor, *, now: datetime
) -> Iterator[tuple[str, int]]:
    """Yield each kind of row with the number that changed."""

    def erase(rows: QuerySet[Any], *, notes: str = "", texts: str = "") -> int:
        """Erase the fields in `notes` as a whole, and the buyer's values in those in `texts`."""

        def fields(row: Model) -> dict[str, Any]:
            whole = {name: redactor.note(getattr(row, name)) for name in notes.split()}
            return whole | {name: _redacted(row, name, redactor) for name in texts.split()}

        return rewrite(locked(rows), fields)

    checkouts, orders = purchases.checkout_ids, purchases.order_ids
    of_checkouts, of_orders = is_among("checkout", checkouts), is_among("order", orders)
    mails = locked(Mail.objects.filter(of_checkouts))
    yield "emails", rewrite(mails, lambda mail: _mail(mail, redactor, now=now))
    yield "comments", erase(Comment.objects.filter(of_checkouts), notes="text")
    refund_requests = RefundRequest.objects.filter(of_orders)
    yield "refund requests", erase(refund_requests, notes="reason message note")
    requests = OrderRequest.objects.filter(of_orders)
    yield "order requests", erase(requests, notes="reason long_reason message")
    yield "offline refunds", erase(OfflineRefund.objects.filter(of_orders), notes="note")
    in_pair = is_among("first", checkouts) | is_among("second", checkouts)
    yield "duplicate decisions", erase(IntendedRepeat.objects.filter(in_pair), notes="reason")
    findings = Finding.objects.filter(
        is_among("subject", purchases.ids)
        | Q(evidence__order_ids__has_any_keys=orders)
        | Q(evidence__operation_ids__has_any_keys=purchases.ids)
        | Q(evidence__checkout_session_ids__has_any_keys=checkouts),
        merchant=purchases.merchant_id,
    )
    yield "findings", erase(findings, notes="closed_because", texts="detail")
    subjects = [*purchases.ids, *map(str, findings.values_list("id", flat=True))]
    yield "audit notes", erase(Note.objects.filter(subjects__has_any_keys=subjects), notes="text")
    yield "store errors", erase(StoreOrder.objects.filter(of_orders), texts="detail")
    # Every sync writes its store's row, so lock only a row that changes.
    stores = Store.objects.filter(merchant=purchases.merchant_id)
    quoting = [store.id for store in stores if redactor.is_quoted_in(store.last_error)]
    yield "store errors", erase(stores.filter(id__in=quoting), texts="last_error")
    lines = ShipmentLine.objects.filter(of_orders)
    yield "shipment batches", erase(lines, texts="text detail warning")
    batches = ShipmentBatch.objects.filter(id__in=lines.values("batch"))
    if not redactor.only_email:  # a tracking link can contain a postcode
        rewrite(locked(lines), lambda line: {"parcels": redactor.document(line.parcels)})
        rewrite(locked(batches), lambda batch: {"source": LINK.sub(ERASED, batch.source)})
    yield "shipment batches", erase(batches, texts="source")


def erase_mentions(
    merchant_id: str, emails: set[str], redactor: Redactor, *, now: datetime
) -> Iterator[tuple[str, int]]:
    """Erase the buyer's email addresses from the merchant's rows outside the buyer's purchases.

    A name could be another person's there. It only removes a saved view, which loses no record.
    """
    by_email = Redactor(emails)

    def quoting(field: str) -> Q:
        return Q(*(Q(**{f"{field}__icontains": email}) for email in emails), _connector=Q.OR)

    def erase(rows: QuerySet[Any], field: str) -> int:
        quoted = locked(rows.filter(quoting(field)))
        return rewrite(quoted, lambda row: {field: _redacted(row, field, by_email)})

    members = Member.objects.filter(merchant=merchant_id)
    users = [
        f"merchant:{name}{USER_SUFFIX}" for name in members.values_list("user__username", flat=True)
    ]
    views = SavedView.objects.filter(Q(owner__in=users) | Q(owner__startswith="staff:"))
    searches = [view.id for view in views if _searches_for(view, merchant_id, redactor)]
    yield "saved views", SavedView.objects.filter(id__in=searches).delete()[0]
    if not emails:
        return
    yield "comments", erase(Comment.objects.filter(merchant=merchant_id), "text")
    yield "shipment batches", erase(ShipmentBatch.objects.filter(actor__in=users), "source")
    yield "shipment batches", erase(ShipmentLine.objects.filter(batch__actor__in=users), "text")
    requests = OrderRequest.objects.filter(merchant=merchant_id)
    statements = [
        request
        for request in locked(requests.filter(quoting("withdrawal__buyer__email")))
        if by_email.is_quoted_in(request.withdrawal)
    ]
    mail_ids = [mail_id for request in statements for mail_id in request.statement["mails"]]
    acknowledgements = locked(Mail.objects.filter(id__in=mail_ids))
    yield "emails", rewrite(acknowledgements, lambda mail: _erased_mail(mail, now=now))
    count = rewrite(statements, lambda row: {"withdrawal": by_email.document(row.withdrawal)})
    yield "order requests", count
    to_buyers = Mail.objects.filter(merchant=merchant_id, kind__in=TO_BUYERS)
    received = [
        mail
        for mail in locked(to_buyers.filter(quoting("recipient")))
        if any(is_same_email(mail.recipient, email) for email in emails)
    ]
    yield "emails", rewrite(received, lambda mail: _erased_mail(mail, now=now))


def _redacted(row: Model, name: str, redactor: Redactor) -> str:
    """Return a field without the buyer's values. The placeholder can be longer than they are."""
    max_length = getattr(row._meta.get_field(name), "max_length", None)
    return str(redactor.text(getattr(row, name)))[:max_length]


def _mail(mail: Mail, redactor: Redactor, *, now: datetime) -> dict[str, Any]:
    is_notice_to_send = mail.kind not in TO_BUYERS and mail.ended_at is None
    if redactor.only_email or is_notice_to_send:
        return {name: _redacted(mail, name, redactor) for name in ("subject", "text", "html")}
    return _erased_mail(mail, now=now)


def _erased_mail(mail: Mail, *, now: datetime) -> dict[str, Any]:
    fields: dict[str, Any] = dict.fromkeys(("subject", "text", "html"), ERASED)
    fields["is_encrypted"] = False
    if mail.kind in TO_BUYERS:
        fields["recipient"] = ERASED
    if mail.status == Mail.Status.QUEUED:
        fields |= {"status": Mail.Status.REFUSED, "ended_at": now, "error": NOT_SENT}
    return fields


def _searches_for(view: SavedView, merchant_id: str, redactor: Redactor) -> bool:
    filters = dict(parse_qsl(view.query))
    is_for_merchant = filters.get("merchant", merchant_id) == merchant_id
    return is_for_merchant and redactor.is_quoted_in([view.name, *filters.values()])
