"""A further complaint is added to the pending request, and a retry is not."""

import pytest
from django.test import Client

from tests.orders.erasure.scans import erase, everything
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.protocols.models import Model
from tests.support.buyers.order_requests import current, decide, requested, send_request
from tests.support.shops.bookshop import MUG, TEE, buy, line
from tests.support.shops.users import filled_in, member_of

pytestmark = pytest.mark.slow


def complain(shop, order_id, way, reason):
    """Ask to return one mug, and return the next step if there is one."""
    if way == "mcp":
        arguments = {"order_id": order_id, "line_items": line(MUG), "reason": reason}
        return Model(shop).call("request_return", **arguments)["next_step"]
    if way == "rest":
        assert send_request(shop, order_id, 0, 1, reason=reason).status in (200, 201)
        return ""
    link = link_of(order_id)
    fields = {"type": "return", "quantity_1": "1", "reason": reason}
    page = Client().post(f"{link}/requests", filled_in(Client().get(link).text) | fields)
    assert page.status_code == 303
    return ""


@pytest.mark.sample("mcp")
@pytest.mark.parametrize("way", [pytest.param("mcp", marks=pytest.mark.fast), "rest", "page"])
def test_the_merchant_sees_a_complaint_about_the_other_unit(acme, way):
    order_id = buy(acme, mugs=2, ships=True)

    reasons = ("Chipped", "chipped!", "Leaks", "Leaks", "Chipped")
    steps = [complain(acme, order_id, way, reason) for reason in reasons]

    both, first = requests_of(acme, order_id)
    assert (both["line_items"], first["status"]) == (line(MUG, 2), "closed")
    assert both["reason"] == "1 × Mug: Chipped\n1 × Mug: Leaks"
    assert "1 × Mug: Leaks" in member_of(acme, "manager").see(f"/orders/{order_id}")
    assert way != "mcp" or "is for 2 × Mug in all" in steps[2]
    assert decide(acme, first, "accept").status == 409
    assert decide(acme, both, "accept").json()["amount"] == 1820


def test_a_complaint_beyond_the_last_unit_adds_only_its_reason(acme):
    order_id, long = buy(acme, mugs=2, ships=True), "x" * 500
    requested(acme, order_id, 0, 1, reason=long)
    both = requested(acme, order_id, 0, 1, reason="Leaks")
    decide(acme, both, "approve", message="Send them to Unit 4.")

    third = send_request(acme, order_id, 0, 1, reason="Wrong colour").json()

    assert (third["id"], third["waiting_for"]) == (both["id"], "items")
    assert current(acme, both)["reason"].endswith("Leaks\n1 × Mug: Wrong colour")
    statuses = [send_request(acme, order_id, 0, 1, reason=c * 500).status for c in "abcdef"]
    assert (statuses[0], statuses[-1]) == (200, 409)


@pytest.mark.extended
def test_erasure_removes_every_reason(acme):
    order_id = buy(acme, mugs=2, ships=True)
    for reason in ("x" * 500, "Ask my sister Ida"):
        request = requested(acme, order_id, 0, 1, reason=reason)
    decide(acme, request, "decline")

    erase(acme.id, "--email", "eva@example.com", "--force", "--yes")

    assert [column for column, text in everything() if "sister Ida" in text] == []


def test_an_approved_or_accepted_return_never_grows(acme):
    order_id = buy(acme, mugs=3, ships=True)
    first = requested(acme, order_id, 0, 1, reason="Chipped")
    decide(acme, first, "approve")

    both = requested(acme, order_id, 0, 1, reason="Leaks")
    assert (both["waiting_for"], decide(acme, first, "accept").status) == ("merchant", 409)
    decide(acme, both, "accept")
    for reason in ("Leaks", "Scratched"):
        complain(acme, order_id, "mcp", reason)

    last, _, _ = requests_of(acme, order_id)
    assert (last["line_items"], last["reason"]) == (line(MUG), "Scratched")


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["cancel", "return"])
def test_another_line_is_added_and_a_list_without_a_reason_corrects_it(acme, kind):
    order_id = buy(acme, ships=kind == "return")
    for index in (MUG, TEE, TEE):
        send_request(acme, order_id, type=kind, line_items=line(index), reason="Too small")
    both, _ = requests_of(acme, order_id)
    assert both["line_items"] == [*line(MUG), *line(TEE)]

    assert requested(acme, order_id, type=kind, line_items=line(TEE))["line_items"] == line(TEE)


def test_a_whole_list_replaces_the_pending_one_and_keeps_its_reason(acme):
    order_id = buy(acme, mugs=3, ships=True)
    requested(acme, order_id, 0, 1, reason="Chipped")

    both = requested(acme, order_id, 0, 2, reason="Another leaks")

    assert both["line_items"] == line(MUG, 2)
    assert both["reason"] == "1 × Mug: Chipped\n2 × Mug: Another leaks"


@pytest.mark.sample("reasons0")
@pytest.mark.parametrize("reasons", [["Two are chipped"], ["Chipped", "Another leaks"]])
def test_a_shorter_list_with_a_reason_may_add_or_correct_so_it_is_refused(acme, reasons):
    order_id = buy(acme, mugs=3, ships=True)
    for count, reason in enumerate(reasons, start=3 - len(reasons)):
        pending = requested(acme, order_id, 0, count, reason=reason)

    refused = send_request(acme, order_id, 0, 1, reason="Correction: only one is chipped")

    assert (refused.status, current(acme, pending)["status"]) == (409, "pending")
    assert "without one to remove items" in refused.json()["detail"]
    assert "call again as `message` says" in complain(acme, order_id, "mcp", "Only one")


def test_a_reworded_cancellation_cancels_no_more(acme):
    order_id = buy(acme, mugs=2)
    for reason in ("One too many", "I only need one", "Cancel the extra"):
        send_request(acme, order_id, type="cancel", line_items=line(MUG), reason=reason)

    [request] = requests_of(acme, order_id)

    assert (request["line_items"], "I only need one" in request["reason"]) == (line(MUG), True)


def test_a_cancellation_can_be_narrowed_with_a_reason(acme):
    order_id = buy(acme)
    requested(acme, order_id, reason="Too slow")

    narrowed = requested(acme, order_id, line_items=line(MUG), reason="Only the mug")

    assert narrowed["line_items"] == line(MUG)


@pytest.mark.extended
def test_a_page_that_did_not_show_the_pending_request_adds_to_it(acme):
    order_id = buy(acme, ships=True)
    link = link_of(order_id)
    form = filled_in(Client().get(link).text) | {"type": "return", "quantity_2": "1"}
    requested(acme, order_id, 0, 1, reason="Chipped")

    Client().post(f"{link}/requests", form | {"reason": "Too small"})

    assert requests_of(acme, order_id)[0]["line_items"] == [*line(MUG), *line(TEE)]
