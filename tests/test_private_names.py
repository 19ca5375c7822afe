"""Dependencies' private names still work. The contributing guide lists the other tests of them."""

import tomllib
from importlib.metadata import version
from types import SimpleNamespace

import orjson
import pytest
from django.db import transaction
from django.test import RequestFactory
from django_fsm import ConcurrentTransition
from oauth2_provider.cimd import CIMDError
from packaging.requirements import Requirement
from packaging.version import Version
from rest_framework.request import Request

from orders.api.bodies import set_body
from orders.api.oauth.clients import GuardedFetcher
from orders.api.problems import django_request
from orders.core import locks
from orders.outbound import guarded_http
from orders.printing.pdf import render_pdf
from sarvex.metrics import files
from tests.orders.api.oauth.flows import METADATA
from tests.upgrades.releases import ROOT


@pytest.mark.parametrize(
    "name",
    [
        "django",
        "django-fsm-2",
        "django-oauth-toolkit",
        "djangorestframework",
        "openpyxl",
        "prometheus-client",
        "psycopg",
        "reportlab",
    ],
)
def test_the_next_minor_version_is_excluded(name):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    ranges = {each.name: each.specifier for each in map(Requirement, project["dependencies"])}
    installed = Version(version(name))

    assert installed in ranges[name]
    assert f"{installed.major}.{installed.minor + 1}" not in ranges[name]


def test_a_rest_request_unwraps_to_the_original():
    request = RequestFactory().get("/")

    assert django_request(Request(request)) is request


def test_django_parses_a_replaced_body():
    request = RequestFactory().post("/", "a=1", "application/x-www-form-urlencoded")
    set_body(request, request.read() + b"2")

    assert (request.body, request.POST["a"]) == (b"a=12", "12")


def test_the_fetcher_validates_the_url_and_reads_the_cache_lifetime(database, monkeypatch):
    headers = {"Cache-Control": "max-age=1234"}
    response = SimpleNamespace(status=200, body=orjson.dumps(METADATA), headers=headers)
    monkeypatch.setattr(guarded_http, "request", lambda *_, **__: response)

    assert GuardedFetcher().fetch("https://client.example/id")[1] == 1234
    with pytest.raises(CIMDError, match="fragment"):
        GuardedFetcher().fetch("https://client.example/id#part")


def test_a_decoded_row_cannot_overwrite_a_later_status(acme):
    checkout_id = acme.checkout()
    with transaction.atomic():
        stale = locks.checkout(merchant_id=acme.id, checkout_id=checkout_id)
    acme.complete(checkout_id, "purchase-1")

    with pytest.raises(ConcurrentTransition):
        stale.save()


def test_a_pdf_declares_its_colour_profile():
    assert b"/OutputIntents" in render_pdf("Receipt", [], max_pages=1)


def test_a_metrics_file_is_allocated_before_it_grows(tmp_path, monkeypatch):
    counts, sizes = files.CountsFile(tmp_path / "counts"), []
    monkeypatch.setattr(files, "_allocate", lambda _, size: sizes.append(size))
    counts.write_value("k" * files.MIN_FILE_SIZE, 1, 0)
    counts.close()

    assert sizes == [(tmp_path / "counts").stat().st_size]
