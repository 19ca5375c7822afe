"""Start a run, run its pending probes, and clean up at the provider."""

from __future__ import annotations

import secrets
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import asdict
from http import HTTPStatus
from urllib.parse import urlsplit

from django.db import transaction
from django.utils import timezone

from orders.handlers.base import BUYER, Handler, ProviderUnreadable, Result
from orders.handlers.exchanges import observing
from orders.handlers.payment_forms import FormUnavailable, TokenRejected
from orders.handlers.transport import api_base
from orders.handlers.vaults import VaultUnavailable
from orders.management.provider_check import journal, purchase
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import Check, Probe, Unconfirmed
from orders.management.provider_check.run import BY_CLEANUP, Run
from orders.management.provider_check.transcript import Redactor
from orders.merchants.probe_results import ProbeResult, Verdict, account_digest, results_of
from orders.models import Merchant, ProbeRun

LOOPBACK = {"localhost", "127.0.0.1", "::1"}
MAX_EXCHANGES = 40  # for each probe: the first and the last half
REJECTED = (HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND, HTTPStatus.UNPROCESSABLE_ENTITY)


@transaction.atomic
def start(merchant: Merchant, handler: Handler, *, amount: int, currency: str) -> ProbeRun:
    """Replace the previous run."""
    ProbeRun.objects.filter(merchant=merchant, handler=handler.name).delete()
    return ProbeRun.objects.create(
        merchant=merchant,
        handler=handler.name,
        account=account_digest(handler),
        is_simulated=bool(api_base(handler.name)),
        amount=amount,
        currency=currency,
        started_at=timezone.now(),
        secret=secrets.token_hex(16),
    )


def run_probes(run: Run, only: Collection[str]) -> Iterator[ProbeResult]:
    """Yield each probe's result once it is stored. A result other than `pending` is final."""
    # An assumption that had no check in the stored run may have one now.
    stored = {result.name: result for result in results_of(run.row) if result.has_check}
    results = {
        probe.name: asdict(stored.get(probe.name) or _initial(probe)) for probe in run.suite.probes
    }
    journal.save(run.row, results=list(results.values()), link_expires_at=None)
    for probe in run.suite.probes:
        if only and probe.name not in only:
            continue
        if probe.check and results[probe.name]["verdict"] == Verdict.PENDING:
            run.request_id = ""
            with observing() as run.exchanges:
                verdict, detail = _evaluate(run, probe.check)
            redactor = _redactor(run)
            results[probe.name] |= {
                "verdict": verdict,
                "detail": redactor.message(detail),
                "request_id": run.exchanges[-1].request_id if run.exchanges else run.request_id,
            }
            entries = run.row.transcript.setdefault(probe.name, [])
            entries += map(redactor.exchange, run.exchanges)
            del entries[MAX_EXCHANGES // 2 : -MAX_EXCHANGES // 2]
            # A third-party handler can reach its simulator without any setting of ours.
            hosts = {urlsplit(exchange.url).hostname for exchange in run.exchanges}
            journal.save(
                run.row,
                results=list(results.values()),
                transcript=run.row.transcript,
                is_simulated=run.row.is_simulated or bool(hosts & LOOPBACK),
            )
        yield ProbeResult(**results[probe.name])


def clean_up(run: Run) -> list[str]:
    """Close the link, cancel open challenges and remove saved methods.

    Return the customers who may still have a saved method.
    """
    journal.save(run.row, link_expires_at=None, prompt=None, reply=None)
    for attempt in run.attempts.values():
        if attempt.outcome.waiting_for == BUYER or attempt.outcome.needs_cancel:
            run.cancel(attempt)
    saving = [attempt for attempt in run.attempts.values() if attempt.saves_method]
    return [charge.customer for charge in saving if not _remove_saved(run, charge)]


def reverse_real_payments(run: Run) -> list[str]:
    """Refund or void each real payment once, and describe the results."""
    problems = []
    for charge in run.real_charges:
        if charge.outcome.result is Result.DECLINED:
            continue
        advice = "Its return is not confirmed, so check it at the provider."
        with suppress(Unconfirmed):
            kind = "refund" if run.outcome(charge).captured_amount else "void"
            # The probes use the same names, so neither repeats the other's request.
            run.succeeded(run.modify(_reversal_name(run, charge, kind), kind, charge))
            advice = "It has been returned."
        problems.append(f"{charge.outcome.reference} was a real payment. {advice}")
    return problems


def _reversal_name(run: Run, charge: Attempt, kind: str) -> str:
    other = run.attempts.get(kind)
    return f"{kind}:{charge.id}" if other and other.payment != charge.outcome.reference else kind


def _remove_saved(run: Run, charge: Attempt) -> bool:
    if charge.outcome.result is Result.UNKNOWN:
        found = charge.look_up(charge.outcome.reference)
        if found.result not in (Result.SUCCEEDED, Result.DECLINED):
            return False
        run.record(charge, found)
    if charge.outcome.result is not Result.SUCCEEDED:
        return True
    try:
        method = run.find_saved(charge)
        if method and not run.remover_of(method):
            run.remove(method, by=BY_CLEANUP)
    except VaultUnavailable:
        return False
    return method is not None


def _initial(probe: Probe) -> ProbeResult:
    return ProbeResult(
        name=probe.name,
        feature=probe.feature,
        assumption=probe.assumption,
        verdict=Verdict.PENDING if probe.check else Verdict.NOT_CHECKABLE,
        detail=probe.reason or "Not run yet.",
        has_check=probe.check is not None,
    )


def _evaluate(run: Run, check: Check) -> tuple[Verdict, str]:
    try:
        return Verdict.AGREES, check(run)
    except Unconfirmed as error:
        return error.verdict, str(error)
    except TokenRejected as error:
        return Verdict.DIFFERS, f"The buyer's page would reject the token: {error}"
    except (FormUnavailable, ProviderUnreadable, VaultUnavailable) as error:
        status = run.exchanges[-1].status if run.exchanges else 0
        is_denied = status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)
        if is_denied or getattr(error, "misconfigured", False):
            return Verdict.NOT_ENABLED, str(error)
        return Verdict.DIFFERS if status in REJECTED else Verdict.PENDING, str(error)
    except journal.Superseded:
        raise
    except Exception as error:  # noqa: BLE001 (an unforeseen response must not stop other probes)
        detail = f"The probe failed with {type(error).__name__}. Report this with the transcript."
        return Verdict.NOT_CHECKABLE, detail


def _redactor(run: Run) -> Redactor:
    schema = run.handler.credential_schema
    names = [field.name for field in schema.fields if not field.choices] if schema else []
    values = [run.credentials.get(name, "") for name in names]
    for attempt in run.attempts.values():
        values += [attempt.token, attempt.customer]
    return Redactor(run.row.secret, [*values, *purchase.BUYER.values()])
