"""Each rule in `docs/alerts.yml` fires for its own cause, and no other rule fires with it."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml

from orders.anomalies.anomaly_kinds import INDETERMINATE, KINDS, LIKELY_DUPLICATE
from sarvex.dev.doclint.checks import anchors
from sarvex.dev.servers import CHECKOUT
from sarvex.metrics.installation import QUEUES

pytestmark = pytest.mark.system

RULES = CHECKOUT / "docs" / "alerts.yml"
ALERTS = {
    rule["alert"]: rule
    for group in yaml.safe_load(RULES.read_text("utf-8"))["groups"]
    for rule in group["rules"]
}
PRUNE, EXPORT_DIGESTS = "orders.prune", "audit.hand_over_digests"
TASKS = ("idempotency.deliver_due", "orders.reconcile_operations", PRUNE, EXPORT_DIGESTS)
REQUESTS = "sarvex_http_request_duration_seconds_count"
CALLS = "sarvex_provider_call_duration_seconds_count"
AUTHORIZATIONS = "sarvex_card_authorization_duration_seconds"
DENIALS = 'sarvex_mandate_denials_total{code="mandate_limit_exceeded"}'
COMPLETE = 'method="POST",route="complete"'

# Series in promtool's notation, one sample a minute: `0+60x240` starts at 0 and adds 60 each time.
NEVER, NOW, BUSY = "0x240", "0+60x240", "0+100x240"
HEALTHY = {
    **{f'sarvex_queue_length{{queue="{queue}"}}': NEVER for queue in QUEUES},
    **{f'sarvex_queue_oldest_age_seconds{{queue="{queue}"}}': NEVER for queue in QUEUES},
    **{f'sarvex_findings_open{{kind="{kind}"}}': NEVER for kind in KINDS},
    **{f'sarvex_task_last_success_timestamp_seconds{{task="{task}"}}': NOW for task in TASKS},
    "sarvex_beat_last_run_timestamp_seconds": NOW,
    'sarvex_reconciliation_lag_seconds{handler="paypal"}': "50000x240",
    "sarvex_store_reconciliation_age_seconds": "90000x240",
    "sarvex_audit_chain_valid": "1x240",
    "sarvex_audit_unsealed_age_seconds": "60x240",
    "sarvex_audit_verified_age_seconds": "90000x240",
    "sarvex_database_up": "1x240",
    "sarvex_redis_up": "1x240",
    # One more than orders: a process was killed between the two increments last week.
    "sarvex_charges_succeeded_total": "1+100x240",
    "sarvex_orders_created_total": BUSY,
    f'{REQUESTS}{{{COMPLETE},status="200",idempotency="first"}}': BUSY,
    f'{REQUESTS}{{{COMPLETE},status="409",idempotency="reused"}}': "0x120 1x120",
    f'{CALLS}{{handler="stripe",verb="charge",outcome="succeeded"}}': BUSY,
    f'{CALLS}{{handler="stripe",verb="charge",outcome="unknown"}}': "0+1x240",
    # Many buyers authenticate, and a payment has been processing for hours.
    f'{CALLS}{{handler="stripe",verb="charge",outcome="pending"}}': "0+50x240",
    'sarvex_queue_oldest_age_seconds{queue="waiting_for_provider"}': "9000x240",
    # A refund that is pending at the bank.
    f'{CALLS}{{handler="sleepy",verb="look_up_refund",outcome="unknown"}}': "0+1x240",
    'sarvex_findings_open{kind="likely_duplicate"}': "40x240",
    DENIALS: "0+2x240",
    f"{AUTHORIZATIONS}_count": BUSY,
    f'{AUTHORIZATIONS}_bucket{{le="1.0"}}': BUSY,
    # A host that was not scraped for an hour, and whose counter includes last week's errors.
    'sarvex_redis_up{instance="back"}': "1x120 _x110 1x10",
    f'{REQUESTS}{{instance="back",status="500"}}': "9x120 _x110 9x10",
}


def open_finding(kind: str) -> dict[str, str]:
    return {f'sarvex_findings_open{{kind="{kind}"}}': "1x240"}


def backlog(queue: str, seconds: int) -> dict[str, str]:
    return {
        f'sarvex_queue_length{{queue="{queue}"}}': "1x240",
        f'sarvex_queue_oldest_age_seconds{{queue="{queue}"}}': f"{seconds}x240",
    }


def stopped(*tasks: str) -> dict[str, str]:
    return {f'sarvex_task_last_success_timestamp_seconds{{task="{task}"}}': NEVER for task in tasks}


# Changes to the healthy baseline, and the alert that each must fire.
CAUSES: list[tuple[str, dict[str, str]]] = [
    ("SarvexChargeWithoutOrder", open_finding("charge_without_order")),
    ("SarvexChargeWithoutOrder", {"sarvex_orders_created_total": "0+100x210 20999+100x30"}),
    ("SarvexChargedTwice", open_finding("two_orders_for_one_key")),
    ("SarvexChargedTwice", open_finding("two_charges_for_one_checkout")),
    ("SarvexPaymentsPaused", {"sarvex_merchants_paused": "1x240"}),
    ("SarvexProviderStillPaused", backlog("paused_providers", 180000)),
    ("SarvexOutcomeUnknown", backlog("indeterminate_operations", 3700)),
    ("SarvexOperationStuck", open_finding("submitting_for_long")),
    ("SarvexOperationStuck", backlog("submitting_operations", 700)),
    ("SarvexHandlerMisconfigured", backlog("misconfigured_operations", 5)),
    ("SarvexPendingTooLong", open_finding("waiting_for_long")),
    ("SarvexEventNotConfirmed", open_finding("event_not_confirmed")),
    ("SarvexRefundNeedsFunds", open_finding("refund_needs_funds")),
    ("SarvexMailFailing", backlog("retrying_mails", 700)),
    ("SarvexMailLost", backlog("given_up_mails", 90)),
    ("SarvexMailLost", backlog("unconfirmed_mails", 90)),
    ("SarvexOutboxStuck", backlog("outbox", 400)),
    (
        "SarvexComparisonFailed",
        {'sarvex_reconciliation_lag_seconds{handler="paypal"}': "180000x240"},
    ),
    ("SarvexComparisonFoundDifference", open_finding("orphan_charge")),
    ("SarvexComparisonFoundDifference", open_finding("provider_differs")),
    ("SarvexComparisonFoundDifference", open_finding("order_differed")),
    ("SarvexComparisonFoundDifference", open_finding("not_at_the_provider")),
    ("SarvexComparisonFoundDifference", open_finding("overlapping_refund")),
    ("SarvexComparisonFoundDifference", open_finding("captured_more_than_agreed")),
    ("SarvexComparisonFoundDifference", open_finding("spending_differs")),
    ("SarvexComparisonFoundDifference", open_finding("mandate_sums_differ")),
    ("SarvexComparisonFoundDifference", open_finding("journal_differs")),
    ("SarvexComparisonFoundDifference", open_finding("wrong_mode")),
    ("SarvexComparisonFoundDifference", open_finding("orphan_payout")),
    ("SarvexCardWriteFailing", open_finding("card_write_failing")),
    ("SarvexMandateOverLimit", open_finding("mandate_over_limit")),
    ("SarvexUnapprovedCardSpending", open_finding("unapproved_card_spending")),
    ("SarvexLatePayout", open_finding("late_payout")),
    ("SarvexLikelyDuplicatePayout", open_finding("likely_duplicate_payout")),
    ("SarvexLateSpending", open_finding("late_spending")),
    ("SarvexLateSpending", open_finding("late_provider_write")),
    ("SarvexPayoutUnknown", {'sarvex_operations_unknown{type="payout"}': "1x240"}),
    ("SarvexCardWriteUnknown", {'sarvex_operations_unknown{type="freeze"}': "1x240"}),
    ("SarvexCardAuthorizationsSlow", {f'{AUTHORIZATIONS}_bucket{{le="1.0"}}': "0+95x240"}),
    ("SarvexAgentKeepsTrying", {DENIALS: "0+20x240"}),
    ("SarvexPaymentNotCompared", open_finding("not_compared")),
    ("SarvexNotPruned", stopped(PRUNE)),
    ("SarvexRefundPending", backlog("refunds_at_banks", 700_000)),
    ("SarvexAuditLogNotVerified", {"sarvex_audit_verified_age_seconds": "300000x240"}),
    ("SarvexDigestsNotHandedOver", stopped(EXPORT_DIGESTS)),
    ("SarvexAuditChainBroken", {"sarvex_audit_chain_valid": "0x240"}),
    ("SarvexWorkerGone", stopped("orders.reconcile_operations")),
    ("SarvexBeatGone", {"sarvex_beat_last_run_timestamp_seconds": NEVER, **stopped(*TASKS)}),
    ("SarvexDatabaseDown", {"sarvex_database_up": "0x240"}),
    ("SarvexRedisDown", {"sarvex_redis_up": "0x240"}),
    ("SarvexSilent", dict.fromkeys(HEALTHY, "")),
    ("SarvexOrderPaidTwice", open_finding("two_payments_for_one_order")),
    ("SarvexAcceptedNotSent", backlog("accepted_operations", 90)),
    ("SarvexDeliveriesParked", backlog("parked_outbox", 90)),
    ("SarvexWebhooksLate", backlog("webhooks", 400)),
    ("SarvexWebhooksLate", backlog("merchant_events", 400)),
    ("SarvexWebhookEndpointDisabled", backlog("disabled_webhook_endpoints", 90)),
    ("SarvexStoreNotSyncing", open_finding("store_not_syncing")),
    ("SarvexStoreNotSyncing", open_finding("store_order_delayed")),
    ("SarvexStoreNotSyncing", open_finding("store_order_rejected")),
    ("SarvexStoreSyncsLate", backlog("store_syncs", 400)),
    ("SarvexStoreOrderDiscrepancy", open_finding("store_order_differs")),
    ("SarvexStoreOrderDiscrepancy", open_finding("store_order_missing")),
    ("SarvexStoreOrderDiscrepancy", open_finding("store_order_doubled")),
    ("SarvexStoreOrderDiscrepancy", open_finding("store_order_unknown")),
    ("SarvexStoreNotReconciled", {"sarvex_store_reconciliation_age_seconds": "180000x240"}),
    ("SarvexProductOversold", open_finding("negative_stock")),
    ("SarvexProviderEventsWaiting", backlog("provider_events", 400)),
    ("SarvexAuditLogNotSealed", {"sarvex_audit_unsealed_age_seconds": "1000x240"}),
    (
        "SarvexProviderFailing",
        {f'{CALLS}{{handler="stripe",verb="charge",outcome="unknown"}}': "0+50x240"},
    ),
    (
        "SarvexKeysReused",
        {f'{REQUESTS}{{{COMPLETE},status="409",idempotency="reused"}}': "0+5x240"},
    ),
    (
        "SarvexRequestsFail",  # the first one
        {f'{REQUESTS}{{{COMPLETE},status="500",idempotency="first"}}': "_x235 1x5"},
    ),
    (
        "SarvexRequestsFail",  # another one
        {f'{REQUESTS}{{{COMPLETE},status="500",idempotency="first"}}': "1x235 2x5"},
    ),
]


# Alerts that take longer than four hours to fire.
DAYS = {"SarvexNotPruned": 4}


def differences(folder: Path, series: dict[str, str], *, firing: tuple[str, ...]) -> str:
    """Return promtool's report if the firing alerts differ from `firing`, or else ""."""
    hours = max([4, *(24 * DAYS.get(alert, 0) for alert in firing)])
    series = {name: values.replace("x240", f"x{60 * hours}") for name, values in series.items()}
    file = folder / "test.yml"
    expected = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in firing]
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [
            {
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                "eval_time": f"{hours}h",
                "exp_samples": expected,
            }
        ],
    }
    # 48 evaluations, however long the period is: every five minutes in four hours.
    interval = f"{60 * hours // 48}m"
    config = {"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": [test]}
    file.write_text(yaml.safe_dump(config), "utf-8")
    result = subprocess.run(
        ["promtool", "test", "rules", str(file)], capture_output=True, text=True, check=False
    )
    return "" if result.returncode == 0 else result.stdout + result.stderr


class TestAnAlert:
    @pytest.mark.sample(
        "SarvexChargeWithoutOrder-changes0",
        "SarvexChargedTwice-changes2",
        "SarvexPaymentsPaused-changes4",
        "SarvexOutcomeUnknown-changes6",
    )
    @pytest.mark.parametrize(("alert", "changes"), CAUSES)
    def test_fires_alone_for_its_cause(
        self, tmp_path: Path, alert: str, changes: dict[str, str]
    ) -> None:
        series = {name: values for name, values in {**HEALTHY, **changes}.items() if values}

        assert differences(tmp_path, series, firing=(alert,)) == ""

    def test_has_a_test_case(self) -> None:
        assert {alert for alert, _ in CAUSES} == set(ALERTS)

    def test_covers_every_kind_of_finding(self) -> None:
        named = {name for _, changes in CAUSES for name, values in changes.items() if values}

        # Operations of unknown outcome have an alert of their own, which does not wait for a run.
        # A busy shop always has likely duplicates, so they raise no alert.
        silent = {INDETERMINATE, LIKELY_DUPLICATE}
        assert {kind for kind in KINDS if not open_finding(kind).keys() <= named} == silent

    @pytest.mark.parametrize("alert", ALERTS)
    def test_links_its_paragraph_of_the_runbook(self, alert: str) -> None:
        page, _, heading = ALERTS[alert]["annotations"]["runbook_url"].partition("#")

        assert heading in anchors(CHECKOUT / page)


def test_nothing_fires_on_a_healthy_installation(tmp_path: Path) -> None:
    assert differences(tmp_path, HEALTHY, firing=()) == ""
