"""Download the WooCommerce plugin, with a new key."""

from __future__ import annotations

import secrets

from django import forms
from django.conf import settings
from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.errors import Invalid
from orders.pages.api_keys import REPLAY_WINDOW
from orders.pages.store.tabs import SECTION
from orders.stores.plugin_keys import has_plugin, plugin_keys, replace_plugin_key
from orders.stores.woocommerce.plugin_archive import plugin_archive
from orders.ui.forms.claims import new_form_token, validate_form_token
from orders.ui.sign_in.confirm_password import is_confirmed
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

# The key has no refund limit, so its holder must have none either.
PERMISSIONS = ("orders.change_apikey", "orders.refund_order_without_limit")


class DownloadForm(forms.Form):
    intent = forms.CharField(
        validators=[validate_form_token], widget=forms.HiddenInput, initial=new_form_token
    )


@require_http_methods(["GET", "HEAD", "POST"])
def plugin(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    for permission in PERMISSIONS:
        if not viewer.has_permission(permission):
            raise PermissionDenied(permission)
    merchant = own_merchant(viewer)
    form = DownloadForm(request.POST if request.method == "POST" else None)
    if is_confirmed(request, form):
        try:
            return _download(request, viewer, form.cleaned_data["intent"])
        except Invalid as error:
            messages.error(request, error.detail)
            return redirect("pages:store-plugin")
    context = {
        "form": form,
        "store": merchant.store if has_plugin(merchant.store) else None,
        "key": plugin_keys(merchant.id).defer("hash").first(),
    }
    status = 422 if form.is_bound else 200
    return viewer.page(request, "pages/store/plugin.html", context, section=SECTION, status=status)


def _download(request: HttpRequest, viewer: Viewer, form_token: str) -> HttpResponse:
    merchant_id, now = own_merchant(viewer).id, timezone.now()
    url = (settings.SARVEX_URL or request.build_absolute_uri("/")).rstrip("/")
    full_key, key = replace_plugin_key(
        merchant_id=merchant_id, form_token=form_token, actor=viewer.actor, now=now
    )
    if key.revoked_at or now - key.created_at > REPLAY_WINDOW:
        raise Invalid("This form was already used. Download again to get a new key.")
    # WordPress keeps an upload in a public folder until it is installed, under the same name.
    disposition = f'attachment; filename="sarvex-{secrets.token_hex(12)}.zip"'
    return HttpResponse(
        plugin_archive(url=url, merchant_id=merchant_id, key=full_key),
        content_type="application/zip",
        headers={"Content-Disposition": disposition, "Cache-Control": "no-store"},
    )
