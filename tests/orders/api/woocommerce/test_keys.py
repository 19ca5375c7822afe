"""Who gets the plugin's key, what it can do, and when it ends."""

from functools import partial

import pytest
from django.test import Client
from django.utils import timezone

from orders.api import authentication
from orders.api.ucp.capabilities import PREVIOUS
from orders.merchants.accounts import actor_for
from orders.merchants.merchants import create_api_key
from orders.merchants.team import change_role, remove_member
from orders.models import ApiKey, Member
from orders.stores.connect import set_store
from tests.orders.api.woocommerce.downloads import PAGE, download, key_in
from tests.orders.mails.conftest import mails as mails
from tests.orders.pages.test_sensitive_changes import Team
from tests.support.providers.modes import go_live
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


def refund(sale, key, order_id="", reason=""):
    """Send a request as version 1.0.0 of the plugin does, and return the HTTP status."""
    body = {
        "site": sale.staff.url,
        "environment": "production",
        "stored_id": sale.row.stored_id,
        "currency": "usd",
        "total": "77.000000",
        "refunded": "0.000000",
        "amount": "1.000000",
        "lines": [],
        "fees": [],
        "shipping": "0.000000",
        "restock": True,
        "answers": [],
        "reason": reason,
    }
    authentication.clear_cache()
    path = f"/woocommerce/orders/{order_id or sale.id}/refund"
    return sale.merchant.call("POST", path, body, token=key).status


def connect(merchant, options, **flags):
    kind, now = "woocommerce" if options else "catalogue", timezone.now()
    flags |= {"actor": "system:t", "check": False}
    set_store(merchant_id=merchant.id, kind=kind, options=options, now=now, **flags)


def test_only_a_manager_downloads_it_and_a_double_click_gets_one_key(merchant, mails):
    team = Team(merchant)
    assert PAGE in team.manager.see("/orders/store")
    team.change(PAGE, "downloaded the WooCommerce plugin")
    form = team.manager.form(PAGE)

    assert member_of(merchant, "shipper").confirm(PAGE, form).status_code == 403
    assert len({key_in(team.manager.send(PAGE, form).content) for _ in range(2)}) == 1
    download(merchant)
    assert "already used" in team.manager.send(PAGE, form).text


def test_it_only_refunds_the_shops_orders(sale, merchant, rival):
    key, order = key_in(download(merchant)), f"/merchants/{merchant.id}/orders/{sale.id}"
    elsewhere = merchant.bought(metadata={"merchant_order_id": "7"})

    assert [refund(sale, key, other) for other in (elsewhere, rival.bought())] == [404, 404]
    assert [refund(sale, token) for token in (merchant.keys["merchant"], key)] == [401, 200]
    assert merchant.call("GET", order, token=key).status == 401
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "get_order"}}
    headers = {"UCP-Agent": f'profile="{sale.staff.url}"'}
    for path in (f"{order}/refund", "/mcp", "/ucp/checkout-sessions", "/acp/checkout_sessions"):
        assert merchant.call("POST", path, body, key="k", token=key, headers=headers).status == 401
    assert sale.in_sarvex()["amount_refunded"] == 100


@pytest.mark.extended
def test_it_ends_with_a_new_download_or_another_store(sale, merchant, staff):
    old, key = (key_in(download(merchant)) for _ in range(2))
    connect(merchant, staff.credentials | {"consumer_secret": "cs_new"})
    assert (refund(sale, old), refund(sale, key)) == (401, 200)

    connect(merchant, {})
    connect(merchant, staff.credentials)
    assert refund(sale, key) == 401

    connect(merchant, staff.credentials | {"url": f"{staff.url}/other"})
    key = key_in(download(merchant))
    assert refund(sale, key) == 404
    connect(merchant, staff.credentials | {"url": f"{staff.url}/moved"}, moved=True)
    assert refund(sale, key) == 401


@pytest.mark.parametrize(
    "end",
    [partial(remove_member, keep_keys=False), partial(change_role, role="shipper")],
    ids=["removed", "demoted"],
)
def test_like_other_keys_it_outlasts_going_live_but_not_its_manager(merchant, end):
    download(merchant)
    member = Member.objects.get(merchant=merchant.id)
    keys = ApiKey.objects.filter(created_by=actor_for(member.user), revoked_at=None)
    create_api_key(
        merchant_id=merchant.id,
        role="merchant",
        name="erp",
        actor=actor_for(member.user),
        now=timezone.now(),
    )
    other = {"actor": member_of(merchant, "manager").actor, "now": timezone.now()}

    go_live(merchant)
    assert sorted(keys.values_list("role", flat=True)) == ["merchant", "store"]

    end(member, **other)
    assert not keys.exists()


def test_the_profile_is_public_once_there_is_a_key(merchant):
    client, path = Client(), f"/ucp/profiles/{merchant.id}"
    assert client.get(path).status_code == 404
    download(merchant)

    profile = client.get(path).json()
    previous = client.get(profile["ucp"]["supported_versions"][PREVIOUS]).json()
    assert previous["signing_keys"] == profile["keys"]


def test_the_profile_never_leads_to_another_merchant(merchant, rival, settings):
    settings.SARVEX_DEFAULT_MERCHANT = rival.id
    download(merchant)

    assert "host of its own" in Client().get(f"/ucp/profiles/{merchant.id}").text
