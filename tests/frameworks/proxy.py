"""A proxy that passes every request to Sarvex, and can spoil the response."""

import json
from collections import defaultdict

from tests.support.deployment.exchanges import Exchange


def drop(exchange, response):
    """Close the connection without a response."""


def cut(exchange, response):
    exchange.reply(response.status_code, response.content[:20], length=len(response.content))


def error_page(status, headers=None):
    headers = {"Content-Type": "text/html"} | (headers or {})
    return lambda exchange, response: exchange.reply(status, b"<h1>Error</h1>", headers)


class Proxy:
    """`faults` has the next faults of each tool, or of another MCP method."""

    def __init__(self, target):
        self.target, self.faults = target, defaultdict(list)

    def __call__(self, exchange):
        response = exchange.forward(self.target)
        message = json.loads(exchange.body)
        faults = self.faults[message.get("params", {}).get("name") or message["method"]]
        (faults.pop(0) if faults else Exchange.deliver)(exchange, response)

    @property
    def unused_faults(self):
        return {name: faults for name, faults in self.faults.items() if faults}
