"""Product feeds, from the command and from the Store page."""

import gzip
import io
import json
import signal
from datetime import timedelta
from xml.etree import ElementTree

import pytest
from django.core.management import CommandError, call_command
from django.utils import timezone

from orders.models import Merchant, Product, ShippingOption, Store
from orders.platforms.agent_settings import set_agent_settings
from orders.stores.connect import set_store
from orders.stores.feeds import export
from tests.orders.ui.spending.pages import ASYNC, text
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.protocols.ucp import Ucp, cart
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items, open_cart, stock_of, stop_calling
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

G = "{http://base.google.com/ns/1.0}"
LINKS = {name: f"https://acme.example/{name}" for name in ("terms", "privacy", "returns")}
LONG = "hand-thrown-stoneware-mug-with-a-speckled-glaze:Blue:Large"
PAGE = "/orders/store/feed"
MUG = {
    "name": "Blue mug",
    "description": "Stoneware.",
    "unit_amount": 1250,
    "url": "https://acme.example/mug",
    "image_url": "https://acme.example/mug.png",
    "brand": "Nordljus",
}
VARIANT = {
    "group": "mug",
    "options": {"Size": "L", "Colour": "Blue"},
    "category": "Kitchen > Mugs",
    "gtin": "2000000000015",
}


def add(shop, sku="MUG", **fields):
    Product.objects.create(merchant_id=shop.id, sku=sku, **MUG | fields)


def add_policies(shop):
    set_agent_settings(merchant_id=shop.id, values=LINKS, actor="system:test", now=timezone.now())
    Merchant.objects.filter(id=shop.id).update(support_email="help@acme.example")


def run(shop, *arguments):
    """Return the command's standard output and standard error."""
    out, err = io.StringIO(), io.StringIO()
    call_command("export_feed", shop.id, *map(str, arguments), stdout=out, stderr=err)
    return out.getvalue(), err.getvalue()


def openai_rows(feed):
    return {row["item_id"]: row for row in map(json.loads, feed.splitlines())}


def google_rows(feed):
    items = ElementTree.fromstring(feed).findall("channel/item")  # noqa: S314
    return {item.findtext(f"{G}id"): _fields(item) for item in items}


def _fields(element):
    fields = {}
    for child in element:
        name = child.tag.removeprefix(G)
        fields[name] = [*fields.get(name, []), _fields(child)] if len(child) else child.text
    return fields


def rows(shop, platform, *arguments):
    parse = {"openai": openai_rows, "google": google_rows}[platform]
    return parse(run(shop, platform, *arguments)[0])


def download(manager, **options):
    response = manager.client.post(PAGE, {**options, "download": "1"})
    assert response["Content-Disposition"].startswith("attachment")
    return gzip.decompress(response.getvalue()).decode()


@pytest.mark.fast
def test_an_openai_row(acme):
    add(acme, **VARIANT)
    add_policies(acme)
    options = ["--store-country", "us", "--target-countries", "US, ca"]

    row = rows(acme, "openai", "--checkout", "--seller-url", "https://acme.example", *options)

    assert row["MUG"] == {
        "item_id": "MUG",
        "title": "Blue mug",
        "description": "Stoneware.",
        "url": "https://acme.example/mug",
        "image_url": "https://acme.example/mug.png",
        "brand": "Nordljus",
        "price": "12.50 USD",
        "availability": "in_stock",
        "gtin": "2000000000015",
        "product_category": "Kitchen > Mugs",
        "group_id": "mug",
        "listing_has_variations": True,
        "variant_dict": {"Size": "L", "Colour": "Blue"},
        "size": "L",
        "color": "Blue",
        "is_digital": False,
        "is_eligible_search": True,
        "is_eligible_checkout": True,
        "seller_name": Merchant.objects.get(id=acme.id).name,
        "seller_url": "https://acme.example",
        "seller_tos": LINKS["terms"],
        "seller_privacy_policy": LINKS["privacy"],
        "return_policy": LINKS["returns"],
        "store_country": "US",
        "target_countries": ["US", "CA"],
    }


@pytest.mark.fast
def test_a_google_row(acme):
    add(acme, **VARIANT)
    add_policies(acme)

    assert rows(acme, "google", "--checkout")["MUG"] == {
        "id": "MUG",
        "title": "Blue mug",
        "description": "Stoneware.",
        "link": "https://acme.example/mug",
        "image_link": "https://acme.example/mug.png",
        "brand": "Nordljus",
        "price": "12.50 USD",
        "availability": "in_stock",
        "gtin": "2000000000015",
        "product_type": "Kitchen > Mugs",
        "item_group_id": "mug",
        "variant_option": [{"name": "Size", "value": "L"}, {"name": "Colour", "value": "Blue"}],
        "size": "L",
        "color": "Blue",
        "native_commerce": [{"checkout_eligibility": "true"}],
    }


@pytest.mark.parametrize("platform", ["openai", "google"])
class TestEachPlatform:
    def test_prices_have_the_currencys_decimals(self, acme, platform):
        add(acme, unit_amount=123_400)
        prices = {"jpy": "123400 JPY", "eur": "1234.00 EUR", "kwd": "123.400 KWD"}

        for currency, price in (prices | {"isk": "1234 ISK"}).items():
            Merchant.objects.filter(id=acme.id).update(currency=currency)
            assert rows(acme, platform)["MUG"]["price"] == price

    def test_special_characters_are_preserved(self, acme, platform):
        hostile = '=1+1 "é😀" </item>]]> &amp;\n\u2028{"a":\t1}'
        add(acme, "<&>", name="x" * 200, description=f"{hostile}\uffff", brand=hostile)

        (row,) = rows(acme, platform).values()

        assert (row["brand"], row["description"].rstrip("\uffff")) == (hostile, hostile)
        assert row["title"] == "x" * 150

    def test_checkout_is_claimed_only_on_request_with_policies_and_for_goods(self, acme, platform):
        add(acme)
        add(acme, "PDF", requires_shipping=False)

        def eligible(*arguments):
            return [
                sku
                for sku, row in rows(acme, platform, *arguments).items()
                if row.get("is_eligible_checkout") or "true" in str(row.get("native_commerce"))
            ]

        with pytest.raises(CommandError, match=r"Checkout needs .* policy"):
            eligible("--checkout")
        add_policies(acme)
        assert (eligible(), eligible("--checkout")) == ([], ["MUG"])


def test_held_stock_is_not_available(acme, stripe):
    for sku, stock in (("MUG", 2), ("ONE", 1), ("OVERSOLD", -1), ("PDF", None)):
        add(acme, sku, stock=stock)
    assert acme.complete(open_cart(acme), new_key(), headers=ASYNC).status == 202

    feed = rows(acme, "openai")

    assert [sku for sku, row in feed.items() if row["availability"] == "in_stock"] == ["ONE", "PDF"]
    assert feed["MUG"]["availability"] == "out_of_stock"


def test_reports_the_products_that_it_leaves_out(acme, monkeypatch):
    monkeypatch.setattr(export, "CATALOGUE_PAGE_SIZE", 2)
    for number in range(7):
        add(acme, f"BARE-{number}", url="", image_url="")
    add(acme, "DRAFT", is_active=False, url="")
    add(acme, "FREE", unit_amount=0)
    add(acme, "L" * 51, description="")
    add(acme, "UNBRANDED", brand="", group="g" * 51, options={"Size": "L"}, gtin="12345")

    feed, report = run(acme, "openai")
    assert list(openai_rows(feed)) == ["L" * 51]
    assert openai_rows(feed)["L" * 51]["description"] == "Blue mug"
    assert "missing description: 1" in report
    assert "Exported 1 of 10 products." in report
    assert "No page URL: 7 (BARE-0, BARE-1, BARE-2, BARE-3, BARE-4, …)" in report
    for line in ("No picture: 7", "No brand: 1 (UNBRANDED)", "No price: 1"):
        assert line in report

    feed, report = run(acme, "google")
    row = google_rows(feed)["UNBRANDED"]
    assert ("brand" in row, len(row["item_group_id"]) <= 50) == (False, True)
    assert "Exported 2 of 10 products." in report
    assert ("gtin" in row, "without their invalid GTIN: 1" in report) == (False, True)
    assert "BARE-6: No page URL, No picture" in run(acme, "google", "--verbosity=2")[1]


def test_a_long_sku_is_bought_by_its_short_id(acme, rival):
    add(acme, LONG, stock=5)
    add(acme, f"{LONG}r", brand="b" * 71)
    add(acme, "x" * 50)
    add(rival, LONG)
    short, _, unchanged = rows(acme, "google")
    assert (short, unchanged) == ("hand-thrown-stoneware-mug-with_f7a1bae8980e78d523a", "x" * 50)
    lines, ucp = items(**{short: 1}), Ucp.of(acme)

    assert acme.complete(open_cart(acme, lines), new_key()).json()["line_items"][0]["sku"] == LONG
    assert stock_of(acme, LONG) == (4, 0)
    assert create_cart(rival, lines).status == 400
    assert Acp(acme).open(line_items=[{"id": short, "quantity": 1}])
    assert Mcp(acme).create(lines)
    assert LONG in str(Mcp(acme).call("find_products", sku=short))
    checkout_id = ucp.open({"line_items": [{"id": "mine", "item": {"id": short}, "quantity": 1}]})
    (line,) = ucp.update(checkout_id, cart(**{short: 2})).json()["line_items"]
    assert (line["id"], line["item"]["id"], line["quantity"]) == ("mine", short, 2)

    add(acme, short)
    assert create_cart(acme, lines).json()["line_items"][0]["sku"] == short


def test_offers_the_shops_name_as_the_default_brand(acme):
    add(acme)
    add(acme, "OWN", brand="")
    manager, name = member_of(acme, "manager"), Merchant.objects.get(id=acme.id).name
    assert "--default-brand" in run(acme, "openai")[1]
    assert f'name="default_brand" value="{name}"' in manager.send(PAGE, {"platform": "openai"}).text

    feed = download(manager, platform="openai", default_brand=name)

    assert [row["brand"] for row in openai_rows(feed).values()] == ["Nordljus", name]
    assert feed == run(acme, "openai", "--default-brand", name)[0]


def test_sales_have_their_dates(acme):
    Merchant.objects.filter(id=acme.id).update(time_zone="Asia/Tokyo")
    now, day = timezone.now(), timedelta(days=1)
    period = {"sale_starts_at": "2020-01-01T00:00+09:00", "sale_ends_at": "2099-02-01T00:00+09:00"}
    add(acme, "DATED", sale_amount=800, **period)
    add(acme, "ENDED", sale_amount=800, sale_ends_at=now - day)
    add(acme, "FUTURE", sale_amount=800, sale_starts_at=now + day)
    add(acme, "OPEN", sale_amount=800)

    google, openai = rows(acme, "google"), rows(acme, "openai")

    assert {row["price"] for row in (*google.values(), *openai.values())} == {"12.50 USD"}
    sale = "8.00 USD"
    assert [row.get("sale_price") for row in google.values()] == [sale, None, sale, sale]
    assert [row.get("sale_price") for row in openai.values()] == [sale, None, None, sale]
    dated, _, future, undated = (row.get("sale_price_effective_date") for row in google.values())
    assert dated == "2020-01-01T00:00:00+09:00/2099-01-31T23:59:59+09:00"
    assert (bool(future), undated) == (True, None)
    assert openai["DATED"]["sale_price_end_date"] == "2099-01-31"


def test_warns_of_one_link_with_several_prices(acme):
    add(acme, "S")
    add(acme, "M")
    assert "different prices" not in run(acme, "google")[1]
    add(acme, "XL", unit_amount=5900)
    assert "different prices share: 1 (XL)" in run(acme, "google")[1]


def test_target_countries_are_those_of_the_shipping_options(acme):
    add(acme)
    owner = {"merchant_id": acme.id, "name": "Post", "amount": 0}
    ShippingOption.objects.create(**owner, countries=["US", "CA"])
    ShippingOption.objects.create(**owner, countries=["MX"], pickup=True)
    assert rows(acme, "openai")["MUG"]["target_countries"] == ["CA", "US"]
    assert rows(acme, "openai", "--store-country=US")["MUG"]["target_countries"] == ["US", "CA"]

    ShippingOption.objects.create(**owner)  # everywhere
    feed, report = run(acme, "openai")

    assert not {"target_countries", "store_country"} & set(openai_rows(feed)["MUG"])
    assert "no target countries" in report


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--store-country", "EU"], "each EU country"),
        (["--target-countries", "US,ZZ"], "countr"),
        (["--seller-url", "acme.example"], "https://"),
        (["--output", "{tmp}/missing/feed.jsonl"], "cannot write"),
        (["--output", "{tmp}"], "not a regular file"),
    ],
)
def test_bad_options_get_an_error(acme, tmp_path, arguments, error):
    add(acme)

    with pytest.raises(CommandError, match=error):
        run(acme, "openai", *(argument.format(tmp=tmp_path) for argument in arguments))


def test_replaces_a_file_only_with_a_feed_that_has_products(acme, tmp_path):
    path = tmp_path / "feed.xml.gz"
    path.write_text("yesterday")
    path.chmod(0o640)
    add(acme, "BARE", url="")
    with pytest.raises(CommandError, match="no product"):
        run(acme, "google", "--output", path)
    assert path.read_text() == "yesterday"

    add(acme)
    run(acme, "google", "--output", path)

    assert list(google_rows(gzip.decompress(path.read_bytes()))) == ["MUG"]
    assert (list(tmp_path.iterdir()), path.stat().st_mode & 0o777) == ([path], 0o640)


def test_a_terminated_export_leaves_no_file(acme, tmp_path):
    class Terminating(io.StringIO):
        def write(self, progress):
            signal.raise_signal(signal.SIGTERM)

    add(acme)

    with pytest.raises(SystemExit):
        call_command("export_feed", acme.id, "google", output=tmp_path / "f", stderr=Terminating())

    assert list(tmp_path.iterdir()) == []


class TestConnectedStore:
    def page(self, *skus, cursor=None):
        products = [{"sku": sku, "currency": "usd", "stock": None, **MUG} for sku in skus]
        return {"products": products, "next_cursor": cursor}

    @pytest.mark.parametrize("failure", ["error", "loop"])
    def test_a_failure_writes_nothing(self, acme, http_store, tmp_path, failure):  # noqa: F811
        http_store.connect(acme)
        folder, out = tmp_path / "feeds", io.StringIO()
        folder.mkdir()

        for output in ([], ["--output", str(folder / "feed.jsonl")]):
            http_store.reply("products.list", 200, self.page("A", cursor="2"))
            second = (500, b"") if failure == "error" else (200, self.page("B", cursor="2"))
            http_store.reply("products.list", *second)
            with pytest.raises(CommandError, match="did not list"):
                call_command("export_feed", acme.id, "openai", *output, stdout=out, verbosity=0)

        assert (out.getvalue(), list(folder.iterdir())) == ("", [])

    def test_a_failure_downloads_nothing(self, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        http_store.reply("products.list", 200, self.page("A", cursor="2"))
        http_store.reply("products.list", 500, b"")

        page = member_of(acme, "manager").send(PAGE, {"platform": "google", "download": "1"})

        assert (page.status_code, "No feed was made" in page.text) == (503, True)

    def test_reads_every_page_and_writes_a_sku_once(self, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        for page in (self.page("A", cursor="2"), self.page(cursor="3"), self.page("A", "B")):
            http_store.reply("products.list", 200, page)

        feed, _ = run(acme, "openai")

        assert [json.loads(line)["item_id"] for line in feed.splitlines()] == ["A", "B"]

    def test_woocommerce(self, acme, woo):
        details = {"short_description": "<p>Warm.</p>", "image": MUG["image_url"]}
        hoodie = woo.add_product("HOODIE", "", name="Hoodie", **details)
        woo.add_product("HOODIE-S", "42.00", stock=0, parent=hoodie, attributes={"Size": "S"})
        store = {"kind": "woocommerce", "options": woo.credentials(), "check": False}
        set_store(merchant_id=acme.id, actor="system:test", now=timezone.now(), **store)
        stop_calling(Store.objects.filter(merchant=acme.id))

        row = rows(acme, "google")["HOODIE-S"]

        assert (row["price"], row["availability"], row["size"]) == (
            "42.00 USD",
            "out_of_stock",
            "S",
        )
        assert row["item_group_id"]
        assert download(member_of(acme, "manager"), platform="google") == run(acme, "google")[0]

        woo.add_product(LONG, "9.00", name="Mug", **details)
        (short,) = rows(acme, "google").keys() - {"HOODIE-S"}
        assert create_cart(acme, items(**{short: 1})).json()["line_items"][0]["sku"] == LONG


class TestPage:
    def test_reports_and_then_downloads_the_commands_feed(self, acme, rival):
        add(acme)
        add(acme, "<BARE>", url="")
        add(rival, "THEIRS")
        manager = member_of(acme, "manager")
        assert PAGE in manager.see("/orders/store")
        options = {"platform": "openai", "store_country": "se"}

        page = manager.send(PAGE, options).text

        assert "1 of 2 products" in text(page)
        assert "&lt;BARE&gt;" in page
        assert download(manager, **options) == run(acme, "openai", "--store-country", "SE")[0]

    def test_offers_no_download_without_products_or_policies(self, acme):
        manager, form = member_of(acme, "manager"), {"platform": "google", "download": "1"}

        page = manager.send(PAGE, form).text
        assert ("0 of 0" in page, 'name="download"' in page) == (True, False)
        page = manager.send(PAGE, form | {"checkout": "on"})
        assert (page.status_code, "Checkout needs" in page.text) == (422, True)
        assert member_of(acme, "viewer").send(PAGE, form).status_code == 403
