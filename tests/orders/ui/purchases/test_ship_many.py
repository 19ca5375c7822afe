"""Many orders are shipped together, each once, however often the form is sent."""

from __future__ import annotations

from urllib.parse import urlencode

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from orders.models import Order, ShipmentLine
from orders.sandbox.client import SandboxControl
from orders.ui.purchases.shipment_plans import plan_parcels
from tests.orders.admin.conftest import order_of, refund_request_by
from tests.orders.reconciliation.test_lagging_reads import lagging
from tests.orders.ui.purchases.test_shipment_lines import parse_lines
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of
from tests.support.shops.workbooks import workbook

NUMBER = "AB123456785GB"


@pytest.fixture
def manager(acme: Shop) -> SignedInUser:
    return member_of(acme, "manager")


def preview_batch(user: SignedInUser, lines: str, *, path: str = "/orders/ship") -> tuple[str, str]:
    """Submit shipment rows, and return the preview's path and HTML."""
    page = user.send(path, user.form(path, lines=lines))
    assert page.status_code == 200, page.text
    [batch] = {line.batch_id for line in ShipmentLine.objects.order_by("-id")[:1]}
    return f"{path.rstrip('/')}/{batch}" + ("/" if path.endswith("/") else ""), page.text


def shipped_events(shop: Shop, order: str) -> int:
    """Count an order's `ship` entries in the audit log."""
    return len(shop.mutations(order_id=order, mutation_type="ship"))


class TestABatch:
    @pytest.mark.fast
    def test_holds_an_order_whose_dispute_arrived_after_the_preview(self, acme, manager):
        order = acme.order(acme.bought())
        preview_path, _ = preview_batch(manager, order["order_id"])
        form = manager.opens(preview_path)
        with lagging(acme, order["payment"]["reference"]):
            acme.provider().dispute(order["payment"]["reference"])

        assert "has reported a dispute" in form.send().text
        assert acme.order(order["order_id"])["status"] == "confirmed"

    def test_previews_each_row_and_ships_the_valid_ones(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        by_number = acme.bought(metadata={"merchant_order_id": "W-1047"})
        by_suffix, by_id, shipped, foreign = (
            acme.bought(),
            acme.bought(),
            acme.bought(),
            rival.bought(),
        )
        disputed = acme.bought()
        acme.order_action(shipped, "ship")
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")
        lines = [
            "W-1047, TRACK-1, DHL",
            f"…{by_suffix[-8:]}; TRACK-2",
            f"{by_id}\tTRACK-3\tUPS",
            f"{by_id}, TRACK-4",
            shipped,
            disputed,
            foreign,
            "nobody",
        ]

        preview_path, page = preview_batch(manager, "\n".join(lines))

        assert "Ship 3 orders?" in page
        assert "TRACK-4: additional box" in page
        assert "Already shipped" in page
        assert "Disputed: do not ship" in page
        assert page.count("Order not found") == 2
        assert {acme.order(order_id)["status"] for order_id in (by_number, by_suffix, by_id)} == {
            "confirmed"
        }

        assert "3 of 3 shipped" in manager.do(preview_path)

        numbers = [
            Order.objects.get(id=order_id).tracking_number
            for order_id in (by_number, by_suffix, by_id)
        ]
        assert numbers == ["TRACK-1", "TRACK-2", "TRACK-4"]
        assert acme.order(by_id)["shipments"][0]["tracking_number"] == "TRACK-3"
        assert acme.order(disputed)["status"] == "confirmed"

    def test_concurrent_submissions_ship_each_order_once(
        self, acme: Shop, manager: SignedInUser, web: str
    ) -> None:
        orders = [acme.bought() for _ in range(6)]
        preview_path, _ = preview_batch(manager, "\n".join(orders))
        user = manager.at(web)
        form = user.form(preview_path)

        at_once(*[lambda: user.send(preview_path, form)] * 3)
        page = (
            manager.do(preview_path)
            if "Continue" in manager.see(preview_path)
            else manager.see(preview_path)
        )

        assert "6 of 6 shipped" in page
        assert [shipped_events(acme, order) for order in orders] == [1] * 6

    def test_resumes_after_a_crash_without_shipping_twice(
        self, acme: Shop, manager: SignedInUser
    ) -> None:
        orders = [acme.bought() for _ in range(3)]
        preview_path, _ = preview_batch(manager, "\n".join(orders))
        form = manager.form(preview_path)
        manager.send(preview_path, form)
        # Simulate a crash after shipping the orders but before marking their rows.
        ShipmentLine.objects.filter(order__in=orders[1:]).update(status="ready")
        assert "1 of 3 shipped" in manager.see(preview_path)

        assert "3 of 3 shipped" in manager.send(preview_path, form).text

        assert [shipped_events(acme, order) for order in orders] == [1, 1, 1]

    @pytest.mark.extended
    def test_reports_an_order_that_changed_after_the_preview(
        self, acme: Shop, stripe: SandboxControl, manager: SignedInUser
    ) -> None:
        refunded, other = acme.bought(), acme.bought()
        preview_path, _ = preview_batch(manager, f"{refunded}\n{other}")
        acme.order_action(refunded, "refund")

        page = manager.do(preview_path)

        assert "1 of 2 shipped" in page
        assert "Not shipped" in page
        assert Order.objects.get(id=refunded).status == "refunded"

    @pytest.mark.extended
    def test_skips_an_order_with_a_new_refund_request(
        self, acme: Shop, manager: SignedInUser
    ) -> None:
        to_refund, other = order_of(acme), acme.bought()
        preview_path, _ = preview_batch(manager, f"{to_refund}\n{other}")
        refund_request_by(staff_of("support"), to_refund)

        page = manager.do(preview_path)

        assert "1 of 2 shipped" in page
        assert "Do not ship the order until it is decided." in page
        assert acme.order(to_refund)["status"] == "confirmed"

    def test_is_hidden_from_other_users_and_read_only_roles(
        self, acme: Shop, manager: SignedInUser
    ) -> None:
        preview_path, _ = preview_batch(manager, acme.bought())

        member_of(acme, "manager").see(preview_path, status=404)
        member_of(acme, "viewer").see(preview_path, status=403)
        member_of(acme, "viewer").see("/orders/ship", status=403)
        staff_of("auditor").see("/admin/purchases/ship/", status=403)

    def test_staff_can_include_several_merchants(self, acme: Shop, rival: Shop) -> None:
        support, orders = staff_of("support"), [acme.bought(), rival.bought()]

        preview_path, _ = preview_batch(support, "\n".join(orders), path="/admin/purchases/ship/")

        assert "2 of 2 shipped" in support.do(preview_path)

    def test_is_prefilled_with_the_selected_orders(
        self, acme: Shop, rival: Shop, manager: SignedInUser
    ) -> None:
        order, foreign = acme.bought(), rival.bought()

        page = manager.see(f"/orders/ship?order={order}&order={foreign}")

        assert "#1001, </textarea>" in page

    @pytest.mark.parametrize("lines", ["", " \n ", "W\n" * 501])
    def test_has_from_one_to_five_hundred_lines(self, manager: SignedInUser, lines: str) -> None:
        page = manager.send("/orders/ship", manager.form("/orders/ship", lines=lines))

        assert page.status_code == 400


class TestImport:
    def test_reads_an_uploaded_file_by_heading(self, acme: Shop, manager: SignedInUser) -> None:
        order_id = acme.bought(metadata={"merchant_order_id": "#1001"})
        text = (
            f"Order ID;Service;Tracking ID;Notes\r\n1001;Österreich Post;{NUMBER};{'x' * 300_000}"
        )
        file = SimpleUploadedFile("labels.csv", text.encode("utf-16"))

        preview = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert "1 of 1 shipped" in manager.do(preview.url)
        shipping = acme.order(order_id)["shipping"]
        assert shipping == {"carrier": "Österreich Post", "tracking_number": NUMBER}

    @pytest.mark.extended
    def test_reads_a_workbook(self, acme: Shop, manager: SignedInUser) -> None:
        order_id = acme.bought(metadata={"merchant_order_id": "#1001"})
        rows = [["Order", "Carrier", "Tracking"], [1001, "DPD, Wien", (1234567890123, "0" * 14)]]
        file = SimpleUploadedFile("labels.xlsx", workbook(rows))

        preview = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert "1 of 1 shipped" in manager.do(preview.url)
        shipping = acme.order(order_id)["shipping"]
        assert shipping == {"carrier": "DPD, Wien", "tracking_number": "01234567890123"}

    def test_skips_the_rows_that_a_filter_hides(self, acme: Shop, manager: SignedInUser) -> None:
        orders = [acme.bought(), acme.bought()]
        rows = [["Order", "Carrier"], *([order_id, "DPD"] for order_id in orders)]
        file = SimpleUploadedFile("labels.xlsx", workbook(rows, hidden_rows=[2]))

        preview = manager.client.post("/orders/ship", {"upload": "", "file": file})
        page = manager.see(preview.url)
        manager.do(preview.url)

        assert [acme.order(order_id)["status"] for order_id in orders] == ["confirmed", "shipped"]
        assert "1 hidden row was skipped" in page

    @pytest.mark.parametrize("headings", [[], [["Order", "Carrier"]]])
    def test_explains_that_all_rows_are_hidden(self, manager: SignedInUser, headings) -> None:
        rows = [*headings, ["A-1", "DPD"], ["A-2", "DPD"]]
        file = SimpleUploadedFile("labels.xlsx", workbook(rows, hidden_rows=[1, 2, 3]))

        page = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert (page.status_code, "2 hidden rows were skipped" in page.text) == (400, True)

    def test_explains_that_a_workbook_is_damaged(self, manager: SignedInUser) -> None:
        file = SimpleUploadedFile("labels.xlsx", b"PK\x03\x04\x14\x00")

        page = manager.client.post("/orders/ship", {"upload": "", "file": file})

        assert page.status_code == 400
        assert "choose Save As" in page.text

    def test_asks_which_column_is_which(self, acme: Shop, manager: SignedInUser) -> None:
        order_id = acme.bought()
        form = {"lines": f"Pedido,Empresa,Paquete\n{order_id},Correos,{NUMBER}"}
        assert "Which column is which?" in manager.send("/orders/ship", form).text
        form |= {"column-order": "0", "column-carrier": "1", "column-has_headings": "on"}

        twice = manager.send("/orders/ship", form | {"column-tracking_number": "1"})
        preview = manager.client.post("/orders/ship", form | {"column-tracking_number": "2"})

        assert "Choose a different column" in twice.text
        assert "Skipped" not in manager.do(preview.url)
        assert acme.order(order_id)["shipping"] == {"carrier": "Correos", "tracking_number": NUMBER}

    @pytest.mark.sample("/orders/ship")
    @pytest.mark.parametrize("path", ["/orders/ship", "/admin/purchases/ship/"])
    def test_names_damaged_rows_and_keeps_the_text(
        self, acme: Shop, manager: SignedInUser, path: str
    ) -> None:
        user = manager if path == "/orders/ship" else staff_of("support")
        damaged, long, good = (acme.bought() for _ in range(3))
        text = f"{damaged},7.94613E+11\n{long},{'é' * 140_000}\n{good},{NUMBER}"
        body, form_type = urlencode({"lines": text}), "application/x-www-form-urlencoded"

        preview = user.client.post(path, body, content_type=form_type).url
        page = user.send(preview, {"anyway": "1"}).text

        assert "Row 1: The tracking number 7.94613E+11 was shortened to scientific notation" in page
        assert "Row 2: The tracking number is too long: 140,000 characters" in page
        statuses = [acme.order(order_id)["status"] for order_id in (damaged, long, good)]
        assert statuses == ["confirmed", "confirmed", "shipped"]
        batch = ShipmentLine.objects.get(order=good).batch_id
        assert text in user.see(f"{path}?edit={batch.hex}")


@pytest.mark.extended
class TestLikelyDuplicates:
    def test_ship_only_when_selected(self, acme: Shop, manager: SignedInUser) -> None:
        first, second = (acme.bought(buyer={"email": "ada@example.com"}) for _ in range(2))
        preview_path, page = preview_batch(manager, f"{first}\n{second}\n{acme.bought()}")
        assert page.count("Possible duplicate of") == 2

        assert "1 of 1 shipped" in manager.do(preview_path)
        assert "2 of 2 shipped" in manager.do(preview_path, anyway="1")

        assert [acme.order(order_id)["status"] for order_id in (first, second)] == [
            "shipped",
            "confirmed",
        ]

    def test_are_held_if_the_other_order_came_after_the_preview(
        self, acme: Shop, manager: SignedInUser
    ) -> None:
        order_id = acme.bought(buyer={"email": "ada@example.com"})
        preview_path, _ = preview_batch(manager, order_id)
        acme.bought(buyer={"email": "ada@example.com"})

        assert "Possible duplicate of" in manager.do(preview_path)
        assert acme.order(order_id)["status"] == "confirmed"


@pytest.mark.slow
def test_rewritten_order_numbers_ship_once_with_their_links(acme, manager):
    orders = [acme.bought()]
    orders += [acme.bought(metadata={"merchant_order_id": name}) for name in ("00417", "7.0", "7")]
    links = [f"https://carrier.example/{number}" for number in range(4)]
    rows = "Order,Tracking link\n1001.0,{}\n1001,{}\n417,{}\n7.0,{}".format(*links)

    manager.do(preview_batch(manager, rows)[0])

    shipped = [[box["tracking_url"] for box in acme.order(each)["shipments"]] for each in orders]
    assert shipped == [links[:2], [links[2]], [links[3]], []]
    assert "No orders to ship" in preview_batch(manager, rows)[1]


@pytest.mark.slow
def test_a_rewritten_sku_finds_its_item(acme, manager):
    order = Order.objects.get(id=acme.bought())
    order.line_items[0]["sku"] = "00417"

    [parcel] = plan_parcels(order, parse_lines("Order,SKU,Qty\n1001,417.0,1.0"), {}).parcels

    assert parcel["line_items"] == [{"index": 0, "quantity": 1}]


@pytest.mark.slow
def test_a_new_number_does_not_get_an_earlier_parcels_link(acme):
    rows = parse_lines("Order,Tracking,Tracking URL\n1001,2222,https://carrier.example/1111")

    [parcel] = plan_parcels(Order.objects.get(id=acme.bought()), rows, {"1111": {}}).parcels

    assert parcel["tracking_url"] is None
