"""A merchant's signing key is created once, rotated with an overlap and encrypted at rest."""

from datetime import timedelta
from functools import partial

import pytest
from cryptography.fernet import Fernet
from django.test import override_settings
from django.utils import timezone

from orders.base.public_keys import from_jwk
from orders.merchants.rotate_secrets import rotate_secrets
from orders.models import SigningKey
from orders.models.secrets import needs_fallback_key
from orders.platforms.signing_keys import current_key, published_jwks
from tests.orders.platforms.commands import audited, run
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow


def kids(shop, now=None):
    return [jwk["kid"] for jwk in published_jwks(shop.id, now=now)]


class TestSigningKey:
    def test_is_created_once_by_simultaneous_first_uses(self, acme, rival):
        keys = at_once(*[partial(current_key, acme.id)] * 8)

        [jwk] = published_jwks(acme.id)
        assert {key.kid for key in keys} == {jwk["kid"]} != set(kids(rival))
        assert from_jwk(jwk) == keys[0].private_key.public_key()
        assert set(jwk) == {"kid", "kty", "crv", "x", "y", "alg", "use"}

    def test_is_published_before_it_signs_and_for_seven_days_after(self, acme):
        [old] = kids(acme)
        run("rotate_signing_key", acme.id)
        [_, new] = kids(acme)
        handover = SigningKey.objects.filter(merchant=acme.id).earliest("id").signs_until
        second, week = timedelta(seconds=1), timedelta(days=7)

        signers = [current_key(acme.id, now=now).kid for now in (handover - second, handover)]
        assert signers == [old, new]
        assert kids(acme, handover + week - second) == [old, new]
        assert kids(acme, handover + week) == [new]
        assert audited(acme, "rotate_signing_key") == [
            {"before": [old], "after": new, "revoked": False}
        ]

    def test_is_replaced_at_once_when_revoked(self, acme):
        [old] = kids(acme)

        run("rotate_signing_key", acme.id, "--revoke")

        assert kids(acme) == [current_key(acme.id).kid] != [old]

    def test_is_encrypted_again_by_rotate_secrets(self, alone, acme):
        before = current_key(acme.id)

        with override_settings(SARVEX_ENCRYPTION_KEYS=[Fernet.generate_key().decode()]):
            rotate_secrets(actor="system:test", now=timezone.now())

            assert not needs_fallback_key(SigningKey.objects.get().private_key_sealed)
            assert current_key(acme.id).private_key.public_key() == before.private_key.public_key()
