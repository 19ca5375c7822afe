"""Field types that the API objects share.

An object declares each field once (see `orders.base.json_documents`), for responses, webhooks and
the OpenAPI document. Class docstrings are the OpenAPI descriptions.
"""

from __future__ import annotations

from typing import Annotated, Any

from orders.base.json_documents import (
    Component,
)
from orders.core.purchase_status.flags import StatusFlag

Amount = Annotated[int, "In minor units of the currency."]
Currency = Annotated[str, "A lower-case ISO 4217 code."]
# A string, not an enum, so that adding a state does not break existing clients.
StatusDetail = Annotated[
    str,
    "The most significant current state across payment, fulfilment, refunds and disputes. One of"
    f" {', '.join(StatusFlag)}. New values may be added.",
]
SentKey = Annotated[
    str, "The key as the agent sent it. Present if the request is stored under another key."
]
Platform = Annotated[str, "The agent's protocol and platform. Present for agent protocols."]
Livemode = Annotated[
    bool | None,
    "True for real money, false for the provider's test mode, null if unknown. Absent from"
    " responses that earlier releases stored.",
]
Metadata = dict[str, str]
# These have the shapes that `orders.api.validation.checkout_inputs` accepts.
LineItem = Annotated[dict[str, Any], Component("LineItem")]
Buyer = Annotated[dict[str, Any], Component("Buyer")]
Address = Annotated[dict[str, Any], Component("Address")]
