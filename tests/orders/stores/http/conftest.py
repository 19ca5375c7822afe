from tests.http_store import http_store  # noqa: F401
