"""Each entry point to a completion, behind one interface for the table of completion cases.

`complete`, `read` and `cancel` return a `Result` whose code is "paid", "ok" or the REST API's error
code. To add an entry point, implement those three and `open`, and list it in `ENTRY_POINTS`.
"""

from dataclasses import dataclass

from tests.protocols import acp, ucp
from tests.protocols.mcp import result_of, tool_request
from tests.support.shops.shop import Reply, new_key
from tests.support.shops.stores import items, open_cart

NATIVE_CODES = {
    "invalid": "invalid_request",
    "price_change": "amount_changed",
    "price_changed": "amount_changed",
    "payment_failed": "payment_declined",
}


@dataclass
class Result:
    code: str
    response: Reply


class EntryPoint:
    # Whether a request has the fields `expected_amount_total` and `mandate`.
    has_fields = False
    # Whether a request that names no mandate gets the agent's, and its buyer is merged.
    fills_terms = True

    def __init__(self, shop):
        self.shop = shop

    def complete(self, checkout_id, token=acp.CARD, *, key="", header="", repeats="", **fields):
        """`header` is the mandate to send in Sarvex-Mandate, and `repeats` is Sarvex-Repeat-Of."""
        headers = {"Sarvex-Mandate": header} if header else {}
        headers |= {"Sarvex-Repeat-Of": repeats} if repeats else {}
        return self._complete(checkout_id, token, key or new_key(), headers, fields)


class Rest(EntryPoint):
    has_fields, fills_terms = True, False

    def open(self):
        return open_cart(self.shop, items(MUG=1))

    def read(self, checkout_id):
        return self._result(self.shop.call("GET", f"/checkout/{checkout_id}"))

    def cancel(self, checkout_id):
        return self._result(self.shop.call("POST", f"/checkout/{checkout_id}/cancel", {}))

    def _complete(self, checkout_id, token, key, headers, fields):
        return self._result(self.shop.complete(checkout_id, key, token, headers=headers, **fields))

    def _result(self, response):
        document = response.json()
        codes = {"order": "paid", "operation": "pending", "checkout_session": "ok"}
        return Result(document.get("code") or codes[document["object"]], response)


class Mcp(EntryPoint):
    has_fields = True

    def open(self):
        return result_of(self._call("create_checkout", line_items=items(MUG=1)).response)["id"]

    def read(self, checkout_id):
        return self._call("get_checkout", checkout_id=checkout_id)

    def cancel(self, checkout_id):
        return self._call("cancel_checkout", checkout_id=checkout_id)

    def _complete(self, checkout_id, token, key, headers, fields):
        fields |= {
            "payment": {"handler": self.shop.handler, "token": token},
            "idempotency_key": key,
        }
        return self._call("complete_checkout", headers, checkout_id=checkout_id, **fields)

    def _call(self, tool, headers=None, **arguments):
        body, required = tool_request(tool, arguments)
        response = self.shop.call("POST", "/mcp", body, headers=required | (headers or {}))
        document = result_of(response)
        code = {"completed": "paid", "pending": "pending"}.get(document.get("status"), "ok")
        return Result(document.get("error", {}).get("code", code), response)


class Acp(EntryPoint):
    def __init__(self, shop):
        super().__init__(shop)
        self.client = acp.Acp(shop)

    def open(self):
        return self.client.open(line_items=[{"id": "MUG", "quantity": 1}])

    def read(self, checkout_id):
        return session_result(self.client.get(checkout_id))

    def cancel(self, checkout_id):
        return session_result(self.client.cancel(checkout_id))

    def _complete(self, checkout_id, token, key, headers, fields):
        return session_result(
            self.client.complete(checkout_id, token, key=key, headers=headers, **fields)
        )


class Ucp(EntryPoint):
    def __init__(self, shop):
        super().__init__(shop)
        self.client = ucp.Ucp.of(shop)

    def open(self):
        return self.client.open(ucp.cart(MUG=1))

    def read(self, checkout_id):
        return session_result(self.client.get(checkout_id))

    def cancel(self, checkout_id):
        return session_result(self.client.cancel(checkout_id))

    def _complete(self, checkout_id, token, key, headers, fields):
        path, body = (
            f"/checkout-sessions/{checkout_id}/complete",
            ucp.payment(token, self.shop.handler) | fields,
        )
        return session_result(self.client.call("POST", path, body, key=key, headers=headers))


def session_result(response):
    document = response.json()
    codes = [item["code"] for item in (document, *document.get("messages", ())) if "code" in item]
    if codes:
        return Result(NATIVE_CODES.get(codes[0], codes[0]), response)
    statuses = {"completed": "paid", "complete_in_progress": "pending"}
    return Result(statuses.get(document["status"], "ok"), response)


ENTRY_POINTS = {"rest": Rest, "mcp": Mcp, "ucp": Ucp, "acp": Acp}
