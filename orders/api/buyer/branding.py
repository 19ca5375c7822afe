"""A shop's logo and colour on buyers' pages."""

from __future__ import annotations

from base64 import b64encode
from dataclasses import dataclass
from hashlib import sha256

from orders.base.colours import text_on
from orders.handlers.payment_forms import origin_of


@dataclass(frozen=True, slots=True)
class Branding:
    logo_url: str
    colour: str

    @property
    def style(self) -> str:
        """The page's inline stylesheet."""
        if not self.colour:
            return ""
        return f":root{{--brand:{self.colour};--on-brand:{text_on(self.colour)}}}"

    def policy(self, *, allows_inline_styles: bool) -> dict[str, list[str]]:
        """Return the sources that the content security policy must allow."""
        policy = {"img-src": [origin_of(self.logo_url)]} if self.logo_url else {}
        # Beside a hash, browsers ignore the 'unsafe-inline' that a provider's fields may need.
        if self.style and not allows_inline_styles:
            digest = b64encode(sha256(self.style.encode()).digest()).decode()
            policy["style-src"] = [f"'sha256-{digest}'"]
        return policy
