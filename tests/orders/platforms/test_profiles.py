"""Platform profiles are fetched once, cached, refreshed and bounded."""

import json
from contextlib import suppress
from datetime import timedelta
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from types import SimpleNamespace

import pytest
import time_machine
from django.core.management import CommandError
from django.db import connection
from django.test import override_settings
from django.utils import timezone

from orders.api.protocols import caches
from orders.api.ucp.platform_profiles import (
    MAX_BYTES,
    InvalidProfileUrl,
    ProfileMalformed,
    ProfileUnreachable,
    parse_profile,
    platform_profile,
)
from orders.models import PlatformProfile
from orders.outbound import guarded_http
from orders.platforms import profiles
from orders.prune import prune
from tests.orders.platforms.commands import audited, run
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

CAPABILITIES = {"dev.ucp.shopping.checkout": [{"version": "2026-08-25"}]}


def profile(kid="first", **ucp):
    ucp = {"version": "2026-08-25", "capabilities": CAPABILITIES} | ucp
    return {"ucp": ucp, "keys": [{"kid": kid, "kty": "EC"}]}


def encoded(document):
    return json.dumps(document).encode()


@pytest.fixture
def host():
    """Serve a profile on loopback, and count the requests."""
    host = SimpleNamespace(status=200, headers={}, body=encoded(profile()), requests=[])

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            host.requests.append(self.path)
            self.send_response(host.status)
            for name, value in host.headers.items():
                self.send_header(name, value)
            self.end_headers()
            with suppress(OSError):
                self.wfile.write(host.body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        host.url = f"http://127.0.0.1:{server.server_port}/profile.json"
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        yield host
        server.shutdown()


@pytest.fixture
def wait(monkeypatch):
    """Freeze the profile cache's clocks, and return a function that advances them."""
    with time_machine.travel(timezone.now(), tick=False) as traveller:
        monkeypatch.setattr(caches, "monotonic", lambda: timezone.now().timestamp())
        yield lambda **duration: traveller.shift(timedelta(**duration))
    caches.clear_all()


@pytest.fixture
def get(acme, host, wait):
    return partial(platform_profile, host.url, merchant_id=acme.id)


class TestFetchedProfile:
    def test_is_fetched_once_for_fifty_requests_without_a_connection(self, get, host, monkeypatch):
        request, connections = guarded_http.request, []

        def observed(*args, **options):
            connections.append(connection.connection)
            return request(*args, **options)

        monkeypatch.setattr(guarded_http, "request", observed)

        assert at_once(*[get] * 50) == [profile()] * 50
        caches.clear_all()  # as in another process
        assert get() == profile()
        assert (len(host.requests), connections) == (1, [None])

    @pytest.mark.parametrize(
        ("cache_control", "seconds"),
        [("", 300), ("max-age=1", 60), ("public, max-age=900", 900), ("max-age=999999", 3600)],
    )
    def test_is_cached_for_its_max_age_within_bounds(self, get, host, wait, cache_control, seconds):
        host.headers = {"Cache-Control": cache_control}
        get()
        host.body = encoded(profile("second"))

        wait(seconds=seconds - 1)
        assert get() == profile()
        wait(seconds=1)
        assert get() == profile("second")

    def test_is_refreshed_for_an_unknown_key_once_a_minute(self, get, host, wait):
        get()
        host.body = encoded(profile("second"))

        assert get(refresh=True) == profile()
        wait(seconds=60)
        assert [get(refresh=True), get(refresh=True), get()] == [profile("second")] * 3
        assert len(host.requests) == 2

    def test_outlasts_an_outage_of_its_host_for_two_days(self, get, host, wait):
        get()
        host.status = 503

        wait(hours=48)
        assert [get(), get(), get(refresh=True)] == [profile()] * 3
        assert len(host.requests) == 2
        wait(minutes=5)
        with pytest.raises(ProfileUnreachable, match="HTTP 503"):
            get()
        host.status = 200
        wait(seconds=15)
        assert get() == profile()

    @pytest.mark.parametrize(
        ("response", "error", "message"),
        [
            ({"status": 302, "headers": {"Location": "/other"}}, ProfileUnreachable, "Redirects"),
            ({"body": b"<html>"}, ProfileMalformed, "not valid JSON"),
            ({"body": b" " * 5 * MAX_BYTES}, ProfileMalformed, "must not exceed"),
        ],
        ids=["redirect", "html", "too large"],
    )
    def test_failure_is_cached_and_not_stored(self, acme, get, host, response, error, message):
        vars(host).update(response)

        for _ in range(2):
            with pytest.raises(error, match=message):
                get()
        assert host.requests == ["/profile.json"]
        assert not PlatformProfile.objects.filter(merchant=acme.id).exists()

    def test_can_be_as_large_as_the_limit(self, get, host):
        host.body = host.body.rjust(MAX_BYTES)

        assert MAX_BYTES >= 128 * 1024
        assert get() == profile()

    @override_settings(SARVEX_WEBHOOK_ALLOW_PRIVATE=False)
    def test_needs_https_and_a_public_address(self, acme, host):
        for url in (host.url, host.url.replace("http", "https")):
            with pytest.raises(InvalidProfileUrl):
                platform_profile(url, merchant_id=acme.id)
        assert host.requests == []

    @pytest.mark.extended
    def test_evicts_the_oldest_and_is_pruned(self, alone, acme, host, wait, monkeypatch):
        monkeypatch.setattr(profiles, "MAX_FETCHED_PROFILES", 2)
        run("set_platform", acme.id, "known", f"--profile-url={host.url}?0")
        run("set_platform_profile", acme.id, f"{host.url}?1", stdin=host.body)
        stored = PlatformProfile.objects.filter(merchant=acme.id).values_list("url", flat=True)

        for number in range(5):
            platform_profile(f"{host.url}?{number}", merchant_id=acme.id)
            wait(seconds=1)

        assert {url[-1] for url in stored.all()} == {"0", "1", "3", "4"}
        prune(actor="system:test", now=timezone.now() + timedelta(hours=49))
        assert list(stored.all()) == [f"{host.url}?1"]


class TestEnteredProfile:
    def test_belongs_to_one_merchant_and_is_never_fetched(
        self, acme, rival, get, host, wait, tmp_path
    ):
        file = tmp_path / "profile.json"
        with pytest.raises(CommandError, match="cannot read"):
            run("set_platform_profile", acme.id, host.url, str(file))
        file.write_text(json.dumps(profile("entered")), "utf-16")
        run("set_platform_profile", acme.id, host.url, str(file))
        wait(days=30)

        assert get(refresh=True) == profile("entered")
        assert host.requests == []
        assert platform_profile(host.url, merchant_id=rival.id) == profile()
        run("set_platform_profile", acme.id, host.url, "--remove")
        assert get() == profile()
        assert audited(acme, "set_platform_profile") == [{"url": host.url}]

    def test_is_rejected_with_the_cause(self, acme):
        for url, content, message in (
            ("https://platform.example/p", b"", "pipe the profile in"),
            ("https://platform.example/p", b'{\n"ucp": }', "line 2"),
            ("http://platform.example/p", encoded(profile()), "must start with https"),
            ("https://user:pw@platform.example/p", encoded(profile()), "credentials"),
            ("https://platform.example/" + "p" * 500, encoded(profile()), "at most 500"),
        ):
            with pytest.raises(CommandError, match=message):
                run("set_platform_profile", acme.id, url, stdin=content)
        assert not PlatformProfile.objects.filter(merchant=acme.id).exists()


class TestParseProfile:
    @pytest.mark.parametrize(
        "raw",
        [
            b"[]",
            b"\xff",
            b"[" * 100_000,
            encoded(profile(version=20260825)),
            encoded(profile(capabilities=[])),
            encoded(profile(capabilities={"a": ["b"]})),
            encoded(profile() | {"signing_keys": {}}),
            encoded(profile() | {"keys": [{"kid": "k", "d": "private"}]}),
        ],
        ids=range(8),
    )
    def test_rejects_other_shapes(self, raw):
        with pytest.raises(ProfileMalformed):
            parse_profile(raw)

    def test_leaves_an_old_version_to_negotiation(self):
        raw = encoded(profile(version="2026-01-11", capabilities=[{"name": "a"}]))

        assert parse_profile(raw)["ucp"] == {"version": "2026-01-11", "capabilities": {}}
