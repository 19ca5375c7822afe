"""Connect WooCommerce by approval. The tests send the shop's callback themselves."""

from urllib.parse import parse_qsl, urlsplit

import pytest
from django.test import Client
from redis import RedisError

from idempotency.redis_client import redis_client
from orders.models import Member, Store
from orders.stores.woocommerce import key_requests
from tests.support.shops.users import member_of

FORM = "/orders/setup/store/woocommerce"


class Flow:
    def __init__(self, shop, woo):
        self.woo, self.user = woo, member_of(shop, "manager")
        self.stores = Store.objects.filter(merchant=shop.id)

    def start(self, **fields):
        page = self.user.opens(FORM, **{"url": self.woo.url, **fields}).send()
        self.target = page["Refresh"].removeprefix("0; url=")
        self.state = dict(parse_qsl(urlsplit(self.target).query))["user_id"]

    def call_back(self, **changes):
        body = {"user_id": self.state, "key_permissions": "read_write", **self.woo.credentials()}
        shop = Client(enforce_csrf_checks=True)
        return shop.post(f"{FORM}/callback", body | changes, "application/json").status_code

    def finish(self, user=None, success=1, status=200):
        page = Client().get(f"{FORM}/return", {"success": success, "user_id": self.state})
        assert not page.cookies
        return (user or self.user).see(page["Refresh"].removeprefix("0; url="), status=status)

    def run(self, **fields):
        self.start(**fields)
        assert self.call_back() == 200
        return self.finish()


@pytest.fixture
def flow(acme, woo, settings):
    settings.SARVEX_URL = "https://sarvex.example"
    return Flow(acme, woo)


@pytest.mark.fast
def test_an_approved_key_is_checked_and_saved_once(flow, acme, woo, caplog):
    woo.configure(guest_checkout=False)
    secret = woo.credentials()["consumer_secret"]
    flow.start(url=f"{woo.url}/wp-admin/")
    assert flow.target.startswith(f"{woo.url}/wc-auth/v1/authorize?")
    before = len(woo.requests())

    assert [flow.call_back(url="ignored"), flow.call_back(consumer_secret="cs_2")] == [200, 410]
    assert (len(woo.requests()), flow.stores.count()) == (before, 0)
    waiting = redis_client().mget(key_requests._names(flow.state))
    page = flow.finish()

    assert "WooCommerce is connected." in page
    assert "Guest checkout is off" in page
    store = flow.stores.get()
    assert {"url": store.url, **store.secrets()} == woo.credentials()
    assert "already used" in flow.finish()
    assert flow.call_back() == 410
    [entry] = [entry for entry in acme.mutations() if "set_store" in entry.values()]
    assert entry["actor"] == flow.user.actor
    assert secret not in f"{waiting}{store.sealed}{entry}{page}{caplog.text}"


@pytest.mark.extended
def test_only_the_same_manager_of_the_same_merchant_can_finish(flow, acme, rival):
    flow.start()
    flow.call_back()
    member = Member.objects.filter(user__username=flow.user.username)

    assert "another user" in flow.finish(member_of(acme, "manager"))
    assert key_requests.claim(flow.state, merchant_id=rival.id, actor=flow.user.actor) is None
    member.update(role="viewer")
    flow.finish(status=403)
    assert not flow.stores.exists()
    member.update(role="manager")
    assert "WooCommerce is connected." in flow.finish()


@pytest.mark.extended
def test_a_request_and_its_key_expire(flow):
    flow.start()
    names = key_requests._names(flow.state)
    assert 0 < redis_client().ttl(names[0]) <= 900
    flow.call_back()
    assert all(0 < redis_client().ttl(name) <= 900 for name in names)
    redis_client().delete(*names)

    assert flow.call_back() == 410
    assert "has expired" in flow.finish()


@pytest.mark.parametrize(("success", "message"), [(0, "was denied"), (1, "did not arrive")])
def test_a_return_without_a_key_ends_the_request(flow, success, message):
    flow.start()

    assert message in flow.finish(success=success)
    assert (flow.call_back(), flow.stores.count()) == (410, 0)


def test_the_form_explains_an_unfinished_request(flow):
    flow.start()
    for changes in ({"key_permissions": "read"}, {"consumer_key": 1}, {"consumer_secret": ""}):
        assert flow.call_back(**changes) == 400
    for body in ("", "[]", "{}"):
        assert Client().post(f"{FORM}/callback", body, "application/json").status_code == 400

    assert f"cannot reach https://sarvex.example{FORM}/callback" in flow.user.see(FORM)
    flow.call_back()
    assert f"{FORM}/finish?user_id={flow.state}" in flow.user.see(FORM)


def test_a_key_that_the_shop_rejects_does_not_replace_a_working_one(flow):
    flow.run()
    before = flow.stores.get().sealed
    flow.start()
    flow.call_back(consumer_key="ck_other")

    assert "Consumer key is invalid" in flow.finish()
    assert flow.stores.get().sealed == before


def test_reconnecting_and_moving_keep_the_store(flow, woo):
    flow.run()
    store_id = flow.stores.get().id
    flow.stores.update(url=f"{woo.url}/wp-admin/")

    assert "no longer uses its previous key" in flow.run()
    flow.user.do(FORM, **woo.credentials())
    flow.stores.update(url=f"{woo.url}-old")
    flow.run(moved="on")

    assert flow.stores.values_list("id", "url").get() == (store_id, woo.url)


def test_mistakes_are_reported_before_leaving_for_the_shop(flow, woo, settings):
    assert "Enter your password" in flow.user.do(FORM, url=woo.url, current_password="")
    assert "is required" in flow.user.do(FORM, url=woo.url, consumer_secret="cs_1")
    assert woo.requests() == []
    assert "Check the URL" in flow.user.do(FORM, url=f"{woo.url}/blog")
    woo.configure(pretty_permalinks=False)
    assert "other than Plain" in flow.user.do(FORM, url=woo.url)
    settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = False
    assert "Must start with https://" in flow.user.do(FORM, url=woo.url)


def test_without_https_only_a_typed_key_connects(flow, woo, settings):
    settings.SARVEX_URL = "http://sarvex.example"
    woo.configure(guest_checkout=False)

    page = flow.user.do(FORM, url=woo.url)

    assert "only to an HTTPS URL" in page
    assert "is required" in page
    assert "Guest checkout is off" in flow.user.do(FORM, **woo.credentials())


def test_without_redis_only_a_typed_key_connects(flow, woo, monkeypatch):
    def fail():
        raise RedisError

    flow.start()
    monkeypatch.setattr(key_requests, "redis_client", fail)

    assert flow.call_back() == 503
    assert "temporarily unavailable" in flow.finish()
    assert "temporarily unavailable" in flow.user.do(FORM, url=woo.url)
    assert "WooCommerce is connected." in flow.user.do(FORM, **woo.credentials())
