"""The pages that connect a store, including the round trip to WooCommerce for its approval."""

from __future__ import annotations

import json

from django.contrib import messages
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables
from django.views.decorators.http import require_GET, require_POST
from redis import RedisError

from orders.errors import Invalid
from orders.pages.setup.store_action import PERMISSION, ConnectStore
from orders.pages.setup.woocommerce_action import (
    RETURN_URL,
    UNAVAILABLE,
    ConnectWooCommerce,
    callback_url,
)
from orders.pages.token_pages import token_page
from orders.stores.connect import error_in, store_kinds
from orders.stores.woocommerce import key_requests
from orders.stores.woocommerce.connector import WooCommerce
from orders.stores.woocommerce.key_requests import KIND, SCOPE
from orders.ui.forms.actions import serve
from orders.ui.snapshots import writes_on_get
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

KEYS_PAGE = "WooCommerce > Settings > Advanced > REST API"
CLOSED = "This request to connect WooCommerce has expired, was already used, or is another user's."
DENIED = "Access was denied in WooCommerce."
NO_KEY = (
    "WooCommerce's key did not arrive. A firewall may have blocked it. Try again, or enter a key"
    " instead."
)


@sensitive_post_parameters()
@sensitive_variables()
def connect_store(request: HttpRequest, viewer: Viewer, kind: str) -> HttpResponse:
    if kind not in store_kinds():
        raise Http404
    merchant = own_merchant(viewer)
    action = (
        ConnectWooCommerce(viewer, merchant, request)
        if kind == KIND
        else ConnectStore(viewer, merchant, kind)
    )
    response = serve(request, action)
    _show_warnings(request, action)
    return response


@require_GET
def approve(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Send the browser to the shop. The `form-action` policy would block a redirect."""
    viewer.require(PERMISSION)
    state, merchant = request.GET.get("user_id", ""), own_merchant(viewer)
    try:
        pending = key_requests.find(state, merchant_id=merchant.id, actor=viewer.actor)
    except RedisError:
        return _failed(request, UNAVAILABLE)
    if pending is None:
        return _closed(request)
    # The session belongs to this host, which need not be the public URL's.
    return_url = request.build_absolute_uri(reverse("pages:woocommerce-return"))
    url = pending.approval_url(return_url=return_url, callback_url=callback_url(request))
    return _forward(request, "Opening your store", url)


@csrf_exempt
@require_POST
@sensitive_variables()
def callback(request: HttpRequest) -> HttpResponse:
    """Receive the key from the shop's server, which deletes it unless the status is 200.

    The shop's only PHP worker may be waiting for this response, so `finish` checks the key.
    """
    try:
        body = json.loads(request.body)
        state, scope = str(body["user_id"]), body["key_permissions"]
        key = {name: body[name] for name in WooCommerce.secret_names}
    except ValueError, LookupError, TypeError, RecursionError:
        return HttpResponse(status=400)
    if scope != SCOPE or any(error_in(name, value) for name, value in key.items()):
        return HttpResponse(status=400)
    try:
        return HttpResponse(status=200 if key_requests.accept_key(state, key) else 410)
    except RedisError:
        return HttpResponse(status=503)


@require_GET
def returned(request: HttpRequest) -> HttpResponse:
    """Start a new navigation, because one from the shop lacks the `SameSite=Strict` cookie."""
    if "user_id" not in request.GET:
        return redirect("pages:store")
    url = f"{reverse('pages:woocommerce-finish')}?{request.GET.urlencode()}"
    return _forward(request, "Checking the connection", url)


@writes_on_get
@require_GET
@sensitive_variables()
def finish(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Check and save the key. The state proves that this user confirmed the URL by password."""
    viewer.require(PERMISSION)
    state, merchant = request.GET.get("user_id", ""), own_merchant(viewer)
    try:
        claimed = key_requests.claim(state, merchant_id=merchant.id, actor=viewer.actor)
    except RedisError:
        return _failed(request, UNAVAILABLE)
    if claimed is None:
        return _closed(request)
    if request.GET.get("success") == "0":
        return _failed(request, DENIED)
    if not claimed.encrypted_key:
        return _failed(request, NO_KEY)
    action = ConnectStore(viewer, merchant, KIND)
    try:
        message = action.connect(claimed.options(), moved=claimed.moved)
    except Invalid as error:
        return _failed(request, f"{error.detail} Revoke the unused key under {KEYS_PAGE}.")
    if action.current and (claimed.moved or action.current.url == claimed.url):
        message += f" This connection no longer uses its previous key, listed under {KEYS_PAGE}."
    messages.success(request, message)
    _show_warnings(request, action)
    return redirect(request.session.pop(RETURN_URL, action.back))


def _show_warnings(request: HttpRequest, action: ConnectStore) -> None:
    for warning in action.warnings:
        messages.warning(request, warning)


def _forward(request: HttpRequest, title: str, url: str) -> HttpResponse:
    response = token_page(request, "store/forward.html", {"title": title, "url": url})
    response.headers["Refresh"] = f"0; url={url}"
    return response


def _closed(request: HttpRequest) -> HttpResponse:
    """Show the store's current state, since an earlier visit may have connected it."""
    messages.warning(request, CLOSED)
    return redirect("pages:store")


def _failed(request: HttpRequest, reason: str) -> HttpResponse:
    messages.error(request, f"Nothing was changed. {reason}")
    return redirect("pages:connect-store", kind=KIND)
