"""Many orders are shipped together, each once, however often the form is sent."""

from __future__ import annotations

from urllib.parse import urlencode

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from orders.models import Order, ShipmentLine
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import asked_by, order_of
from tests.orders.reconciliation.test_lagging_reads import lagging
from tests.people import Person, member_of, staff_of
from tests.shop import Shop
from tests.threads import at_once

NUMBER = "AB123456785GB"


@pytest.fixture
def manager(acme: Shop) -> Person:
    """Return a manager of acme."""
    return member_of(acme, "manager")


def pasted(person: Person, lines: str, *, at: str = "/orders/ship") -> tuple[str, str]:
    """Paste lines, and return the address of what they will do, and the page."""
    page = person.send(at, person.form(at, lines=lines))
    assert page.status_code == 200, page.text
    [batch] = {line.batch_id for line in ShipmentLine.objects.order_by("-id")[:1]}
    return f"{at.rstrip('/')}/{batch}" + ("/" if at.endswith("/") else ""), page.text


def shipped_events(shop: Shop, order: str) -> int:
    """Return how often an order was shipped, by the audit log."""
    return len(shop.mutations(order_id=order, mutation_type="ship"))


class TestABatch:
    @pytest.mark.fast
    def test_holds_an_order_whose_dispute_arrived_after_the_preview(self, acme, manager):
        order = acme.order(acme.bought())
        address, _ = pasted(manager, order["order_id"])
        form = manager.opens(address)
        with lagging(acme, order["payment"]["reference"]):
            acme.provider().dispute(order["payment"]["reference"])

        assert "has reported a dispute" in form.send().text
        assert acme.order(order["order_id"])["status"] == "confirmed"

    def test_shows_what_each_line_will_do_and_ships_what_can_be(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        own = acme.bought(metadata={"merchant_order_id": "W-1047"})
        by_end, by_id, shipped, foreign = (
            acme.bought(),
            acme.bought(),
            acme.bought(),
            rival.bought(),
        )
        disputed = acme.bought()
        acme.ask(shipped, "ship")
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        acme.hear_all(stripe, "charge.dispute.created")
        lines = [
            "W-1047, TRACK-1, DHL",
            f"…{by_end[-8:]}; TRACK-2",
            f"{by_id}\tTRACK-3\tUPS",
            f"{by_id}, TRACK-4",
            shipped,
            disputed,
            foreign,
            "nobody",
        ]

        address, page = pasted(manager, "\n".join(lines))

        assert "Ship 3 orders?" in page
        assert "TRACK-4: additional box" in page
        assert "Already shipped" in page
        assert "Disputed: do not ship" in page
        assert page.count("Order not found") == 2
        assert {acme.order(each)["status"] for each in (own, by_end, by_id)} == {"confirmed"}

        assert "3 of 3 shipped" in manager.do(address)

        numbers = [Order.objects.get(id=each).tracking_number for each in (own, by_end, by_id)]
        assert numbers == ["TRACK-1", "TRACK-2", "TRACK-4"]
        assert acme.order(by_id)["shipments"][0]["tracking_number"] == "TRACK-3"
        assert acme.order(disputed)["status"] == "confirmed"

    def test_ships_each_order_once_when_it_is_sent_by_two_at_once_and_again(
        self, acme: Shop, manager: Person, web: str
    ) -> None:
        orders = [acme.bought() for _ in range(6)]
        address, _ = pasted(manager, "\n".join(orders))
        person = manager.at(web)
        form = person.form(address)

        at_once(*[lambda: person.send(address, form)] * 3)
        page = manager.do(address) if "Continue" in manager.see(address) else manager.see(address)

        assert "6 of 6 shipped" in page
        assert [shipped_events(acme, order) for order in orders] == [1] * 6

    def test_goes_on_where_a_process_died_before_it_marked_what_it_had_shipped(
        self, acme: Shop, manager: Person
    ) -> None:
        orders = [acme.bought() for _ in range(3)]
        address, _ = pasted(manager, "\n".join(orders))
        form = manager.form(address)
        manager.send(address, form)
        # As the dead process has left it: the order is shipped, its line is not marked.
        ShipmentLine.objects.filter(order__in=orders[1:]).update(status="ready")
        assert "1 of 3 shipped" in manager.see(address)

        assert "3 of 3 shipped" in manager.send(address, form).text

        assert [shipped_events(acme, order) for order in orders] == [1, 1, 1]

    def test_says_what_was_refused_because_it_had_changed_meanwhile(
        self, acme: Shop, stripe: SandboxControl, manager: Person
    ) -> None:
        refunded, other = acme.bought(), acme.bought()
        address, _ = pasted(manager, f"{refunded}\n{other}")
        acme.ask(refunded, "refund")

        page = manager.do(address)

        assert "1 of 2 shipped" in page
        assert "Not shipped" in page
        assert Order.objects.get(id=refunded).status == "refunded"

    def test_leaves_an_order_whose_refund_waits_for_approval_since(
        self, acme: Shop, manager: Person
    ) -> None:
        to_refund, other = order_of(acme), acme.bought()
        address, _ = pasted(manager, f"{to_refund}\n{other}")
        asked_by(staff_of("support"), to_refund)

        page = manager.do(address)

        assert "1 of 2 shipped" in page
        assert "Do not ship the order until it is decided." in page
        assert acme.order(to_refund)["status"] == "confirmed"

    def test_is_shown_to_nobody_else_and_never_to_who_only_looks(
        self, acme: Shop, manager: Person
    ) -> None:
        address, _ = pasted(manager, acme.bought())

        member_of(acme, "manager").see(address, status=404)
        member_of(acme, "viewer").see(address, status=403)
        member_of(acme, "viewer").see("/orders/ship", status=403)
        staff_of("auditor").see("/admin/purchases/ship/", status=403)

    def test_of_staff_may_hold_orders_of_several_merchants(self, acme: Shop, rival: Shop) -> None:
        support, orders = staff_of("support"), [acme.bought(), rival.bought()]

        address, _ = pasted(support, "\n".join(orders), at="/admin/purchases/ship/")

        assert "2 of 2 shipped" in support.do(address)

    def test_begins_with_the_ticked_orders(self, acme: Shop, rival: Shop, manager: Person) -> None:
        order, foreign = acme.bought(), rival.bought()

        page = manager.see(f"/orders/ship?order={order}&order={foreign}")

        assert "#1001, </textarea>" in page

    @pytest.mark.parametrize("lines", ["", " \n ", "W\n" * 501])
    def test_has_from_one_to_five_hundred_lines(self, manager: Person, lines: str) -> None:
        page = manager.send("/orders/ship", manager.form("/orders/ship", lines=lines))

        assert page.status_code == 400


class TestImport:
    def test_reads_an_uploaded_file_by_heading(self, acme: Shop, manager: Person) -> None:
        order_id = acme.bought(metadata={"merchant_order_id": "#1001"})
        text = (
            f"Order ID;Service;Tracking ID;Notes\r\n1001;Österreich Post;{NUMBER};{'x' * 300_000}"
        )
        file = SimpleUploadedFile("labels.csv", text.encode("utf-16"))

        preview = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert "1 of 1 shipped" in manager.do(preview.url)
        shipping = acme.order(order_id)["shipping"]
        assert shipping == {"carrier": "Österreich Post", "tracking_number": NUMBER}

    def test_explains_that_a_workbook_is_no_csv(self, manager: Person) -> None:
        file = SimpleUploadedFile("labels.xlsx", b"PK\x03\x04\x14\x00")

        page = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert page.status_code == 400
        assert "choose Save As" in page.text

    def test_asks_which_column_is_which(self, acme: Shop, manager: Person) -> None:
        order_id = acme.bought()
        form = {"lines": f"Pedido,Empresa,Paquete\n{order_id},Correos,{NUMBER}"}
        assert "Which column is which?" in manager.send("/orders/ship", form).text
        form |= {"column-order": "0", "column-carrier": "1", "column-has_headings": "on"}

        twice = manager.send("/orders/ship", form | {"column-tracking_number": "1"})
        preview = manager.client.post("/orders/ship", form | {"column-tracking_number": "2"})

        assert "Choose a different column" in twice.text
        assert "Skipped" not in manager.do(preview.url)
        assert acme.order(order_id)["shipping"] == {"carrier": "Correos", "tracking_number": NUMBER}

    @pytest.mark.parametrize("path", ["/orders/ship", "/admin/purchases/ship/"])
    def test_names_damaged_rows_and_keeps_the_text(
        self, acme: Shop, manager: Person, path: str
    ) -> None:
        person = manager if path == "/orders/ship" else staff_of("support")
        damaged, long, good = (acme.bought() for _ in range(3))
        text = f"{damaged},7.94613E+11\n{long},{'é' * 140_000}\n{good},{NUMBER}"
        body, form_type = urlencode({"lines": text}), "application/x-www-form-urlencoded"

        preview = person.client.post(path, body, content_type=form_type).url
        page = person.send(preview, {"anyway": "1"}).text

        assert "Row 1: The tracking number 7.94613E+11 was shortened to scientific notation" in page
        assert "Row 2: The tracking number is too long: 140,000 characters" in page
        statuses = [acme.order(each)["status"] for each in (damaged, long, good)]
        assert statuses == ["confirmed", "confirmed", "shipped"]
        batch = ShipmentLine.objects.get(order=good).batch_id
        assert text in person.see(f"{path}?edit={batch.hex}")


class TestLikelyDuplicates:
    def test_ship_only_when_selected(self, acme: Shop, manager: Person) -> None:
        first, second = (acme.bought(buyer={"email": "ada@example.com"}) for _ in range(2))
        address, page = pasted(manager, f"{first}\n{second}\n{acme.bought()}")
        assert page.count("Possible duplicate of") == 2

        assert "1 of 1 shipped" in manager.do(address)
        assert "2 of 2 shipped" in manager.do(address, anyway="1")

        assert [acme.order(each)["status"] for each in (first, second)] == ["shipped", "confirmed"]

    def test_are_held_if_the_other_order_came_after_the_preview(
        self, acme: Shop, manager: Person
    ) -> None:
        order_id = acme.bought(buyer={"email": "ada@example.com"})
        address, _ = pasted(manager, order_id)
        acme.bought(buyer={"email": "ada@example.com"})

        assert "Possible duplicate of" in manager.do(address)
        assert acme.order(order_id)["status"] == "confirmed"
