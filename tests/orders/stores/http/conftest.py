from tests.support.shops.http_store import http_store  # noqa: F401
