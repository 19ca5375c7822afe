"""Enter a card in Braintree's simulated fields without a browser."""

from __future__ import annotations

import base64
import json
import re

import requests

from tests.support.runner.timeouts import TEST_TIMEOUT


def pay_at_braintree(tab, behaviour, **fields):
    config = json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', tab.text)[1])
    return tab.pay(enter_card(config, behaviour), **fields)


def enter_card(config, behaviour):
    """Tokenise a card, and pass 3-D Secure if the account has it."""
    client = json.loads(base64.b64decode(config["clientToken"]))

    def post(path, **body):
        url = f"{client['clientApiUrl']}/{path}"
        return requests.post(url, json=client | body, timeout=TEST_TIMEOUT).json()["nonce"]

    nonce = post("tokenize", behaviour=behaviour)
    if config["threeDSecure"]:
        nonce = post("verify", nonce=nonce, amount=config["amount"], authenticated=True)
    return nonce
