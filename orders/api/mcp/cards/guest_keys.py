"""Let a guest's card retry the creation of its cart.

Guests' other keys are dropped, because separate chats choose identical ones. A card's is random.
"""

from __future__ import annotations

import re
from dataclasses import replace

from django.utils.crypto import salted_hmac

from orders.api.mcp.arguments import Arguments, Caller
from orders.api.protocols.guest_access import guest
from orders.base.actor_names import GUESTS

CARD_KEY = re.compile("sarvex_card_secret_[0-9a-f]{48}")


def guest_of_card(
    caller: Caller, tool: str, arguments: Arguments
) -> tuple[Caller, Arguments] | None:
    """Return the same guest for each creation with one card's key, and None for other calls."""
    key, merchant_id = str(arguments.get("idempotency_key")), caller.principal.merchant_id
    if tool != "create_checkout" or not CARD_KEY.fullmatch(key):
        return None
    mac = salted_hmac("sarvex.card-guest", f"{merchant_id}:{key}", algorithm="sha256")
    name = mac.hexdigest()[:24]
    actor = f"agent:{name}{GUESTS}"
    owner = replace(caller, principal=guest(merchant_id, actor), guest=actor)
    # The card's key opens the cart, so it is not the one that is stored.
    return owner, arguments | {"idempotency_key": f"card-{name}"}
