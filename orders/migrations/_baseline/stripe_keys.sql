-- Keep a merchant's Stripe key columns equal to its credentials row.

CREATE FUNCTION copy_stripe_keys_to_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO orders_providercredential (merchant_id, handler, sealed)
    VALUES (NEW.id, 'stripe', jsonb_strip_nulls(jsonb_build_object(
        'secret_key', nullif(NEW.stripe_secret_key_sealed, ''),
        'webhook_secret', nullif(NEW.stripe_webhook_secret_sealed, ''))))
    ON CONFLICT (merchant_id, handler) DO UPDATE SET sealed = (orders_providercredential.sealed - 'secret_key' - 'webhook_secret') || EXCLUDED.sealed, updated_at = now()
    WHERE orders_providercredential.sealed <> ((orders_providercredential.sealed - 'secret_key' - 'webhook_secret') || EXCLUDED.sealed);
    RETURN NULL;
END $$;

CREATE TRIGGER new_stripe_keys_are_copied AFTER INSERT ON orders_merchant FOR EACH ROW
WHEN (NEW.stripe_secret_key_sealed <> '' OR NEW.stripe_webhook_secret_sealed <> '')
EXECUTE FUNCTION copy_stripe_keys_to_row();

CREATE TRIGGER changed_stripe_keys_are_copied AFTER UPDATE ON orders_merchant FOR EACH ROW
WHEN (NEW.stripe_secret_key_sealed <> OLD.stripe_secret_key_sealed
    OR NEW.stripe_webhook_secret_sealed <> OLD.stripe_webhook_secret_sealed)
EXECUTE FUNCTION copy_stripe_keys_to_row();

CREATE FUNCTION copy_stripe_keys_to_merchant() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE orders_merchant SET
        stripe_secret_key_sealed = coalesce(NEW.sealed ->> 'secret_key', ''),
        stripe_webhook_secret_sealed = coalesce(NEW.sealed ->> 'webhook_secret', '')
    WHERE id = NEW.merchant_id AND jsonb_strip_nulls(jsonb_build_object(
    'secret_key', nullif(orders_merchant.stripe_secret_key_sealed, ''),
    'webhook_secret', nullif(orders_merchant.stripe_webhook_secret_sealed, ''))) <> NEW.sealed;
    RETURN NULL;
END $$;

CREATE TRIGGER stripe_keys_are_copied_back AFTER INSERT OR UPDATE ON orders_providercredential
FOR EACH ROW WHEN (NEW.handler = 'stripe') EXECUTE FUNCTION copy_stripe_keys_to_merchant();
