"""SMTP servers often delay rejecting a client until its RCPT command."""

import pytest

from orders.mails.replies import NotSent, rejection


@pytest.mark.parametrize(
    ("code", "reply"),
    [
        (504, "5.5.2 <3f2a9c>: Helo command rejected: need fully-qualified hostname"),
        (550, "Access denied - Invalid HELO name (See RFC2821 4.1.1.1)"),
        (550, 'Outgoing mail from "sarvex@example.com" has been suspended.'),
    ],
)
def test_a_rejected_client_is_not_a_wrong_address(code, reply):
    assert isinstance(rejection("RCPT", code, reply), NotSent)
