"""The root URL configuration and error handlers."""

from __future__ import annotations

from django.http import Http404, HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import include, path, re_path
from django.views.generic import RedirectView
from drf_spectacular.views import SpectacularSwaggerSplitView

from orders.admin.registry import back_office
from orders.api import urls as api_urls
from orders.api.buyer.payment.hand_offs import hand_off
from orders.api.feeds import fetch_feed
from orders.api.mcp import urls as mcp_urls
from orders.api.problems import response_for_code
from orders.pages import errors as pages
from sarvex import health
from sarvex.doctor import probe
from sarvex.metrics.endpoint import metrics
from sarvex.openapi import OpenApiDocument


def _root(request: HttpRequest) -> HttpResponse:
    """Redirect a browser to the sign-in page, which links to both UIs. API clients get a 404."""
    media_type = request.get_preferred_type(["application/json", "text/html"])
    if request.method in {"GET", "HEAD"} and media_type == "text/html":
        response: HttpResponse = HttpResponseRedirect("/orders/")
    else:
        response = _catch_all(request)
    response.headers["Vary"] = "Accept"
    return response


urlpatterns = [
    *mcp_urls.urlpatterns,  # first, or each tool call would try every REST route
    *api_urls.urlpatterns,  # `include` would cost each request a second match
    path("", _root),
    path(probe.PATH, probe.probe),
    path("", include("orders.api.oauth.urls")),
    path("", include("orders.api.acp.urls")),
    path("", include("orders.api.ucp.urls")),
    path("", include("orders.api.woocommerce.urls")),
    re_path(r"^pay/(?P<link>\w+)(?P<returning>/return)?$", hand_off),
    path("", include("orders.api.buyer.urls")),
    path("", include("orders.api.buyer.account.urls")),
    re_path(
        r"^feeds/(?P<feed_id>[0-9]{1,18})_secret_(?P<secret>\w+)/(?P<name>[\w.]+)$",
        fetch_feed,
        name="feed",
    ),
    path("healthz", health.healthz),
    path("readyz", health.readyz),
    path("metrics", metrics),
    path("openapi.json", OpenApiDocument.as_view(), name="openapi"),
    path(
        "docs",
        SpectacularSwaggerSplitView.as_view(
            url_name="openapi",
            authentication_classes=[],
            permission_classes=[],
            http_method_names=[
                "get",
                "head",
            ],  # OPTIONS would need a template that is not installed
        ),
    ),
    path("orders/", include("orders.pages.urls")),
    re_path("^orders$", RedirectView.as_view(url="/orders/")),
    path("admin/", back_office.urls),
    re_path("^admin$", RedirectView.as_view(url="/admin/")),
]


def _catch_all(request: HttpRequest) -> HttpResponse:
    return _not_found(request, Http404())


def _bad_request(request: HttpRequest, exception: Exception) -> HttpResponse:
    if pages.is_web_request(request):
        return pages.bad_request(request)
    return response_for_code("invalid_request", "The request is malformed.", request)


def _not_found(request: HttpRequest, exception: Exception) -> HttpResponse:
    if pages.is_web_request(request):
        return pages.not_found(request)
    return response_for_code("not_found", "The requested resource does not exist.", request)


def _forbidden(request: HttpRequest, exception: Exception) -> HttpResponse:
    if pages.is_web_request(request):
        return pages.forbidden(request, exception)
    return response_for_code(
        "forbidden", "You do not have permission to make this request.", request
    )


def _server_error(request: HttpRequest) -> HttpResponse:
    if pages.is_web_request(request):
        return pages.server_error(request)
    return response_for_code("internal_error", "An internal error occurred.", request)


# Without a catch-all, Django's 404 page would list every route when DEBUG is on.
urlpatterns.append(re_path("", _catch_all))

handler400, handler403, handler404, handler500 = _bad_request, _forbidden, _not_found, _server_error
