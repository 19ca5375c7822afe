"""Violations of the constraints on agent settings, platforms and signing keys."""

from django.utils import timezone

from orders.models import AgentSettings, MerchantHost, Platform, PlatformProfile, SigningKey
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant

URL = "https://platform.example/profile.json"


def two(model, second=None, **fields):
    def violate():
        row = {"merchant": a_merchant(), **fields}
        model.objects.create(**row)
        model.objects.create(**row | (second() if second else {}))

    return violate


VIOLATIONS = [
    Violation("one_agent_settings_per_merchant", "a second row", two(AgentSettings)),
    Violation(
        "one_merchant_per_host",
        "another merchant's host",
        two(MerchantHost, lambda: {"merchant": a_merchant()}, host="taken.example"),
    ),
    Violation("one_platform_per_name", "a second platform", two(Platform, name="a")),
    Violation(
        "one_platform_per_profile_url",
        "another platform's profile",
        two(Platform, lambda: {"name": "b"}, name="a", profile_url=URL),
    ),
    Violation(
        "platforms_without_api_key_have_a_profile_url",
        "signatures without a profile",
        lambda: Platform.objects.create(
            merchant=a_merchant(), name="a", authentication="signature"
        ),
    ),
    Violation(
        "one_profile_per_merchant_and_url",
        "a second copy",
        two(PlatformProfile, url=URL, document={}, stored_at=timezone.now()),
    ),
    Violation(
        "one_newest_signing_key_per_merchant", "two first keys", two(SigningKey, public_jwk={})
    ),
]
