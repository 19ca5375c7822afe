"""Periodic audit log tasks. They take no arguments and are never retried."""

from __future__ import annotations

from datetime import timedelta

import structlog
from celery import shared_task
from celery.exceptions import Ignore
from django.conf import settings

from audit.chain import seal_audit_log
from audit.digest_export import ChainRewritten, DigestExportError, export_digests
from audit.scheduled_verification import verify_next_batch

log = structlog.get_logger(__name__)

TIME_LIMIT = timedelta(seconds=5)


@shared_task(name="audit.seal_trail", ignore_result=True)
def seal() -> None:
    """Seal the entries written since the last run."""
    seal_audit_log()


@shared_task(name="audit.verify_trail", ignore_result=True)
def verify() -> None:
    """Verify the next batch of links against their entries."""
    verify_next_batch(time_limit=TIME_LIMIT)


@shared_task(name="audit.hand_over_digests", ignore_result=True)
def export_new_digests() -> None:
    """Export the digests of new links, if SARVEX_DIGESTS_TO is set.

    A failed export does not count as a successful run, so an alert fires after an hour.
    """
    if not settings.SARVEX_DIGESTS_TO:
        return
    try:
        export_digests(settings.SARVEX_DIGESTS_TO)
    except ChainRewritten as error:
        log.error("trail_made_anew", reason=str(error))  # noqa: TRY400 (no traceback is needed)
        raise Ignore from error
    except DigestExportError as error:
        log.warning("digests_not_handed_over", reason=str(error))
        raise Ignore from error
