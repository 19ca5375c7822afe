"""The split between `make test` and `make test-system`.

A test is a system test if its id starts with an entry of SYSTEM. Every other test is fast.
"""

from __future__ import annotations

SYSTEM = (
    # These need Chromium, PgBouncer, Prometheus, curl, git or a package index.
    "tests/journeys/",
    "tests/metrics/",
    "tests/orders/test_sandbox_recipes.py",
    "tests/sarvex/test_pooler.py",
    "tests/upgrades/",
    "tests/wheel/",
    # These start or kill processes of their own.
    "tests/adversarial/test_at_once.py::TestWithoutRedis",
    "tests/crashes/test_back_office.py",
    "tests/crashes/test_clocks.py",
    "tests/crashes/test_crashtest.py",
    "tests/crashes/test_last_items.py",
    "tests/crashes/test_matrix.py",
    "tests/crashes/test_order_pages.py",
    "tests/dev/",
    "tests/idempotency/test_later.py::TestProcess",
    "tests/idempotency/test_stopping.py",
    "tests/orders/payments/test_lost_commits.py",
    "tests/orders/sandbox/test_journal.py",
    "tests/orders/sandbox/test_real_time.py::test_state_survives",
    "tests/orders/sandbox/test_restart.py",
    "tests/orders/webhooks/test_killed_senders.py",
    "tests/orders/webhooks/test_send.py::TestASenderThatIsToEnd",
    "tests/sarvex/test_generated_client.py",
    "tests/sarvex/test_health.py",
    "tests/sarvex/test_logs.py",
    "tests/sarvex/test_migrate.py",
    "tests/sarvex/test_web_server.py",
    "tests/sarvex/test_web_server_bodies.py",
    "tests/test_suites.py::TestSelection",
    # These restore, migrate or seed a database.
    "tests/adversarial/test_restored_histories.py",
    "tests/orders/api/test_list_plans.py",
    "tests/orders/management/test_seed_orders.py",
    "tests/orders/payments/test_lost_checkouts.py",
    "tests/orders/payments/test_lost_keys.py",
    "tests/orders/payments/test_lost_purchases.py",
    "tests/orders/payments/test_lost_refunds.py",
    "tests/orders/payments/test_lost_together.py",
    "tests/orders/payments/test_payment_migrations.py",
    "tests/orders/reconciliation/test_after_restore.py",
    # These fuzz, repeat races or wait for real timeouts.
    "tests/adversarial/test_any_order.py",
    "tests/adversarial/test_fifty_spends.py",
    "tests/adversarial/test_histories.py",
    "tests/adversarial/test_money_races.py",
    "tests/orders/handlers/test_stripe_errors.py::test_a_connection_that_fails",
    "tests/orders/mandates/test_stop.py::TestRevocationRace",
    "tests/orders/payments/test_any_text.py",
    "tests/orders/webhooks/test_publish.py::TestSequencersAtOnce",
    "tests/sarvex/test_odd_input.py",
    "tests/sarvex/test_openapi.py::TestAFuzzer",
    # These render many pages for each role or payment state.
    "tests/orders/admin/test_documents.py",
    "tests/orders/admin/test_front.py",
    "tests/orders/admin/test_permissions.py",
    "tests/orders/admin/test_refund_limit.py",
    "tests/orders/admin/test_refund_requests.py",
    "tests/orders/admin/test_refunds.py",
    "tests/orders/admin/test_settling_by_hand.py",
    "tests/orders/admin/test_stuck_operations.py",
    "tests/orders/admin/test_wrong_verdicts.py",
    "tests/orders/pages/test_lists.py",
    "tests/orders/pages/test_sign_in.py::TestEveryPage",
    "tests/orders/pages/test_states.py",
    "tests/orders/pages/test_webhooks.py",
    "tests/orders/people/",
    # These are large tables and rare cases of features that also have fast tests.
    "tests/audit/test_legacy.py",
    "tests/orders/anomalies/test_findings.py",
    "tests/orders/core/test_order_table.py",
    "tests/orders/fulfilment/test_disputed_orders.py",
    "tests/orders/fulfilment/test_partial_captures.py",
    "tests/orders/handlers/test_released_handlers.py",
    "tests/orders/payments/test_money_given_up.py",
    "tests/orders/purchases/test_purchase_facts.py",
    "tests/orders/purchases/test_verdicts_in_doubt.py",
    "tests/orders/reconciliation/test_event_timing.py",
    "tests/orders/reconciliation/test_provider_facts.py",
    "tests/orders/reconciliation/test_reconcile_pending.py",
    "tests/orders/reconciliation/test_reconcile_provider.py",
    "tests/orders/refunds/test_external_refunds.py",
    "tests/orders/reports/test_evidence.py",
    "tests/orders/search/test_search_words.py",
    "tests/orders/webhooks/test_merchant_events.py",
)


def suite_of(test_id):
    return "system" if test_id.startswith(SYSTEM) else "fast"
