"""The consent page in Chromium, whose content security policy also governs redirects."""

from orders.api.buyer.account import sessions
from tests.orders.api.oauth.flows import Flow, query_of


def test_a_buyer_connects_an_assistant_on_a_phone(acme, phone, web, stripe_url, settings):
    settings.SENDS_MAIL = True
    callback = f"{stripe_url}/healthz"  # any page of another origin
    flow = Flow.registered(acme, redirect_uris=[callback])
    cookie = {"name": sessions.cookie_name(acme.id), "value": sessions.cookie_value(flow.buyer)}
    phone.page.context.add_cookies([cookie | {"url": web}])
    phone.go(flow.url(resource=web + flow.path))
    phone.examine()
    phone.show("oauth-consent")
    phone.press("Connect")
    phone.page.wait_for_url(f"{callback}?*")

    assert query_of(phone.page.url).keys() == {"code", "state", "iss"}
    phone.errors.remove(f"external request: {phone.page.url}")
