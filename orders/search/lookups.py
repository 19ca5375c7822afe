"""Exact look-ups by any id, each of them one probe of an index.

`merchants` is None for staff, who search all merchants: see `orders.search.merchant_scope`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from django.conf import settings
from django.db.models import Case, Model, Q, QuerySet, Value, When
from django.db.models.functions import Lower
from django.db.models.lookups import Exact, In

from audit.models import MutationAttempt
from audit.queries import entries_for_attempt, entries_for_request
from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from orders.base.id_formats import (
    API_KEY,
    ATTEMPT_ID,
    CHECKOUT_ID,
    EVENT_ID,
    HANDLER_KEY,
    KEY,
    OPERATION_ID,
    ORDER_ID,
    ORDER_REQUEST_ID,
    PROVIDER_ID,
    SPENDING_ID,
    SPENDING_PROVIDER_ID,
    id_in_link,
    unquoted,
)
from orders.base.inline import Inline
from orders.base.typed_text import plain_digits
from orders.core.key_aliases import aliased_checkout, expand_alias
from orders.core.sent_keys import uses_of
from orders.handlers.registry import capabilities_of, known_handlers
from orders.models import (
    ApiKey,
    CheckoutSession,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
    OrderRequest,
    OrphanCharge,
    ProviderEvent,
)
from orders.models.buyers import BuyerEmail, RequestedBuyerEmail
from orders.models.checkouts import MerchantOrderId
from orders.models.orders import key_digest
from orders.search.merchant_scope import Merchants, owned_by, probing

MAX_MATCHES = 200
# The foreign key from an operation, by id prefix.
SUBJECTS = {"crd": "card", "ben": "beneficiary", "pyt": "payout"}
MAX_BUYER_MATCHES = 5_000


@dataclass(frozen=True, slots=True, kw_only=True)
class IdMatches:
    """The rows that match an id, newest first, and their related orders.

    `others` holds an audit entry, an outbox event, an API key or orphan charges. `is_sent_key`
    means that requests with this key are stored under other keys. `numbered` lists the checkouts
    whose order number matches, the best match first.
    """

    operations: list[Operation] = field(default_factory=list)
    checkouts: list[CheckoutSession] = field(default_factory=list)
    keys: list[IdempotencyRecord] = field(default_factory=list)
    movements: list[ExternalMovement] = field(default_factory=list)
    others: list[Model] = field(default_factory=list)
    order_ids: set[str] = field(default_factory=set)
    is_sent_key: bool = False
    numbered: list[str] = field(default_factory=list)

    @property
    def checkout_ids(self) -> set[str]:
        """The ids of the matching checkouts, and of the matching operations' checkouts."""
        ids = {checkout.id for checkout in self.checkouts}
        return ids | {
            operation.checkout_id for operation in self.operations if operation.checkout_id
        }

    def __bool__(self) -> bool:
        rows = (self.operations, self.checkouts, self.keys, self.movements, self.others)
        return any(rows) or bool(self.order_ids)


@dataclass(frozen=True, slots=True, kw_only=True)
class _Trace:
    """The objects that a request or attempt affected, from the audit and request logs."""

    operation_ids: set[str]
    checkout_ids: set[str]
    order_ids: set[str]
    keys: set[str]


def find_by_id(
    text: str, *, merchants: Merchants, order_numbers: Sequence[str] = (), reads_links: bool = True
) -> IdMatches:
    """Return these merchants' rows that match an id of any kind.

    Idempotency keys and merchant order ids have no fixed format, so they are always looked up.
    Request ids are tried only if nothing else matches. Merchant order ids and `order_numbers` match
    as typed, in upper case and in lower case. A text that matches nothing is read as a link, or in
    ASCII digits. A link's secret is not needed: it grants nothing that `merchants` does not.
    """
    text = unquoted(text)
    matches = _with_sent_key(_by_stored_id(text, merchants, order_numbers), text, merchants)
    linked = id_in_link(text) if reads_links else ""
    if not matches and (meant := linked or plain_digits(text)) not in ("", text):
        return find_by_id(
            meant, merchants=merchants, order_numbers=order_numbers, reads_links=False
        )
    return matches


def _with_sent_key(matches: IdMatches, text: str, merchants: Merchants) -> IdMatches:
    """Add the requests that were sent with this key, and their purchases."""
    uses = uses_of(text, merchants=merchants)
    if not uses:
        return matches
    owners, keys = sorted({use.merchant for use in uses}), {use.key for use in uses} - {""}
    operations = Operation.objects.filter(merchant__in=owners, idempotency_key__in=sorted(keys))
    trace = _Trace(
        operation_ids=set(operations.values_list("id", flat=True)),
        checkout_ids={use.subject for use in uses} - {""},
        order_ids=set(),
        keys=keys,
    )
    sent = _touched(trace, owners)
    return replace(
        matches,
        operations=_merged(matches.operations, sent.operations),
        checkouts=_merged(matches.checkouts, sent.checkouts),
        keys=_merged(matches.keys, sent.keys),
        order_ids=matches.order_ids | sent.order_ids,
        is_sent_key=True,
    )


def _merged[Row: Model](rows: list[Row], more: list[Row]) -> list[Row]:
    return list(dict.fromkeys([*rows, *more]))


def _by_stored_id(text: str, merchants: Merchants, order_numbers: Sequence[str]) -> IdMatches:
    if matches := _by_sarvex_id(text, merchants):
        return matches
    matches = _by_id_format(text, merchants) if KEY.fullmatch(text) else IdMatches()
    spellings = sorted(
        {each for name in (text, *order_numbers) for each in (name, name.upper(), name.lower())}
    )
    orders = Order.objects.filter(probing(merchants), merchant_order_id__in=spellings)
    matches.order_ids.update(orders.values_list("id", flat=True)[:MAX_MATCHES])
    checkout_ids = {checkout.id for checkout in matches.checkouts}
    checkouts = CheckoutSession.objects.filter(
        In(MerchantOrderId("metadata"), spellings), probing(merchants)
    )
    matches.checkouts.extend(
        row for row in _unsettled_first(checkouts) if row.id not in checkout_ids
    )
    if not matches and KEY.fullmatch(text):
        return _touched(_trace(text, merchants), merchants)
    return matches


def has_email(email: str, *, merchants: Merchants) -> Q:
    """Return the condition that the buyer's email equals this one, ignoring case."""
    return Q(Exact(BuyerEmail("buyer"), Lower(Value(email)))) & probing(merchants)


def checkouts_of_buyer(email: str, *, merchants: Merchants) -> list[CheckoutSession]:
    """Return the checkouts that have this email themselves or in a payment attempt.

    Unresolved payments come first regardless of age, then the rest, newest first.
    """
    charges = Operation.objects.filter(
        Exact(RequestedBuyerEmail("handler_request"), Lower(Value(email))),
        probing(merchants),
    )
    # With ORDER BY, PostgreSQL may scan all charges in that order.
    attempted_ids = set(
        charges.order_by().values_list("checkout_id", flat=True)[:MAX_BUYER_MATCHES]
    )
    condition = has_email(email, merchants=merchants) | Q(id__in=sorted(attempted_ids))
    return _unsettled_first(CheckoutSession.objects.filter(condition))


def _unsettled_first(rows: QuerySet[CheckoutSession]) -> list[CheckoutSession]:
    completing = Case(When(status=CheckoutSession.Status.COMPLETING, then=0), default=1)
    return list(rows.order_by(completing, "-created_at", "-id")[:MAX_MATCHES])


def _by_sarvex_id(text: str, merchants: Merchants) -> IdMatches:
    """Look up a mutation attempt, outbox event or API key, with its related rows."""
    if ATTEMPT_ID.fullmatch(text) and (entries := entries_for_attempt(text, merchants=merchants)):
        return _touched(_trace_of(entries, []), merchants, others=entries[-1:])
    if EVENT_ID.fullmatch(text):
        events = OutboxEvent.objects.filter(owned_by(merchants), event_id=text)
        if event := events.first():
            subjects = {event.subject}
            trace = _Trace(
                operation_ids=subjects, checkout_ids=subjects, order_ids=subjects, keys=set()
            )
            return _touched(trace, merchants, others=[event])
    if API_KEY.fullmatch(text):
        keys = ApiKey.objects.filter(owned_by(merchants), prefix=text)
        return IdMatches(others=list(keys.defer("hash")))
    return IdMatches()


def _by_id_format(text: str, merchants: Merchants) -> IdMatches:
    named_keys = _expanded(text, merchants)
    operations = orders = Q(idempotency_key__in=named_keys) & probing(merchants)
    movements = _lost_refunds(named_keys, merchants)
    orphans = _lost_charges(text, named_keys, merchants)
    # A recovered charge's old identifiers resolve to the operation that recovered it.
    recovered = {charge.operation_id for charge in orphans if charge.checkout_session_id != text}
    operations |= Q(id__in=recovered)
    if OPERATION_ID.fullmatch(text):
        operations |= Q(id=text)
    if SPENDING_ID.fullmatch(text) and (subject := SUBJECTS.get(text[:3])):
        operations |= Q(**{subject: text})
    if ORDER_ID.fullmatch(text.lower()):
        orders |= Q(id=text.lower())
    if CHECKOUT_ID.fullmatch(text):
        orders |= Q(checkout_id=text)
    if ORDER_REQUEST_ID.fullmatch(text):
        orders |= Q(id=OrderRequest.objects.filter(id=text).values("order")[:1])
    if HANDLER_KEY.fullmatch(text):
        by_handler_key = Operation.objects.filter(probing(merchants), handler_key=text)
        by_handler_key = by_handler_key.filter(handler__in=list(settings.PAYMENT_HANDLERS))
        operations |= Q(id__in=list(by_handler_key.values_list("id", flat=True)[:MAX_MATCHES]))
    if _may_be_provider_id(text):
        movements += _movements(text, merchants)
        events = _events(text, merchants)
        # Provider events link a charge, refund or dispute to its payment.
        payments = {text, *(event.payment for event in events)} - {""}
        operations |= Q(reference=text) | Q(id__in={event.operation_id for event in events})
        operations |= ~Q(contradicted_by=Inline("")) & Q(contradicted_by=text)
        orders |= Q(payment_reference__in=sorted(payments))
    matching = list(
        Operation.objects.filter(operations, owned_by(merchants)).order_by("-id")[:MAX_MATCHES]
    )
    of_orders = {row.order_id for row in matching} | {row.order_id for row in movements}
    orders |= Q(id__in=of_orders - {None})
    keys = {*named_keys, *(operation.idempotency_key for operation in matching)} - {""}
    ids = Order.objects.filter(orders, owned_by(merchants)).values_list("id", flat=True)
    return IdMatches(
        operations=matching,
        checkouts=_checkouts(
            {text, *(charge.checkout_session_id for charge in orphans)}, merchants
        ),
        keys=_keys(keys, merchants),
        movements=movements,
        others=[charge for charge in orphans if charge.operation_id is None],
        order_ids=set(ids[:MAX_MATCHES]),
    )


def _expanded(key: str, merchants: Merchants) -> list[str]:
    if aliased_checkout(key) is None:
        return [key]
    ids = Merchant.objects.values_list("id", flat=True) if merchants is None else merchants
    return expand_alias(key, merchants=list(ids))


def _may_be_provider_id(text: str) -> bool:
    """Whether a text has the format of any handler's ids. Without a prefix, it may be a name."""
    patterns = [
        PROVIDER_ID,
        SPENDING_PROVIDER_ID,
        *(capabilities_of(name).id_pattern for name in known_handlers()),
    ]
    return any(pattern and pattern.fullmatch(text) for pattern in patterns)


def _lost_charges(text: str, keys: list[str], merchants: Merchants) -> list[OrphanCharge]:
    """Return the orphan charges that match this id or these keys."""
    names = Q(reference=text) | Q(operation_name=text) | Q(planned_order_id=text.lower())
    orphans = OrphanCharge.objects.filter(owned_by(merchants))
    names |= Q(checkout_session_id=text) | Q(
        request_digits__in=_key_digests(keys, orphans, merchants)
    )
    return list(orphans.filter(names).order_by("-id")[:MAX_MATCHES])


def _lost_refunds(keys: list[str], merchants: Merchants) -> list[ExternalMovement]:
    """Return the refunds of this key whose request the database has lost."""
    is_lost = ~Q(request_digits=Inline("")) & Q(operation=None)
    refunds = ExternalMovement.objects.filter(owned_by(merchants), is_lost)
    matching = refunds.filter(request_digits__in=_key_digests(keys, refunds, merchants))
    return list(matching.select_related("order").order_by("-id")[:MAX_MATCHES])


def _key_digests[Row: Model](
    keys: list[str], lost: QuerySet[Row], merchants: Merchants
) -> list[str]:
    """Return each key's digest at each merchant with `lost` rows, which keep only the digest."""
    if merchants is None:
        merchants = list(lost.order_by().values_list("merchant", flat=True).distinct())
    return [
        key_digest(merchant=merchant, key=name, generation=0)
        for name in keys
        for merchant in merchants
    ]


def _touched(trace: _Trace, merchants: Merchants, others: Sequence[Model] = ()) -> IdMatches:
    rows = Operation.objects.filter(owned_by(merchants), id__in=sorted(trace.operation_ids))
    operations = list(rows.order_by("-id")[:MAX_MATCHES])
    order_ids = trace.order_ids | {row.order_id for row in operations if row.order_id}
    orders = Order.objects.filter(
        Q(id__in=sorted(order_ids)) | Q(checkout_id__in=sorted(trace.checkout_ids)),
        owned_by(merchants),
    )
    return IdMatches(
        operations=operations,
        checkouts=_checkouts(trace.checkout_ids, merchants),
        keys=_keys(trace.keys, merchants),
        others=list(others),
        order_ids=set(orders.values_list("id", flat=True)[:MAX_MATCHES]),
    )


def _trace(text: str, merchants: Merchants) -> _Trace:
    entries = entries_for_request(text, merchants=merchants, limit=MAX_MATCHES)
    requests = Arrival.objects.all()
    # A key whose requests were all rejected appears only in the request log.
    by_key = requests.filter(probing(merchants), key__in=_expanded(text, merchants))
    row_sets = [
        requests.filter(owned_by(merchants), request_id=text)[:MAX_MATCHES],
        by_key[:MAX_MATCHES],
    ]
    return _trace_of(entries, [request for rows in row_sets for request in rows])


def _trace_of(entries: list[MutationAttempt], requests: list[Arrival]) -> _Trace:
    subjects = {request.subject for request in requests}
    keys = {entry.idempotency_key for entry in entries} | {request.key for request in requests}
    return _Trace(
        operation_ids={entry.operation_id for entry in entries} - {""},
        checkout_ids={entry.checkout_session_id for entry in entries} - {""} | subjects,
        order_ids={entry.order_id for entry in entries} - {""} | subjects,
        keys=keys - {""},
    )


def _events(text: str, merchants: Merchants) -> list[ProviderEvent]:
    """Return the provider events that have this id or refer to it."""
    rows = ProviderEvent.objects.all()
    if text.startswith("evt_"):
        handlers = list(settings.PAYMENT_HANDLERS)
        return list(
            rows.filter(probing(merchants), handler__in=handlers, event_id=text)[:MAX_MATCHES]
        )
    return list(rows.filter(owned_by(merchants), reference=text)[:MAX_MATCHES])


def _movements(text: str, merchants: Merchants) -> list[ExternalMovement]:
    rows = ExternalMovement.objects.filter(owned_by(merchants), reference=text)
    return list(rows.select_related("order").order_by("-id")[:MAX_MATCHES])


def _checkouts(ids: set[str], merchants: Merchants) -> list[CheckoutSession]:
    checkout_ids = sorted(checkout_id for checkout_id in ids if CHECKOUT_ID.fullmatch(checkout_id))
    if not checkout_ids:
        return []
    rows = CheckoutSession.objects.filter(owned_by(merchants), id__in=checkout_ids)
    return list(rows.order_by("-id")[:MAX_MATCHES])


def _keys(keys: set[str], merchants: Merchants) -> list[IdempotencyRecord]:
    if not keys:
        return []
    rows = IdempotencyRecord.objects.filter(probing(merchants), key__in=sorted(keys))
    return list(rows.defer("answer_body", "answer_headers").order_by("-id")[:MAX_MATCHES])
