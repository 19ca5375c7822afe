-- Upgraded databases built these indexes from SQL. Django writes equivalent conditions in another
-- form, so rebuild them to give every installation the same definitions.

DROP INDEX one_live_charge_per_exclusive_token;
CREATE UNIQUE INDEX one_live_charge_per_exclusive_token ON orders_operation (token_digest)
    WHERE token_digest <> '' AND status NOT IN ('failed', 'cancelled');

DROP INDEX one_live_creation_per_subject;
CREATE UNIQUE INDEX one_live_creation_per_subject
    ON orders_operation (coalesce(card_id, beneficiary_id, payout_id))
    WHERE type IN ('card_issue', 'onboarding', 'payout') AND status NOT IN ('failed', 'cancelled');

DROP INDEX one_creation_per_provider_reference;
CREATE UNIQUE INDEX one_creation_per_provider_reference
    ON orders_operation (merchant_id, handler, type, reference)
    WHERE type IN ('card_issue', 'onboarding', 'payout')
        AND status = 'succeeded' AND reference <> '';

DROP INDEX one_open_write_per_card;
CREATE UNIQUE INDEX one_open_write_per_card ON orders_operation (card_id)
    WHERE type IN ('card_issue', 'activate', 'freeze', 'unfreeze', 'close')
        AND status IN ('submitting', 'indeterminate');

DROP INDEX one_endpoint_per_agent_and_platform;
CREATE UNIQUE INDEX one_endpoint_per_agent_and_platform
    ON orders_webhookendpoint (merchant_id, actor, platform)
    WHERE platform <> '' AND deleted_at IS NULL;

DROP INDEX one_live_payout_per_reference;
CREATE UNIQUE INDEX one_live_payout_per_reference ON orders_payout (beneficiary_id, reference)
    WHERE status IN ('pending', 'indeterminate', 'paid') AND NOT is_late AND NOT is_superseded;
