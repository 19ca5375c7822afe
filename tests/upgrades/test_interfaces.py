"""The API of every release, and what the last release's user docs show, still work."""

from __future__ import annotations

import csv
import io
import re

import pytest

from tests.support.shops.users import PASSWORD_FIELD, filled_in
from tests.upgrades.archives import routes_of
from tests.upgrades.buyer_scenario import BuyerScenario
from tests.upgrades.differences import changed_fields, openapi_breaks
from tests.upgrades.eu_scenario import EuScenario
from tests.upgrades.recording import MEMBER, STAFF, user_for
from tests.upgrades.releases import RELEASES, ROOT, only_releases
from tests.upgrades.scenario import PASSWORD

pytestmark = pytest.mark.timeout(600)

# Removed on purpose, with an upgrade step in the changelog.
REMOVED_FLAGS = {
    ("set_merchant", "--shipping-holds", value) for value in ("takes a value", "payment", "all")
}
REMOVED_SETTINGS = {
    "CONTENT_SECURITY_POLICY", "EMAIL_BACKEND", "EMAIL_HOST", "EMAIL_HOST_PASSWORD",
    "EMAIL_HOST_USER", "EMAIL_PORT", "EMAIL_SSL_CERTFILE", "EMAIL_SSL_KEYFILE", "EMAIL_TIMEOUT",
    "EMAIL_USE_SSL", "EMAIL_USE_TLS", "FORMS_URLFIELD_ASSUME_HTTPS",
}  # fmt: skip
# argparse before Python 3.12 called these required, although they could be empty.
NEVER_REQUIRED = {("check", "requires", ("args",)), ("redeliver", "requires", ("event_ids",))}
PRIVATE_SETTINGS = {"_PERIODIC_TASKS"}
# The routes below /orders and /admin that the last release's user docs show.
DOCUMENTED_PAGES = re.compile(
    r"/admin/(export/orders/|purchases/ship/)?"
    r"|/orders/(export|ship|store/products/import|setup/store/woocommerce/callback)?"
    r"|/orders/confirmations/[^/]+"
)
# 0.1.0 grouped these operations under a second tag.
ONCE_TAGGED_MERCHANTS = """
    cancelOperation captureOrder confirmOrder listAnomalies listMutations listOperations listOrders
    lookUpOperation readIdempotencyKey readOperation readOrder refundOrder shipOrder voidOrder
"""
# The audit entries of the upgrade's safe defaults, and of `loosen_defaults`.
CHANGED_DEFAULTS = {"set_order_payments", "set_repeats", "set_requires_mandate"}


@pytest.fixture(scope="session")
def repeated():
    """Each scenario's run on the current code. Releases share it, since it has its own merchant."""
    return {}


@pytest.mark.parametrize(
    "kind", ["error codes", "command flags", "environment variables", "settings", "tasks"]
)
def test_nothing_was_removed(old, interface, kind):
    assert old.interface[kind]
    allowed = REMOVED_FLAGS | REMOVED_SETTINGS | NEVER_REQUIRED | PRIVATE_SETTINGS
    assert old.interface[kind] - interface[kind] - allowed == set()


@pytest.fixture(scope="session")
def openapi(current_version, database):
    with current_version.using(database):
        return current_version.request("GET", "/openapi.json").json()


def test_openapi_keeps_operations_tags_parameters_and_fields(old, openapi):
    allowed = {
        f"{method.upper()} {path} lost tag merchants"
        for path, methods in old.openapi["paths"].items()
        for method, operation in methods.items()
        if operation["operationId"] in ONCE_TAGGED_MERCHANTS.split()
    }

    breaks = sorted(set(openapi_breaks(old.openapi, openapi)) - allowed)

    assert not breaks, "\n".join(breaks)


def paths_of_other_releases(release, old):
    """A route is visited with the data of the first and the last release that has it."""
    if release.is_live or release == RELEASES[0]:
        return set()
    routes = routes_of(RELEASES[RELEASES.index(release) - 1]) & routes_of(RELEASES[-1])
    return {path for route, path in old.paths if route in routes}


def is_promised(path):
    """Whether a path or route is outside the two UIs, as the API is, or is a documented page."""
    is_page = re.match(r"/\^?(orders|admin)\b", path)
    return not is_page or DOCUMENTED_PAGES.fullmatch(path) is not None


def test_api_routes_and_documented_pages_still_serve_their_methods(
    release, old, current, interface
):
    served = {
        key: response
        for key, response in old.responses.items()
        if response.status not in (404, 405) and is_promised(key[1])
    }
    paths = {path for _, path in served}
    # The scenario has no rows for these, so only their patterns can be compared.
    routes = {route for route in old.interface["routes"] if is_promised(f"/{route.lstrip('/')}")}
    unvisited = routes - {route for route, path in old.paths if path in paths}
    covered = paths_of_other_releases(release, old)
    requests = [(method, path) for method, path in served if path not in covered]

    breaks = [f"{route} is gone" for route in unvisited - interface["routes"]]
    for (method, path), after in old.visit(current, requests).items():
        before = served[method, path]
        if method == "GET" and before.status == 200 and "Location" in after.headers:
            after = current.request(method, path, user=user_for(path))
        is_rejected = after.status in (401, 403, 404, 405) or after.status >= 500
        if after.status != before.status and (is_rejected or before.status == 200):
            breaks.append(f"{method} {path}: {before.status} became {after.status}")

    assert len(unvisited) < len(paths)
    assert not breaks, "\n".join(breaks)


def response_changes(before, after):
    for name, exchange in after.exchanges.items():
        old, new = before.exchanges[name].response, exchange.response
        if name.endswith("bodiless") and old.status == 400:
            continue
        if name == "duplicate-payout" and old.status == 200:
            assert new.json()["code"] == "payout_reference_used"
            continue
        if old.status != new.status:
            yield f"{name}: {old.status} became {new.status}"
            continue
        yield from (f"{name}: no {header}" for header in old.headers if header not in new.headers)
        document = new.json()
        if exchange.path == "/mcp":  # the changelog sends programs to the full result
            document["result"]["structuredContent"] = document["result"]["_meta"]["sarvex/full"]
        yield from changed_fields(old.json(), document, same_data=False, path=name)


def test_the_same_requests_get_compatible_responses(old, shared, repeated):
    kind = type(old.scenario)
    if kind not in repeated:
        repeated[kind] = kind(shared, old.environment.stripe).run()

    changes = list(response_changes(old.scenario, repeated[kind]))

    assert not changes, "\n".join(changes)


@only_releases(lambda release: release.has_buyer_features)
def test_the_same_parcels_and_item_refunds_get_compatible_responses(old, shared, repeated):
    if BuyerScenario not in repeated:
        repeated[BuyerScenario] = BuyerScenario(shared, old.environment.stripe).run()

    assert list(response_changes(old.buyer_scenario, repeated[BuyerScenario])) == []


@only_releases(lambda release: release.has_eu_features)
def test_the_same_tax_classes_and_assignments_get_compatible_responses(old, shared):
    scenario = EuScenario(shared, old.environment.stripe).run()

    assert list(response_changes(old.eu_scenario, scenario)) == []


def csv_rows(response):
    rows = csv.reader(io.StringIO(response.content.decode("utf-8-sig")))
    # A footnote and the audit entries of exports depend on the time of the download.
    return [row for row in rows if len(row) > 1 and "export_list" not in row]


def test_csv_exports_keep_their_filters_and_add_columns_only_at_the_end(release, old, current):
    is_corrected = release.stored_format < 3  # 0.3.0 made the corrections below
    # The latest release covers the filters.
    recorded = {
        request: response
        for request, response in old.exports.items()
        if release.is_live or "=" not in request[1]
    }
    exports = old.export(current, recorded)

    assert recorded
    assert set(exports) == set(recorded)
    for request, response in recorded.items():
        before, after = csv_rows(response), csv_rows(exports[request])
        if before[0][0] == "mutation_id":
            ids = {row[0] for row in before}
            after = [row for row in after if row[0] in ids or not CHANGED_DEFAULTS & {*row}]
        if "money-movements" in request:  # read from the provider, where other tests add more
            del after[len(before) :]
            # A corrected result: the release left the tax of a partial refund blank.
            kind, tax = before[0].index("type"), before[0].index("sales_tax")
            for old_row in before:
                if is_corrected and old_row[kind] == "refund" and not old_row[tax]:
                    old_row[tax] = "0.00"  # the scenario's orders have no tax
        if is_corrected and before[0][0] in ("operation_id", "order_id"):
            # Corrected results: the release omitted refunds made in the provider's dashboard, and
            # listed purchases that have no order. Neither has an ID in the first column.
            after = [row for row in after if row[0]]
            # It also listed a refund that had bounced as succeeded.
            for row in (row for row in after if "refund_reversed" in row):
                code = row.index("refund_reversed")
                row[row.index("failed")], row[code : code + 2] = "succeeded", ["", ""]
        # A corrected result: an order that the buyer has withdrawn from has no duplicate.
        for row in (row for row in before if {"assigned", "withdrawn"} & {*row}):
            row[:] = [
                cell.removesuffix("; likely_duplicate").removesuffix("likely_duplicate")
                for cell in row
            ]
        if "journal" in request:  # a corrected result: the release kept each order's rows together
            before[1:], after[1:] = sorted(before[1:]), sorted(after[1:])
        assert [row[: len(before[0])] for row in after] == before, request


@pytest.mark.parametrize("action", ["capture", "void", "ship", "refund"])
def test_a_form_opened_before_the_upgrade_is_refused_as_expired(old, shared, action):
    order_id = old.scenario.orders[f"form-{action}"]
    path = f"/admin/purchases/{order_id}/{action}/"
    fields = old.forms[action][1] | {"carrier": "DHL", "reason": "Damaged", "extra": "5.00"}
    order, sent = old.scenario.get(shared, f"orders/{order_id}"), old.scenario.money_requests()

    page = shared.request("POST", path, user=STAFF, form=fields).content.decode()

    assert "This form has expired" in page
    assert filled_in(page)["intent"] == fields["intent"]
    assert old.scenario.get(shared, f"orders/{order_id}") == order
    assert old.scenario.money_requests() == sent


def notices(page):
    return " ".join(re.findall(r'class="notice.*?</div>', page.content.decode(), re.DOTALL))


@only_releases(lambda release: release == RELEASES[-1])
@pytest.mark.parametrize("is_old_form", [True, False])
def test_a_form_that_reaches_both_releases_refunds_once(
    release, old, current, upgraded, installation_of, is_old_form
):
    order_id = old.scenario.orders["form-refund" if is_old_form else "form-ship"]
    path, previous = f"/admin/purchases/{order_id}/refund/", installation_of(release)

    with previous.using(upgraded, old.environment):
        page = (previous if is_old_form else current).request("GET", path, user=STAFF)
        typed = {"extra": "5.00", "reason": "Damaged", "shipping": ""}  # browsers send empty fields
        fields = filled_in(page.content.decode()) | typed
        first, again = (
            notices(sarvex.request("POST", path, user=STAFF, form=fields))
            for sarvex in (previous, current)
        )

    assert "5.00 USD refunded" in first
    assert ("was already submitted" if is_old_form else "Nothing was done twice") in again
    assert old.scenario.get(current, f"orders/{order_id}")["amount_refunded"] == 500


@only_releases(lambda release: release == RELEASES[-1])
def test_a_mandate_form_that_reaches_both_releases_is_reported_as_done(
    release, old, current, upgraded, installation_of
):
    path, previous = "/orders/spending/mandates/create", installation_of(release)
    before = old.scenario.get(current, "mandates")["data"]
    page = current.request("GET", path, user=MEMBER).content.decode()
    fields = filled_in(page) | {"agent": "default", "currency": "usd", "max_total": "50"}
    fields |= {"says": "", PASSWORD_FIELD: PASSWORD}

    with previous.using(upgraded, old.environment):
        for sarvex in (previous, current):
            response = sarvex.request("POST", path, user=MEMBER, form=fields)

    assert "Nothing was done twice" in notices(response)
    assert len(old.scenario.get(current, "mandates")["data"]) == len(before) + 1


def test_the_changelog_names_the_release(release):
    heading = (
        f"## {release.version}\n\nCommit `{release.commit}`, stored format {release.stored_format}."
    )

    assert heading in (ROOT / "CHANGELOG.md").read_text()
