import pytest

from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.site_urls import is_same_site, locate, site_url


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        (" Shop.Example/ ", "https://shop.example"),
        ("shop.example:8443/wp-admin", "https://shop.example:8443"),
        ("shop.example/Store/wp-admin/admin.php?page=wc-orders", "https://shop.example/Store"),
        ("shop.example/wp-login.php?redirect_to=https://shop.example/", "https://shop.example"),
        ("HTTP://shop.example/wp-json/wc/v3", "http://shop.example"),
        ("bücher.example/#top", "https://xn--bcher-kva.example"),
        ("https://wp-admin.example/wp-admins", "https://wp-admin.example/wp-admins"),
    ],
)
def test_reads_a_url_as_people_type_it(typed, expected):
    assert site_url(typed) == expected


def test_the_same_site_differs_only_in_www_and_its_path():
    assert is_same_site("https://shop.example/wp", "https://www.shop.example")
    for other in ("http://shop.example", "https://shop.example:8443", "https://a.example", "//["):
        assert not is_same_site("https://shop.example", other)


@pytest.mark.slow
def test_follows_a_redirect_within_the_site_only_if_allowed(proxy):
    def redirect(exchange):
        if "/old/" in exchange.target:
            exchange.respond(b"", 301)
            exchange.headers["Location"] = f"{proxy.url}/wp-json/wc/v3/orders"

    proxy.before(redirect)

    assert locate(f"{proxy.url}/old", follow=True) == proxy.url
    with pytest.raises(StoreUnavailable, match="redirects to"):
        locate(f"{proxy.url}/old", follow=False)
