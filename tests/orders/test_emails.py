"""Email addresses, including internationalised domains."""

from __future__ import annotations

import pytest
from django.core.exceptions import ValidationError

from orders.base.emails import ascii_email, validate_email


@pytest.mark.parametrize(
    ("address", "sent_to"),
    [
        ("Ada+shop@example.com", "Ada+shop@example.com"),
        ("o'brien@example.co.uk", "o'brien@example.co.uk"),
        ("ada@münchen.de", "ada@xn--mnchen-3ya.de"),
        ("ada@straße.de", "ada@xn--strae-oqa.de"),
        ("ada@例え.jp", "ada@xn--r8jz45g.jp"),
        ("ada@shop.test", "ada@shop.test"),
        ("ada@localhost", "ada@localhost"),
    ],
)
def test_valid_addresses_are_sent_in_ascii(address, sent_to):
    assert ascii_email(address) == sent_to


@pytest.mark.parametrize(
    "address",
    ["ada", "ada@gmail", "ada@example..com", "a b@example.com", "ada@☃.com", "a@b.com\nBcc: c@d.e"],
)
def test_invalid_addresses_are_rejected(address):
    with pytest.raises(ValidationError, match="Enter a valid email address"):
        validate_email(address)
