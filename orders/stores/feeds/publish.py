"""Publish a feed at a secret URL, and keep its file current."""

from __future__ import annotations

import gzip
import secrets
from datetime import datetime, timedelta
from hashlib import file_digest
from tempfile import TemporaryFile
from typing import Any

from django.db import transaction
from django.db.models.functions import Now

from audit.record import record
from orders.clock import Stopwatch
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import Kind, log_revocation, serial_key
from orders.errors import Invalid
from orders.models import Merchant, PublishedFeed
from orders.stores.base import StoreError
from orders.stores.feeds.export import export_feed, feed_for
from orders.stores.feeds.seller import seller_of
from orders.stores.transport import time_limit

MIN_INTERVAL, BUILD_TIMEOUT = timedelta(minutes=5), timedelta(minutes=15)
IDLE_RATIO = 20  # a large feed keeps a worker and its store busy for a twentieth of the time
PART_SIZE = 2**20


@transaction.atomic
def publish_feed(
    *, merchant: Merchant, platform: str, options: dict[str, Any], actor: str, now: datetime
) -> None:
    """Create the platform's URL, or keep it and change its options."""
    merchant.feeds.update_or_create(
        platform=platform,
        defaults={"options": options, "due_at": Now()},
        create_defaults={"options": options, "secret": secrets.token_hex(24)},
    )
    facts = {"platform": platform, **options}
    record(
        [change_entry("publish_feed", actor=actor, now=now, facts=facts, merchant_id=merchant.id)]
    )


@transaction.atomic
def revoke_feed(
    *, merchant: Merchant, feed_id: int, replace: bool, actor: str, now: datetime
) -> None:
    """Stop a URL. With `replace`, publish the same feed at a new one."""
    for feed in merchant.feeds.select_for_update().filter(id=feed_id):
        log_revocation(Kind.REVOKE_FEED, merchant.id, feed=serial_key(feed))
        feed.delete()
        facts = {"platform": feed.platform}
        entry = change_entry(
            "revoke_feed", actor=actor, now=now, facts=facts, merchant_id=merchant.id
        )
        record([entry])
        if replace:
            publish_feed(
                merchant=merchant,
                platform=feed.platform,
                options=feed.options,
                actor=actor,
                now=now,
            )


def refresh_due_feed() -> bool:
    """Rebuild the most overdue feed, and return whether there was one. A failure keeps its file."""
    if not (feed := PublishedFeed.objects.filter(due_at__lte=Now()).order_by("due_at").first()):
        return False
    # A feed whose options change meanwhile stays due.
    row = PublishedFeed.objects.filter(id=feed.id, options=feed.options)
    row.update(due_at=Now() + BUILD_TIMEOUT)  # in case this process dies
    stopwatch, problem = Stopwatch.now(), ""
    try:
        _build(feed)
    except (Invalid, StoreError) as error:
        problem = str(error)
    row.update(error=problem, due_at=Now() + max(MIN_INTERVAL, stopwatch.ago() * IDLE_RATIO))
    return True


def _build(feed: PublishedFeed) -> None:
    layout = feed_for(feed.platform, seller_of(feed.merchant, **feed.options))
    with TemporaryFile() as file:
        with time_limit(BUILD_TIMEOUT.seconds), gzip.GzipFile("", "wb", 6, file, mtime=0) as packed:
            report = export_feed(merchant=feed.merchant, feed=layout, write=packed.write)
        if not report.exported:  # an empty feed would withdraw all of the merchant's listings
            raise Invalid("No product can be exported.")
        file.seek(0)
        digest = file_digest(file, "sha256").hexdigest()
        file.seek(0)
        with transaction.atomic():
            row = PublishedFeed.objects.filter(id=feed.id)
            if row.exclude(digest=digest).update(digest=digest, exported=report.exported):
                feed.parts.all().delete()
                while content := file.read(PART_SIZE):
                    feed.parts.create(content=content)
            row.update(built_at=Now())
