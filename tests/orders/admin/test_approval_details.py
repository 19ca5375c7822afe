"""An approver can see whose refund they are deciding."""

from __future__ import annotations

from tests.orders.admin.conftest import decision_path, refund_request_by, set_support_limit


def test_refund_requests_show_the_buyer_and_order_number(acme, support, finance):
    set_support_limit(acme, 1000)
    buyer = {"name": "Ada <b>Byron", "email": "ada@example.com"}
    request = refund_request_by(
        support, acme.bought(buyer=buyer, metadata={"merchant_order_id": "A-1001"})
    )

    list_path = f"/admin/orders/refundrequest/?merchant={acme.id}"
    for path in (
        list_path,
        f"/admin/orders/refundrequest/{request.id}/",
        decision_path(request, "approve"),
    ):
        html = finance.see(path)
        assert "Ada &lt;b&gt;Byron" in html
        assert "ada@example.com" in html
        assert ">A-1001</a>" in html
