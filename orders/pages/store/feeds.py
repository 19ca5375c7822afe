"""Check, download and publish a product feed."""

from __future__ import annotations

import gzip
from contextlib import ExitStack
from tempfile import TemporaryFile
from threading import BoundedSemaphore
from typing import IO, Any

from django import forms
from django.conf import settings
from django.http import FileResponse, HttpRequest, HttpResponseBase
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.errors import Invalid, ServiceUnavailable
from orders.models import Merchant, PublishedFeed
from orders.pages.store.tabs import PERMISSION, SECTION
from orders.stores.base import StoreUnavailable
from orders.stores.feeds.export import FEEDS, FeedReport, export_feed, feed_for
from orders.stores.feeds.publish import publish_feed, revoke_feed
from orders.stores.feeds.rows import Feed
from orders.stores.feeds.seller import seller_of
from orders.stores.transport import time_limit
from orders.ui.forms.edit_forms import EditForm
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import NO_STORE, Viewer

PLATFORMS = {"openai": "OpenAI", "google": "Google Merchant Center"}
TIMEOUT = 50  # seconds, for all requests to a connected store; many proxies wait for 60
# Limit concurrent exports, which are slow, so that threads stay free for purchases.
_slots = BoundedSemaphore(2)


class FeedForm(EditForm):
    platform = forms.ChoiceField(choices=PLATFORMS.items())
    seller_url = forms.CharField(
        label="Seller URL (optional)", required=False, help_text="Your shop's home page."
    )
    store_country = forms.CharField(
        label="Store country (optional)",
        required=False,
        help_text="For OpenAI. A name, or a code such as US.",
    )
    target_countries = forms.CharField(
        label="Target countries (optional)",
        required=False,
        help_text="For OpenAI. Where you sell, such as US, CA. Leave it empty to use the countries"
        " of the catalogue's shipping options.",
    )
    default_brand = forms.CharField(
        label="Default brand (optional)",
        required=False,
        help_text="For products without a brand. If they are your own, use your shop's name.",
    )
    checkout = forms.BooleanField(
        label="Offer the platform's own checkout",
        required=False,
        help_text="Only if the platform has admitted you. It applies to products that are shipped.",
    )

    def edited(self) -> dict[str, Any]:
        """Keep the published feed's other options, unless the user chose another platform."""
        is_same = self.initial.get("platform") == self.data.get("platform")
        return self.cleaned_data | ({**self.initial, **super().edited()} if is_same else {})


@require_http_methods(["GET", "HEAD", "POST"])
def product_feed(request: HttpRequest, viewer: Viewer) -> HttpResponseBase:
    """Report the products that a feed omits, send the feed, or change its URL."""
    merchant = own_merchant(viewer)
    viewer.require(PERMISSION)
    feeds = {str(feed.id): feed for feed in merchant.feeds.order_by("platform")}
    change: dict[str, Any] = {"merchant": merchant, "actor": viewer.actor, "now": timezone.now()}
    if "revoke" in request.POST:
        if revoked := feeds.get(request.POST["revoke"]):
            revoke_feed(feed_id=revoked.id, replace="replace" in request.POST, **change)
        return redirect(request.path)
    edited = feeds.get(request.GET.get("edit", next(iter(feeds), "")))
    initial = {"platform": edited.platform, **edited.options} if edited else {}
    form = FeedForm(request.POST if request.method == "POST" else None, initial=initial)
    report, problem, status = None, "", 200
    try:
        if form.is_valid():
            options = dict(form.cleaned_data)
            platform = options.pop("platform")
            feed = feed_for(platform, seller_of(merchant, **options))
            if "publish" in request.POST:
                publish_feed(platform=platform, options=options, **change)
                return redirect(request.path)
            with ExitStack() as cleanup:
                file = cleanup.enter_context(TemporaryFile())
                report = _write(merchant, feed, file)
                if report.exported and "download" in request.POST:
                    cleanup.pop_all()  # the response closes it
                    return _download(file, f"{merchant.id}-{platform}.{feed.extension}.gz")
    except Invalid as error:
        form.add_error(None, forms.ValidationError(error.extra_fields["errors"]))
    except ServiceUnavailable as error:
        problem, status = error.detail, 503
    except StoreUnavailable as error:
        problem, status = f"Your store did not list its products. {error}", 503
    context: dict[str, Any] = {
        "form": form,
        "report": report,
        "problem": problem,
        "timeout": TIMEOUT,
        "feeds": [(each, PLATFORMS[each.platform], _url(request, each)) for each in feeds.values()],
    }
    context["platform"] = PLATFORMS.get(request.POST.get("platform", ""))
    status = 422 if form.errors else status
    return viewer.page(request, "pages/store/feed.html", context, section=SECTION, status=status)


def _url(request: HttpRequest, feed: PublishedFeed) -> str:
    name = f"{feed.platform}.{FEEDS[feed.platform].extension}.gz"
    base_url: str = settings.SARVEX_URL or request.build_absolute_uri("/")
    return base_url.rstrip("/") + reverse("feed", args=[feed.id, feed.secret, name])


def _write(merchant: Merchant, feed: Feed, file: IO[bytes]) -> FeedReport:
    """Write the whole feed before any of it is sent, so that a download is never partial."""
    if not _slots.acquire(blocking=False):
        raise ServiceUnavailable("Other feeds are being exported. Try again in a minute.")
    try:
        with time_limit(TIMEOUT), gzip.GzipFile("", "wb", 6, file) as compressed:
            return export_feed(merchant=merchant, feed=feed, write=compressed.write)
    finally:
        _slots.release()


def _download(file: IO[bytes], name: str) -> FileResponse:
    file.seek(0)
    return FileResponse(
        file, as_attachment=True, filename=name, headers={"Cache-Control": NO_STORE}
    )
