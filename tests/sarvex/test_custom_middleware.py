"""API requests skip the UI's middleware, but not any that an operator adds."""

from functools import wraps

import pytest
from django.core.handlers.wsgi import WSGIHandler


def add_header(get_response):
    @wraps(get_response)
    def middleware(request):
        response = get_response(request)
        response.headers["X-Operator"] = "yes"
        return response

    return middleware


@pytest.mark.fast
def test_custom_middleware_runs_for_the_api_in_any_position(settings, rf):
    shipped = settings.MIDDLEWARE
    for index in range(len(shipped) + 1):
        settings.MIDDLEWARE = [*shipped[:index], f"{__name__}.add_header", *shipped[index:]]

        headers = WSGIHandler().get_response(rf.get("/healthz")).headers

        assert headers.get("X-Operator") == "yes", index
        assert "Content-Security-Policy" not in headers
