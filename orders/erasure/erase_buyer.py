"""Erase one buyer's personal data at one merchant, in one transaction."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from django.db import connection, transaction

from audit.record import record, single_phase_entry
from idempotency import replay_cache
from idempotency.responses import Claim
from orders.base.emails import is_same_email
from orders.erasure import obstacles
from orders.erasure.accounts import (
    Accounts,
    erase_accounts,
    lock_accounts,
    other_accounts,
    purchases_of_assistants,
    queued_removals,
)
from orders.erasure.addresses import erase_addresses
from orders.erasure.copies import Copies, erase_copies, lock_copies
from orders.erasure.log_entries import log_erasure
from orders.erasure.notes import erase_mentions, erase_notes
from orders.erasure.obstacles import Obstacle
from orders.erasure.originals import documents_of, erase_originals
from orders.erasure.purchases import Purchases, lock_purchases
from orders.erasure.redaction import Redactor, identifying_values
from orders.erasure.remains import remaining_mentions
from orders.erasure.search_terms import delete_unused_names
from orders.erasure.selection import Selection, by_email, by_id, without_email
from orders.errors import NotFound
from orders.mails.security_notices import notify_managers
from orders.models import CheckoutSession, Merchant

MUTATION_TYPE = "erase_buyer"
# A few lookups have no index, and read all of a merchant's checkouts, keys or emails.
STATEMENT_TIMEOUT = timedelta(minutes=10)
NAMESAKE = "Purchase {}, which has the same name and no email. If it is theirs, erase it too."

Progress = Callable[[str], None]


class ErasureRejected(Exception):
    """The buyer's data is still needed. Nothing was changed."""

    def __init__(self, found: list[Obstacle]) -> None:
        super().__init__(" ".join(obstacle.message for obstacle in found))
        self.obstacles = found


class CacheUnavailable(Exception):
    """Redis does not respond, so its copies of responses would remain. Nothing was changed."""


@dataclass(slots=True, kw_only=True)
class Erasure:
    """The result of an erasure or of its dry run.

    `shared_ids` are other people's checkouts that name the buyer too. `counts` has the changed
    rows by kind, and `remains` the records that still quote the buyer. `at_providers` describes
    the saved methods that are not removed yet, and `waived` are the obstacles that were overridden.
    """

    checkout_ids: list[str]
    shared_ids: list[str]
    cached_keys: set[str]
    counts: Counter[str] = field(default_factory=Counter)
    remains: list[str] = field(default_factory=list)
    at_providers: list[str] = field(default_factory=list)
    waived: list[Obstacle] = field(default_factory=list)
    is_cache_cleared: bool = False


@dataclass(frozen=True, slots=True)
class _Group:
    purchases: Purchases
    copies: Copies
    redactor: Redactor


def erase_buyer(
    selection: Selection,
    *,
    dry_run: bool = False,
    force: bool | Collection[str] = False,
    progress: Progress = lambda _: None,
    statement_timeout: timedelta = STATEMENT_TIMEOUT,
    claim: Claim | None = None,
    actor: str,
    now: datetime,
) -> Erasure:
    """Erase the selected buyer. Amounts, statuses and the audit log's entries stay as they are.

    Open checkouts are canceled, because nobody could ship them. A dry run does the same work and
    rolls it back. `force` erases orders that are not finished, but never an unresolved payment;
    given the ids of obstacles, it overrides only those. With the `claim` of a user's form, the
    audit entries have its key, and the merchant's managers are notified.

    Raises:
        NotFound, ErasureRejected, CacheUnavailable
    """
    if not Merchant.objects.filter(id=selection.merchant_id).exists():
        raise NotFound(f"There is no merchant {selection.merchant_id}.")
    if not dry_run and not replay_cache.is_up():
        raise CacheUnavailable
    with transaction.atomic(durable=True):
        with connection.cursor() as cursor:
            milliseconds = statement_timeout // timedelta(milliseconds=1)
            cursor.execute(f"SET LOCAL statement_timeout = {milliseconds}")
            cursor.execute("SET LOCAL sarvex.erasing = 'on'")  # the triggers require it
        erasure = _erase(
            selection, force=force, progress=progress, claim=claim, actor=actor, now=now
        )
        transaction.set_rollback(dry_run)
    if not dry_run:
        erasure.is_cache_cleared = replay_cache.evict(
            merchant=selection.merchant_id, keys=erasure.cached_keys
        )
    return erasure


def _erase(
    selection: Selection,
    *,
    force: bool | Collection[str],
    progress: Progress,
    claim: Claim | None,
    actor: str,
    now: datetime,
) -> Erasure:
    progress("Looking for purchases")
    merchant_id = selection.merchant_id
    accounts, own, shared, namesakes = _lock(selection)
    emails = selection.emails | accounts.emails | set(selection.account_emails)
    progress(f"Purchases found: {len(own.checkouts) + len(shared.checkouts)}. Looking for copies")
    own_copies, shared_copies = lock_copies(own), lock_copies(shared)
    values = {
        *emails,
        selection.customer,
        *identifying_values([*documents_of(own), own_copies.responses()]),
    }
    redactor = Redactor(values)
    groups = [
        _Group(own, own_copies, redactor),
        _Group(shared, shared_copies, Redactor(selection.emails, only_email=selection.email)),
    ]
    groups = [group for group in groups if group.purchases.checkouts]
    waived = _check_obstacles(own, groups, force=force, now=now)
    names = {*values, *identifying_values(list(documents_of(shared)))}
    erasure = Erasure(
        checkout_ids=own.checkout_ids,
        shared_ids=shared.checkout_ids,
        cached_keys={record.key for group in groups for record in group.copies.records},
        remains=namesakes if selection.email else other_accounts(own, accounts),
        waived=waived,
    )

    def steps() -> Iterator[tuple[str, int]]:
        yield "saved addresses", erase_addresses(accounts, own)
        for group in groups:
            yield from erase_originals(group.purchases, group.redactor)
            yield from erase_copies(group.copies, group.redactor)
            yield from erase_notes(group.purchases, group.redactor, now=now)
        yield from erase_mentions(merchant_id, emails, redactor, now=now)
        yield "spelling suggestions", delete_unused_names(names)
        yield "open checkouts canceled", _cancel_open_checkouts(own, actor=actor, now=now)
        # Last, because revoking a mandate must not be followed by locks on purchases.
        yield from erase_accounts(merchant_id, accounts, emails, actor=actor, now=now)

    for kind, count in steps():
        if count:
            erasure.counts[kind] += count
            progress(f"  {kind}: {count}")
    for group in groups:
        erasure.remains += remaining_mentions(group.purchases, group.copies.records, group.redactor)
    erasure.at_providers += queued_removals(accounts)
    if erasure.counts:
        _record(merchant_id, groups, accounts, claim=claim, actor=actor, now=now)
        buyers = [buyer.id for buyer in accounts.buyers]
        log_erasure(selection, buyers=buyers, own=own.checkout_ids, shared=shared.checkout_ids)
    return erasure


def _lock(selection: Selection) -> tuple[Accounts, Purchases, Purchases, list[str]]:
    """Return the buyer's accounts and purchases, and other people's that name the buyer too.

    The last value has a sentence for each order that only a person can attribute.
    """
    named = by_id(selection)
    accounts = lock_accounts(selection, named)
    named |= purchases_of_assistants(selection.merchant_id, accounts)
    unpaid, _ = without_email(selection)
    purchases = lock_purchases(selection.merchant_id, named | unpaid | by_email(selection))
    if until := selection.until:
        older = {row.id for row in purchases.checkouts if row.created_at <= until}
        purchases = purchases.only(older.union(selection.checkout_ids))
    # Read again under the locks: a cart may have been given another buyer meanwhile.
    unpaid, ordered = without_email(selection)
    matched = (by_email(selection) | unpaid) - named
    shared = {
        checkout_id
        for checkout_id, email in purchases.owners().items()
        if checkout_id in matched and email and not is_same_email(email, selection.email)
    }
    own = purchases.only(named | (matched - shared))
    budget_ids = tuple(budget.id for budget in accounts.budgets)
    namesakes = [NAMESAKE.format(id_) for id_ in sorted(ordered - named - matched)]
    return accounts, replace(own, budget_ids=budget_ids), purchases.only(shared), namesakes


def _check_obstacles(
    own: Purchases, groups: list[_Group], *, force: bool | Collection[str], now: datetime
) -> list[Obstacle]:
    """Return the obstacles that `force` overrides. Raises `ErasureRejected` for the others."""
    found: list[Obstacle] = []
    for group in groups:
        found += obstacles.unresolved_payments(group.purchases)
        found += obstacles.transfers_in_progress(group.purchases, group.copies.deliveries, now=now)
    waived: list[Obstacle] = []
    for obstacle in obstacles.unfinished_orders(own):
        is_waived = force if isinstance(force, bool) else obstacle.id in force
        (waived if is_waived else found).append(obstacle)
    if found:
        raise ErasureRejected(found)
    return waived


def _cancel_open_checkouts(purchases: Purchases, *, actor: str, now: datetime) -> int:
    status = CheckoutSession.Status
    ids = [row.id for row in purchases.checkouts if row.status_at(now) == status.OPEN]
    record(
        single_phase_entry(
            "cancel_checkout",
            merchant_id=purchases.merchant_id,
            checkout_session_id=checkout_id,
            to_status=status.CANCELED,
            actor=actor,
            now=now,
        )
        for checkout_id in ids
    )
    return CheckoutSession.objects.filter(id__in=ids).update(status=status.CANCELED)


def _record(
    merchant_id: str,
    groups: list[_Group],
    accounts: Accounts,
    *,
    claim: Claim | None,
    actor: str,
    now: datetime,
) -> None:
    """Write an entry for each purchase, or one without any. None of them names the buyer."""
    order_of: dict[str, str] = {}
    for group in groups:
        order_of |= dict.fromkeys(group.purchases.checkout_ids, "")
        order_of |= {order.checkout_id: order.id for order in group.purchases.orders}
    buyer_ids = [buyer.id for buyer in accounts.buyers]
    record(
        single_phase_entry(
            MUTATION_TYPE,
            merchant_id=merchant_id,
            checkout_session_id=checkout_id,
            order_id=order_id,
            handler_response={"buyer_ids": buyer_ids} if buyer_ids else {},
            idempotency_key=claim.key if claim else "",
            request_id=claim.request_id if claim else "",
            actor=actor,
            now=now,
        )
        for checkout_id, order_id in (order_of or {"": ""}).items()
    )
    if claim:
        change = f"erased the personal data of the customer of {claim.subject}"
        notify_managers(merchant_id, change, actor=actor, now=now)
