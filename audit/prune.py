"""Prune the trail: let lines go that have been kept long enough, whole links at a time."""

from __future__ import annotations

from datetime import datetime

import structlog
from django.db import connection, transaction

from audit.carry_over import carry_over
from audit.chain import (
    MOST_LINES,
    content_between,
    difference,
    digest_of,
    seal_trail,
    take_chain,
    walk,
)
from audit.legacy import last_seal
from audit.models import Link, MutationAttempt
from audit.record import line_at_once, record
from audit.retention import permitted_cutoff
from audit.signatures import Signature, is_genuine, is_present, sign

log = structlog.get_logger(__name__)

PRUNED = "prune_audit"  # the line that says which links have lost their lines with good reason
MOST_LINKS = 1000  # of one transaction, which also ends once it has MOST_LINES


def prune_trail(*, before: datetime, actor: str, now: datetime) -> int:
    """Delete sealed lines that were recorded before a time, and say so in the trail itself.

    A link goes as a whole, once its newest line is old enough, so that the rest of the chain can
    still be verified. Nothing goes that does not fit its link: it stays for a person to see.
    A role without DELETE is also held to the retention that the database stores.
    Returns how many lines went.
    """
    for link, _, reason in walk(after=pruned_through()):
        if reason:
            log.error("trail_not_pruned", link=link.number, reason=reason)
            return 0
    # A seal of 0.1.0 can span two links, and cannot be checked once the first is pruned.
    if broken := carry_over(pruned=pruned_through()):
        log.error("trail_not_pruned", link=broken[0].number, reason=broken[1])
        return 0
    before, gone = permitted_cutoff(before), 0
    while True:
        step = _prune_oldest_links(before=before, actor=actor, now=now)
        if step == 0:
            return gone
        gone += step


def pruned_through() -> Link | None:
    """Return the newest link whose lines were pruned, by the evidence that a prune has signed."""
    signed = Link.objects.filter(digest__in=signed_digests()).order_by("-number")
    return next((link for link in signed if digest_of(link) == link.digest), None)


def renew_evidence(*, actor: str, now: datetime) -> None:
    """Sign prunes and the carried-over 0.1.0 chain with the current key, where they need it."""
    newest = pruned_through()
    if last_seal():
        seal_trail()
        carry_over(pruned=newest)
    if newest and newest.digest not in signed_digests(by_present_secret=True):
        with transaction.atomic():
            record([_line(newest, 0, actor=actor, now=now)])


@transaction.atomic
def _prune_oldest_links(*, before: datetime, actor: str, now: datetime) -> int:
    if not take_chain():
        return 0
    pruned = pruned_through()
    since = pruned.last_id if pruned else 0
    last, count = pruned, 0
    for link in Link.objects.filter(last_id__gt=since).order_by("number")[:MOST_LINKS]:
        content = content_between(last.last_id if last else 0, link.last_id)
        if content and content.newest >= before:
            break
        if reason := difference(link, content):
            log.error("trail_not_pruned", link=link.number, reason=reason)
            break
        last, count = link, count + link.line_count
        if count >= MOST_LINES:
            break
    if last is None or count == 0:
        return 0
    with connection.cursor() as cursor:
        cursor.execute("SELECT prune_audit_entries(%s, %s, %s)", [since, last.last_id, before])
    record([_line(last, count, actor=actor, now=now)])
    return count


def signed_digests(*, by_present_secret: bool = False) -> list[str]:
    """Return the digests of the links through which a prune says that lines have gone.

    Whoever may write to the trail can write such a line, so only a genuine signature counts.
    """
    lines = MutationAttempt.objects.filter(mutation_type=PRUNED, merchant_id="")
    digests = []
    for response in lines.values_list("handler_response", flat=True):
        match response:
            case {"digest": str(digest), "key_id": str(key_id), "signature": str(value)}:
                genuine = is_genuine(_statement(digest), Signature(key_id, value))
                if genuine and (is_present(key_id) or not by_present_secret):
                    digests.append(digest)
    return digests


def _line(link: Link, count: int, *, actor: str, now: datetime) -> MutationAttempt:
    signature = sign(_statement(link.digest))
    return line_at_once(
        PRUNED,
        now=now,
        merchant_id="",
        actor=actor,
        handler_response={
            "through_link": link.number,
            "through_id": link.last_id,
            "lines": count,
            "digest": link.digest,
            "key_id": signature.key_id,
            "signature": signature.value,
        },
    )


def _statement(digest: str) -> str:
    return f"pruned through the link {digest}"
