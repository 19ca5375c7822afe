"""The files of Adyen Web, which a browser loads from Adyen's CDN."""

from __future__ import annotations

import re
from pathlib import Path

from orders.sandbox.scripts import provider_script
from orders.sandbox.simulator import Account, Request, Response

ASSET = re.compile(r"/checkoutshopper/sdk/6\.[0-9.]+/adyen\.(js|css)")
CORS = {"Access-Control-Allow-Origin": "*"}
DECLINED_CARD = "test_4000000000000002"


def register_declined_card(account: Account) -> None:
    """Add the script's declined card to an account. Its other cards are Adyen's test cards."""
    if DECLINED_CARD not in account["tokens"]:
        account["tokens"][DECLINED_CARD] = {"token": None, "behaviour": "decline", "shopper": None}


def asset(request: Request) -> Response | None:
    match = ASSET.fullmatch(request.path)
    if request.method != "GET" or match is None:
        return None
    if match[1] == "css":
        styles = b"/* The simulated fields use the page's styles. */"
        return Response(200, styles, content_type="text/css", headers=CORS)
    script = provider_script(Path(__file__).with_name("adyen.js"))
    return Response(200, script, content_type="text/javascript", headers=CORS)
