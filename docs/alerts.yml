# Prometheus rules for Sarvex. `severity: page` is urgent; `severity: ticket` can wait until morning.
# Each rule links to its section of docs/runbook.md.
#
# Every host reports the same installation-wide metrics, so the rules never sum them.
groups:
  - name: sarvex-page
    rules:
      - alert: SarvexChargeWithoutOrder
        # Compare with an hour ago: a process killed between the two increments leaves a permanent offset.
        expr: |
          max(sarvex_findings_open{kind="charge_without_order"}) > 0
          or sum(sarvex_charges_succeeded_total) - sum(sarvex_orders_created_total)
            != sum(sarvex_charges_succeeded_total offset 1h) - sum(sarvex_orders_created_total offset 1h)
        for: 5m # give a worker time to create the order
        labels: {severity: page}
        annotations:
          summary: A buyer has paid and has no order
          runbook_url: docs/runbook.md#charge-without-order

      - alert: SarvexChargedTwice
        expr: max by (kind) (sarvex_findings_open{kind=~"two_orders_for_one_key|two_charges_for_one_checkout"}) > 0
        labels: {severity: page}
        annotations:
          summary: "A buyer may have paid twice: {{ $labels.kind }}"
          runbook_url: docs/runbook.md#double-charge-suspected

      - alert: SarvexPaymentsPaused
        expr: max(sarvex_merchants_paused) > 0
        labels: {severity: page}
        annotations:
          summary: "The database has lost commits, and payments are paused: run `sarvex after_restore`"
          runbook_url: docs/runbook.md#database-restored-or-failed-over

      - alert: SarvexOutcomeUnknown
        expr: max(sarvex_queue_oldest_age_seconds{queue="indeterminate_operations"}) > 3600
        labels: {severity: page}
        annotations:
          summary: An operation's outcome has been unknown for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#outcome-unknown-for-an-hour

      - alert: SarvexOperationStuck
        expr: |
          max(sarvex_findings_open{kind="submitting_for_long"}) > 0
          or max(sarvex_queue_oldest_age_seconds{queue="submitting_operations"}) > 600
        labels: {severity: page}
        annotations:
          summary: An operation was sent minutes ago and has no recorded outcome
          runbook_url: docs/runbook.md#operation-stuck-in-submitting

      - alert: SarvexHandlerMisconfigured
        expr: max(sarvex_queue_length{queue="misconfigured_operations"}) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} operations failed in the last hour because of a merchant's payment setup"
          runbook_url: docs/runbook.md#provider-refuses-the-credentials

      - alert: SarvexMandateOverLimit
        expr: max(sarvex_findings_open{kind="mandate_over_limit"}) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} mandates are over a limit"
          runbook_url: docs/runbook.md#mandate-over-its-limit

      - alert: SarvexUnapprovedCardSpending
        expr: max(sarvex_findings_open{kind="unapproved_card_spending"}) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} card payments went through without approval"
          runbook_url: docs/runbook.md#unapproved-card-spending

      - alert: SarvexLatePayout
        expr: max(sarvex_findings_open{kind="late_payout"}) > 0
        labels: {severity: page}
        annotations:
          summary: A payout that was recorded as failed was made, so a beneficiary may be paid twice
          runbook_url: docs/runbook.md#late-payout-or-spending

      - alert: SarvexOutboxStuck
        expr: max(sarvex_queue_oldest_age_seconds{queue="outbox"}) > 300
        for: 5m
        labels: {severity: page}
        annotations:
          summary: Outbox events are overdue by {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#outbox-stuck

      - alert: SarvexMailFailing
        expr: max(sarvex_queue_oldest_age_seconds{queue="retrying_mails"}) > 600
        labels: {severity: page}
        annotations:
          summary: The mail server has not accepted some emails for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#mail-failing

      - alert: SarvexComparisonFailed
        expr: max by (handler) (sarvex_reconciliation_lag_seconds) > 2 * 86400
        for: 5m
        labels: {severity: page}
        annotations:
          summary: A merchant's payments were last reconciled with {{ $labels.handler }} {{ $value | humanizeDuration }} ago
          runbook_url: docs/runbook.md#comparison-failed

      - alert: SarvexComparisonFoundDifference
        expr: max by (kind) (sarvex_findings_open{kind=~"orphan_charge|orphan_payout|provider_differs|order_differed|not_at_the_provider|overlapping_refund|captured_more_than_agreed|spending_differs|mandate_sums_differ|journal_differs|wrong_mode"}) > 0
        labels: {severity: page}
        annotations:
          summary: "Reconciliation found a discrepancy: {{ $labels.kind }}"
          runbook_url: docs/runbook.md#comparison-found-a-difference

      - alert: SarvexAuditChainBroken
        expr: min(sarvex_audit_chain_valid) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: The audit log failed verification
          runbook_url: docs/runbook.md#audit-chain-broken

      - alert: SarvexBeatGone
        expr: time() - max(sarvex_beat_last_run_timestamp_seconds) > 300
        for: 2m
        labels: {severity: page}
        annotations:
          summary: Beat has stopped scheduling tasks
          runbook_url: docs/runbook.md#worker-or-beat-gone

      - alert: SarvexWorkerGone
        # Suppressed while beat is down, which has its own alert.
        expr: |
          time() - max by (task) (sarvex_task_last_success_timestamp_seconds{task!~"orders.prune|audit.hand_over_digests"}) > 300
          unless on () time() - max(sarvex_beat_last_run_timestamp_seconds) > 120
        for: 10m # some tasks run every 5 minutes, and flushing Redis erases their last run
        labels: {severity: page}
        annotations:
          summary: Task {{ $labels.task }} has not succeeded recently
          runbook_url: docs/runbook.md#worker-or-beat-gone

      - alert: SarvexDatabaseDown
        expr: min(sarvex_database_up) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: The database is unavailable or read-only
          runbook_url: docs/runbook.md#database-or-redis-down

      - alert: SarvexRedisDown
        expr: min(sarvex_redis_up) == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: Redis is unavailable, so workers receive no tasks
          runbook_url: docs/runbook.md#database-or-redis-down

      - alert: SarvexSilent
        expr: absent(sarvex_database_up)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: Prometheus cannot scrape /metrics, so no other alert can fire
          runbook_url: docs/runbook.md#no-metrics

  - name: sarvex-ticket
    rules:
      # Likely duplicates raise no alert: a busy merchant always has some, and staff review them.
      - alert: SarvexOrderPaidTwice
        expr: max(sarvex_findings_open{kind="two_payments_for_one_order"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: A merchant order was paid more than once
          runbook_url: docs/runbook.md#double-charge-suspected

      - alert: SarvexLateSpending
        expr: max by (kind) (sarvex_findings_open{kind=~"late_spending|late_provider_write"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An operation took effect after it was recorded as failed: {{ $labels.kind }}"
          runbook_url: docs/runbook.md#late-payout-or-spending

      - alert: SarvexLikelyDuplicatePayout
        expr: max(sarvex_findings_open{kind="likely_duplicate_payout"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: A supplier may have been paid twice for one invoice
          runbook_url: docs/runbook.md#likely-duplicate-payout

      - alert: SarvexPayoutUnknown
        # SarvexOutcomeUnknown pages after an hour.
        expr: max(sarvex_operations_unknown{type="payout"}) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} payouts have an unknown outcome"
          runbook_url: docs/runbook.md#unknown-payout

      - alert: SarvexCardWriteUnknown
        expr: max by (type) (sarvex_operations_unknown{type=~"card_issue|activate|freeze|unfreeze|close"}) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "A card change has an unknown outcome: {{ $labels.type }}"
          runbook_url: docs/runbook.md#unknown-card-write

      - alert: SarvexCardWriteFailing
        expr: max(sarvex_findings_open{kind="card_write_failing"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Changing {{ $value }} cards at the provider keeps failing"
          runbook_url: docs/runbook.md#card-write-keeps-failing

      - alert: SarvexCardAuthorizationsSlow
        # Stripe waits two seconds, including the network.
        expr: |
          1 - sum(rate(sarvex_card_authorization_duration_seconds_bucket{le=~"1|1.0"}[15m]))
            / sum(rate(sarvex_card_authorization_duration_seconds_count[15m])) > 0.01
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of card authorisations take more than a second"
          runbook_url: docs/runbook.md#card-authorisations-slow

      - alert: SarvexAgentKeepsTrying
        expr: sum by (code) (increase(sarvex_mandate_denials_total[15m])) > 100
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Agents keep sending requests that their mandates deny: {{ $labels.code }}"
          runbook_url: docs/runbook.md#stop-an-agent

      - alert: SarvexAcceptedNotSent
        expr: max(sarvex_queue_oldest_age_seconds{queue="accepted_operations"}) > 60
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: An accepted payment or refund has not been sent for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#outbox-stuck

      - alert: SarvexRefundPending
        expr: max(sarvex_queue_oldest_age_seconds{queue="refunds_at_banks"}) > 7 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: A refund has been pending for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#operation-pending-for-too-long

      - alert: SarvexPendingTooLong
        expr: max(sarvex_findings_open{kind="waiting_for_long"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} pending operations are overdue"
          runbook_url: docs/runbook.md#operation-pending-for-too-long

      - alert: SarvexRefundNeedsFunds
        expr: max(sarvex_findings_open{kind="refund_needs_funds"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Refunds of {{ $value }} orders wait for a merchant to top up their balance"
          runbook_url: docs/runbook.md#refund-waiting-for-funds

      - alert: SarvexEventNotConfirmed
        expr: max(sarvex_findings_open{kind="event_not_confirmed"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} provider events could not be confirmed for a day"
          runbook_url: docs/runbook.md#event-not-confirmed

      - alert: SarvexMailLost
        expr: max by (queue) (sarvex_queue_length{queue=~"given_up_mails|unconfirmed_mails"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Emails may not have arrived, and are not retried: {{ $labels.queue }}"
          runbook_url: docs/runbook.md#mail-failing

      - alert: SarvexDeliveriesParked
        expr: max(sarvex_queue_length{queue="parked_outbox"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} events could not be delivered for three days"
          runbook_url: docs/runbook.md#outbox-stuck

      - alert: SarvexPaymentNotCompared
        expr: max(sarvex_findings_open{kind="not_compared"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} payments could not be reconciled"
          runbook_url: docs/runbook.md#comparison-found-a-difference

      - alert: SarvexWebhooksLate
        # If the webhook sender is down, the backlog is in merchant_events.
        expr: max(sarvex_queue_oldest_age_seconds{queue=~"webhooks|merchant_events"}) > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: Webhooks to healthy endpoints are overdue by {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#webhook-endpoint-dead

      - alert: SarvexWebhookEndpointDisabled
        expr: max(sarvex_queue_length{queue="disabled_webhook_endpoints"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} webhook endpoints are disabled"
          runbook_url: docs/runbook.md#webhook-endpoint-dead

      - alert: SarvexStoreNotSyncing
        expr: max by (kind) (sarvex_findings_open{kind=~"store_not_syncing|store_order_delayed|store_order_rejected"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Orders are not reaching a store: {{ $labels.kind }}"
          runbook_url: docs/runbook.md#store-not-syncing

      - alert: SarvexStoreSyncsLate
        expr: max(sarvex_queue_oldest_age_seconds{queue="store_syncs"}) > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: Syncs with healthy stores are overdue by {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#store-not-syncing

      - alert: SarvexStoreOrderDiscrepancy
        expr: max by (kind) (sarvex_findings_open{kind=~"store_order_(differs|missing|doubled|unknown)"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A store's orders disagree with Sarvex's: {{ $labels.kind }}"
          runbook_url: docs/runbook.md#store-order-discrepancy

      - alert: SarvexStoreNotReconciled
        expr: max(sarvex_store_reconciliation_age_seconds) > 2 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: A store was last reconciled {{ $value | humanizeDuration }} ago
          runbook_url: docs/runbook.md#store-not-reconciled

      - alert: SarvexProductOversold
        expr: max(sarvex_findings_open{kind="negative_stock"}) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} catalogue products have negative stock"
          runbook_url: docs/runbook.md#product-oversold

      - alert: SarvexProviderEventsWaiting
        expr: max(sarvex_queue_oldest_age_seconds{queue="provider_events"}) > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: Processing of provider events is overdue by {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#worker-or-beat-gone

      - alert: SarvexAuditLogNotSealed
        expr: max(sarvex_audit_unsealed_age_seconds) > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: Audit log entries have been unsealed for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#audit-chain-broken

      - alert: SarvexAuditLogNotVerified
        expr: max(sarvex_audit_verified_age_seconds) > 3 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The audit log has not been fully verified for {{ $value | humanizeDuration }}
          runbook_url: docs/runbook.md#audit-chain-broken

      - alert: SarvexDigestsNotHandedOver
        expr: |
          time() - max(sarvex_task_last_success_timestamp_seconds{task="audit.hand_over_digests"}) > 3600
          unless on () time() - max(sarvex_beat_last_run_timestamp_seconds) > 120
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Audit digests cannot be exported to SARVEX_DIGESTS_TO
          runbook_url: docs/runbook.md#audit-chain-broken

      - alert: SarvexNotPruned
        expr: time() - max(sarvex_task_last_success_timestamp_seconds{task="orders.prune"}) > 2 * 86400
        for: 26h # a new installation or a flushed Redis has no recorded run yet
        labels: {severity: ticket}
        annotations:
          summary: Expired data has not been pruned for days
          runbook_url: docs/runbook.md#worker-or-beat-gone

      - alert: SarvexProviderFailing
        # Lookups are excluded: at low traffic, polling one refund would dominate the ratio.
        expr: |
          sum by (handler) (rate(sarvex_provider_call_duration_seconds_count{verb!~"look_up_.*",outcome=~"not_sent|unknown|error"}[10m]))
            / sum by (handler) (rate(sarvex_provider_call_duration_seconds_count{verb!~"look_up_.*"}[10m])) > 0.2
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.handler }} failed or have an unknown outcome"
          runbook_url: docs/runbook.md#provider-down

      - alert: SarvexProviderStillPaused
        # Adyen's daily report is the slowest list.
        expr: max(sarvex_queue_oldest_age_seconds{queue="paused_providers"}) > 2 * 86400
        labels: {severity: ticket}
        annotations:
          summary: A provider has been paused since a restore, {{ $value | humanizeDuration }} ago
          runbook_url: docs/runbook.md#database-restored-or-failed-over

      - alert: SarvexKeysReused
        expr: |
          sum(rate(sarvex_http_request_duration_seconds_count{idempotency="reused"}[1h]))
            / sum(rate(sarvex_http_request_duration_seconds_count{idempotency!="none"}[1h])) > 0.01
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of idempotent requests reuse the key of a different request"
          runbook_url: docs/runbook.md#key-reuse-complaints

      - alert: SarvexRequestsFail
        # `increase` misses the first 500 of a new series. The second clause catches it, but only on
        # targets that were already being scraped.
        expr: |
          sum by (route) (increase(sarvex_http_request_duration_seconds_count{status="500"}[15m])) > 0
          or sum by (route) (
            sarvex_http_request_duration_seconds_count{status="500"}
              unless sarvex_http_request_duration_seconds_count{status="500"} offset 15m
              and on (job, instance) sarvex_redis_up offset 15m
          )
        labels: {severity: ticket}
        annotations:
          summary: Requests to {{ $labels.route }} return 500
          runbook_url: docs/runbook.md#requests-fail
