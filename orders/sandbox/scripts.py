"""Build the simulators' replacements for the providers' browser scripts."""

from __future__ import annotations

import json
from pathlib import Path

from .languages import LANGUAGES, gettext_in

CARD_FIELDS = Path(__file__).with_name("card_fields.js")


def provider_script(source: Path) -> bytes:
    """Return a script in a scope of its own, in which `sandboxCard` is defined."""
    labels = json.dumps({language: _labels(language) for language in LANGUAGES}).encode()
    parts = (labels, CARD_FIELDS.read_bytes(), source.read_bytes())
    return b"(() => {\nconst WORDS = %b;\n%b\n%b})();\n" % parts


def _labels(language: str) -> dict[str, str]:
    _ = gettext_in(language)
    hint = (
        _("Simulated cards, with any date and code:"),
        _("%(card)s pays.") % {"card": "4242 4242 4242 4242"},
        _("%(card)s is declined.") % {"card": "4000 0000 0000 0002"},
        _("%(card)s needs confirmation.") % {"card": "4000 0000 0000 3220"},
    )
    return {
        "number": _("Card number"),
        "expiry": _("Expiry date"),
        "cvc": _("Security code"),
        "expiryFormat": _("MM / YY"),
        "testCards": _("Test cards"),
        "hint": "\n".join(hint),
        "incomplete": _("Enter a simulated card, with a date and a security code."),
        "challenge": _("Simulated 3-D Secure"),
        "complete": _("Complete authentication"),
        "fail": _("Fail authentication"),
        "card": _("Card"),
        "blikCode": _("BLIK code"),
        "blikIncomplete": _("Enter the six digits of your BLIK code."),
        "wallet": _("Simulated wallet"),
        "approve": _("Approve payment"),
        "cancel": _("Cancel and return"),
        "walletClosed": _("You closed the wallet without paying."),
    }
