"""The test mode banner and the setup prompt in the frame of a merchant's pages."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.utils.functional import SimpleLazyObject

from orders.merchants.providers import modes_of
from orders.merchants.setup_progress import unfinished_setup
from orders.models import Merchant

# The orders page, and the pages on which a step ends.
PROMPT_PAGES = ("purchases", "store", "products", "keys")


def notices_context(merchant: Merchant) -> dict[str, Any]:
    """Return the context of `pages/setup_notices.html`. Only rendering it runs queries."""
    return {
        "modes": SimpleLazyObject(partial(modes_of, merchant, only_enabled=True)),
        "unfinished_setup": partial(unfinished_setup, merchant),
        "setup_prompt_pages": PROMPT_PAGES,
    }
