"""Requests through the layer that the agent protocols share, in no protocol's format."""

import json
from dataclasses import dataclass

from django.test import RequestFactory

from orders.api.protocols import checkouts, completion
from orders.api.protocols.calls import Call
from orders.core.access import Principal
from tests.shop import Shop
from tests.stores import items


def render(session) -> dict:
    return {"id": session.checkout.id, "order_id": session.order_id, "url": session.buyer_url}


@dataclass
class Caller:
    """An agent on a platform. Its shop needs the product `MUG`."""

    shop: Shop
    name: str = "ada"
    platform: str = "UCP https://platform.example/profile.json"

    def call(self, key: str, scope: str, content: str = "") -> Call:
        actor = f"agent:{self.name}"
        return Call(
            request=RequestFactory().post("/"),
            principal=Principal(merchant_id=self.shop.id, role="agent", actor=actor, api_key_id=0),
            protocol="test",
            platform=self.platform,
            render=render,
            sent_key=key,
            key_scope=scope,
            content=content,
        )

    def create(self, key: str = "", **fields) -> dict:
        fields = {"line_items": items(MUG=2), **fields}
        return json.loads(checkouts.create(self.call(key, "create"), fields, client_data={}).body)

    def complete(self, checkout_id: str, key: str, pm: str = "pm_card_visa") -> dict:
        fields = {"payment": {"handler": "stripe", "token": pm}}
        call = self.call(key, checkout_id, pm)
        return json.loads(completion.complete(call, checkout_id, fields).body)
