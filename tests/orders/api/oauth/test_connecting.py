"""A new buyer gets from an assistant's first request to a token, in real deployments."""

import html
import re
from functools import partial
from urllib.parse import urljoin

import pytest
import requests
from django.test import Client

from tests.orders.api.oauth.flows import Flow, query_of
from tests.orders.api.oauth.test_clients import CHATGPT, PING, SERVER, own_host
from tests.support.buyers.buyer import EMAIL
from tests.support.buyers.sign_in import BuyerBrowser, mailed_codes
from tests.support.database.threads import at_once
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_chatgpt_connects_at_a_merchants_host_behind_a_tls_proxy(acme, website, settings, caplog):
    issuer, host = "https://pay.shops.example", own_host(acme)
    settings.SARVEX_URL, settings.SARVEX_INSECURE_HTTP = issuer, False
    settings.OUTBOX_APART = ["mail.due", "mail.queued"]
    shop, public = ({"Host": name, "X-Forwarded-Proto": "https"} for name in (host, issuer[8:]))
    chatgpt, ada = Client(), BuyerBrowser(acme)
    ada.client = Client(headers=public | {"Origin": "null", "Sec-Fetch-Site": "same-origin"})
    client_id = website.publish(CHATGPT, query="?token_endpoint_auth_method=none")
    flow = Flow(acme, client_id, CHATGPT["redirect_uris"][0])
    caplog.set_level("DEBUG")

    challenge = chatgpt.post("/mcp", PING, "application/json", headers=shop)["WWW-Authenticate"]
    metadata_url = re.search(r'resource_metadata="([^"]+)"', challenge)[1]
    resource = chatgpt.get(metadata_url.removeprefix(f"https://{host}"), headers=shop).json()
    server = chatgpt.get(SERVER, headers=public).json()
    flow.resource = resource["resource"]
    ada.go(flow.url(server["authorization_endpoint"].removeprefix(issuer), ui_locales="en-US"))
    ada.submit("Email me a code", email=EMAIL)
    ada.submit("Sign in", code=mailed_codes(acme)[0])
    ada.go(ada.response["Location"])
    ada.submit("Connect", decision="allow")
    callback = ada.response["Location"]
    flow.headers = public
    token = flow.exchange(query_of(callback)["code"]).json()["access_token"]

    assert (flow.resource, resource["authorization_servers"]) == (f"https://{host}/mcp", [issuer])
    assert (callback.count("iss="), query_of(callback)["iss"]) == (1, server["issuer"])
    for path, headers in (("/mcp", shop), (flow.path, public)):
        headers |= {"Authorization": f"Bearer {token}"}
        assert chatgpt.post(path, PING, "application/json", headers=headers).status_code == 200
    code, cookies = mailed_codes(acme)[0], [each.value for each in ada.client.cookies.values()]
    for secret in (code, code.replace(" ", ""), EMAIL, *cookies):
        assert secret not in caplog.text


def test_a_long_request_survives_the_sign_in_on_the_web_server(acme, web):
    flow, state = Flow.registered(acme), "é/+ &=%" * 300
    with requests.Session() as browser:
        browser.trust_env = False

        def submit(page, **fields):
            form = html.unescape(re.search(r"<form.*?</form>", page.text, re.DOTALL)[0])
            hidden = dict(re.findall(r'type="hidden" name="(.*?)" value="(.*?)"', form))
            action = re.match(r'[^>]* action="(.*?)"', form)
            url = urljoin(page.url, action[1] if action else "")
            return browser.post(
                url, hidden | fields, allow_redirects=bool(action), timeout=TEST_TIMEOUT
            )

        page = browser.get(
            web + flow.url(state=state, resource=web + flow.path), timeout=TEST_TIMEOUT
        )
        page = submit(page, email=EMAIL)
        page = submit(page, code=mailed_codes(acme)[0])
        page = submit(page, decision="allow")

    assert query_of(page.headers["Location"])["state"] == state


def test_a_double_click_on_connect_makes_one_connection(flow):
    form_token = re.search(r'name="form_token" value="(\w+)"', flow.open().text)[1]
    click = partial(flow.submit, {"form_token": form_token, "decision": "allow"})

    for response in at_once(click, click):
        assert flow.is_accepted(flow.exchange(query_of(response["Location"])["code"]).json())
    assert flow.buyer.connections.count() == 1
