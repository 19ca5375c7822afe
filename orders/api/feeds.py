"""GET /feeds/…: a published feed's last complete file. The URL is the only credential."""

from __future__ import annotations

from contextlib import ExitStack
from datetime import timedelta
from hashlib import file_digest
from tempfile import TemporaryFile

from django.http import FileResponse, HttpRequest, HttpResponseBase
from django.utils import timezone
from django.utils.cache import get_conditional_response
from django.utils.crypto import constant_time_compare
from django.views.decorators.cache import cache_control
from django.views.decorators.http import require_safe

from orders.api.problems import response_for_code
from orders.models import PublishedFeed

MAX_AGE = timedelta(days=1)


@require_safe
@cache_control(private=True, no_cache=True)
def fetch_feed(request: HttpRequest, feed_id: str, secret: str, name: str) -> HttpResponseBase:
    feed = PublishedFeed.objects.filter(id=int(feed_id)).first()
    if not (feed and constant_time_compare(secret, feed.secret)):
        return response_for_code("not_found", "No such feed.", request)
    response, etag = None, f'"{feed.digest}"'
    if feed.built_at and timezone.now() - feed.built_at < MAX_AGE:
        response = get_conditional_response(request, etag=etag) or _download(feed)
    if response is None:
        return response_for_code("service_unavailable", "The feed is not up to date yet.", request)
    response["ETag"] = etag
    return response


def _download(feed: PublishedFeed) -> FileResponse | None:
    """Return None if a worker has replaced the file while it was being read."""
    with ExitStack() as cleanup:
        file = cleanup.enter_context(TemporaryFile())
        for part_id in feed.parts.order_by("id").values_list("id", flat=True):
            file.writelines(feed.parts.filter(id=part_id).values_list("content", flat=True))
        file.seek(0)
        if file_digest(file, "sha256").hexdigest() != feed.digest:
            return None
        file.seek(0)
        cleanup.pop_all()  # the response closes it
        return FileResponse(file, content_type="application/gzip")
