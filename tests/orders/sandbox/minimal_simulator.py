"""A minimal simulator, for testing the sandbox's faults, gates, webhooks and journal.

`python -m tests.orders.sandbox.minimal_simulator PORT JOURNAL` serves it below `/minimal/`.
"""

import asyncio
import sys
from pathlib import Path

from orders.sandbox import app, journal, world
from orders.sandbox.identifiers import new_id
from orders.sandbox.simulator import Classification, Payment, Response, Simulator, action


class MinimalSimulator(Simulator):
    def credentials(self, account):
        return {"key": account.name}

    def authenticate(self, request):
        return request.headers.get("Api-Key")

    def classify(self, account, request):
        kind = "charge" if request.method == "POST" else "read"
        return Classification(kind, request.headers.get("Key"), request.json().get("token"))

    def handle(self, account, request):
        if request.method == "GET":
            return Response.json(200, {})
        if request.key in account.keys:
            return Response.json(account.keys[request.key], {}, replayed=True)
        reference = new_id("pay")
        amount = 200 if request.wrong_amount else 100
        account["payments"][reference] = {"status": "authorized", "amount": amount}
        account.keys[request.key] = 201
        account.emit("paid", reference.encode())
        account.later(0.01, "settle", payment=reference)
        return Response.json(201, {})

    def error(self, request, status):
        return Response.json(status, {"minimal": status})

    def store_error(self, account, request, response):
        account.keys[request.key] = response.status

    def create_token(self, account, token):
        return new_id("token")

    def payments(self, account):
        return [Payment(name, **record) for name, record in account["payments"].items()]

    def sign(self, account, event):
        return event.body, {"Stripe-Signature": f"by {account.name}"}  # read by `receiver`

    @action
    def settle(self, account, payment):
        account["payments"][payment]["status"] = "captured"


if __name__ == "__main__":
    sys.modules["orders.sandbox.minimal.simulator"] = sys.modules[__name__]
    world.simulator_names = lambda: ["minimal", "stripe"]
    journal.COMPACTION_THRESHOLD = 0
    asyncio.run(app.run(host="127.0.0.1", port=int(sys.argv[1]), state=Path(sys.argv[2])))
