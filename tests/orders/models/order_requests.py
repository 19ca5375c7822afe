"""Violations of the rules for buyers' requests."""

from functools import partial

from orders.models import OrderRequest
from orders.models.order_requests import new_order_request_id
from tests.audit.rules import Violation, sql
from tests.orders.models.rows import an_order

FORWARD = "order_requests_move_forward_only"


def a_request(order=None, **fields):
    order = order or an_order()
    return OrderRequest.objects.create(
        id=new_order_request_id(),
        merchant=order.merchant,
        order=order,
        type="cancel",
        requested_by="agent:ada",
        **fields,
    )


def changed(*changes):
    rows = OrderRequest.objects.filter(id=a_request().id)
    for fields in changes:
        rows.update(**fields)


VIOLATIONS = [
    Violation("one_pending_ordinary_request_per_type", "two", lambda: a_request(a_request().order)),
    Violation(FORWARD, "beginning accepted", partial(a_request, status="accepted")),
    *(
        Violation(FORWARD, f"{old} to {new}", partial(changed, {"status": old}, {"status": new}))
        for old, new in (("accepted", "declined"), ("declined", "pending"))
    ),
    Violation(FORWARD, "other items", partial(changed, {"line_items": [{"index": 0}]})),
    Violation(
        FORWARD,
        "a deletion",
        lambda: sql("DELETE FROM orders_orderrequest WHERE id = %s", a_request().id),
    ),
]
