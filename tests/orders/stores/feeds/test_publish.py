"""Feeds at a secret URL."""

import gzip
import re
from datetime import timedelta

import pytest
from django.utils import timezone

from audit.masking import mask
from orders.models import Product, PublishedFeed, Revocation
from orders.revocations.replay import ACTIONS
from orders.stores.base import StoreUnavailable
from orders.stores.feeds import export, publish
from tests.orders.stores.feeds.test_export import PAGE, add, google_rows, run
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

PUBLISH = {"platform": "google", "publish": "1"}


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


@pytest.fixture
def feeds(acme):
    return PublishedFeed.objects.filter(merchant=acme.id)


@pytest.fixture
def url(acme, manager, feeds, monkeypatch):
    monkeypatch.setattr(publish, "PART_SIZE", 100)
    add(acme)
    page = manager.send(PAGE, PUBLISH)
    refresh(feeds)
    return url_on(page)


def url_on(page):
    return re.search(r"/feeds/\w+/google.xml.gz", page.text)[0]


def refresh(feeds):
    feeds.update(due_at=timezone.now())
    while publish.refresh_due_feed():
        pass


def body(response):
    return gzip.decompress(response.getvalue()).decode()


def test_follows_stock_and_prices(acme, client, feeds, url):
    first = client.get(url)
    assert body(first) == run(acme, "google")[0]
    refresh(feeds)
    cached = {"If-None-Match": first["ETag"]}
    assert client.get(url, headers=cached).status_code == 304

    Product.objects.filter(merchant=acme.id).update(stock=0, unit_amount=900)
    refresh(feeds)

    row = google_rows(body(client.get(url, headers=cached)))["MUG"]
    assert (row["price"], row["availability"]) == ("9.00 USD", "out_of_stock")


def test_keeps_the_last_whole_file_for_a_day(acme, client, manager, feeds, url, monkeypatch):
    def failing(merchant, pages=export._pages):
        yield from pages(merchant)
        raise StoreUnavailable("The second page timed out.")

    add(acme, "NEW")
    monkeypatch.setattr(export, "_pages", failing)
    refresh(feeds)

    assert google_rows(body(client.get(url))).keys() == {"MUG"}
    assert "The second page timed out." in manager.see(PAGE)
    feeds.update(built_at=timezone.now() - timedelta(days=1))
    assert client.get(url).status_code == 503


def test_is_never_empty(acme, client, manager, feeds):
    add(acme, unit_amount=0)
    url = url_on(manager.send(PAGE, PUBLISH))
    refresh(feeds)

    assert client.get(url).status_code == 503
    assert "No product can be exported." in manager.see(PAGE)


def test_is_not_served_with_a_part_missing(client, feeds, url):
    feeds.get().parts.last().delete()

    assert client.get(url).status_code == 503


def test_keeps_its_url_until_it_is_replaced_or_removed(rival, client, manager, feeds, url):
    member_of(rival, "manager").send(PAGE, {"revoke": feeds.get().id})
    assert url_on(manager.send(PAGE, PUBLISH | {"seller_url": "https://home.example"})) == url

    new_url = url_on(manager.send(PAGE, {"revoke": feeds.get().id, "replace": "1"}))
    refresh(feeds)

    assert client.get(url).status_code == 404
    assert "https://home.example" in body(client.get(new_url))
    manager.send(PAGE, {"revoke": feeds.get().id})
    assert client.get(new_url).status_code == 404


def test_stays_revoked_after_a_restore(acme, manager, feeds, url):
    backup = feeds.get()
    manager.send(PAGE, {"revoke": backup.id})
    backup.save()
    entry = Revocation.objects.get(merchant_id=acme.id, kind="revoke_feed")

    assert list(ACTIONS[entry.kind](entry, timezone.now()))
    assert not feeds.exists()


def test_needs_a_secret_that_is_not_logged(acme, client, feeds, url):
    secret = feeds.get().secret

    assert client.get(url.replace(secret, "0" * 48)).status_code == 404
    assert secret not in mask(url) + str(acme.mutations())
