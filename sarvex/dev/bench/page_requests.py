"""The filters, searches and detail pages that the page benchmark adds to the plain routes.

A name in braces is a column of `SAMPLE`, which describes another order in each round.
"""

from __future__ import annotations

MERCHANT = "seeded"
# Random orders of the merchant that have every kind of id, each with a random refund.
SAMPLE = """
WITH sampled AS (
    SELECT *, row_number() OVER () AS number FROM (
        SELECT order_id FROM orders_order
        WHERE merchant_id = %(merchant)s AND buyer ?& '{email,phone}'
        ORDER BY random() LIMIT %(rounds)s
    ) AS ids
), refunds AS (
    SELECT *, row_number() OVER () AS number FROM (
        SELECT amount, trace_reference FROM orders_operation
        WHERE merchant_id = %(merchant)s AND type = 'refund' ORDER BY random() LIMIT %(rounds)s
    ) AS ids
), without_email AS (
    SELECT *, row_number() OVER () AS number FROM (
        SELECT order_id FROM orders_order
        WHERE merchant_id = %(merchant)s AND NOT buyer ? 'email' ORDER BY random() LIMIT %(rounds)s
    ) AS ids
)
SELECT orders.order_id AS order, orders.idempotency_key AS key, orders.checkout_id AS checkout,
       orders.payment_reference AS payment, orders.merchant_order_id AS order_number,
       buyer ->> 'email' AS email, buyer ->> 'name' AS name, buyer ->> 'phone' AS phone,
       '0' || substr(buyer ->> 'phone', 5) AS national_phone,
       split_part(buyer ->> 'name', ' ', 2) AS surname,
       charges.id AS operation, charges.request_id AS request, charges.record_id AS record,
       to_char(orders.amount_total / 100.0, 'FM999990.00') AS amount,
       to_char(refunds.amount / 100.0, 'FM999990.00') AS refund_amount,
       refunds.trace_reference AS bank_reference,
       coalesce(without_email.order_id, orders.order_id) AS order_without_email,
       orders.created_at::date AS day, orders.created_at::date - 30 AS month_before,
       current_date AS today, current_date - 364 AS year_before,
       to_char(current_date, 'YYYY-MM') AS this_month
FROM sampled
JOIN orders_order AS orders USING (order_id)
JOIN orders_operation AS charges ON charges.order_id = orders.order_id AND charges.type = 'charge'
LEFT JOIN refunds USING (number)
LEFT JOIN without_email USING (number)
"""
UNSHIPPED = """
SELECT merchant_order_id FROM orders_order
WHERE merchant_id = %(merchant)s AND status = 'confirmed' ORDER BY created_at DESC LIMIT 100
"""

IDS = ("order", "key", "checkout", "payment", "operation", "request", "bank_reference")
SEARCHES = [
    *(f"{{{name}}}" for name in (*IDS, "email", "name", "phone", "national_phone")),
    *("{amount}", "{amount}+euros", "{refund_amount}", "order+{order_number}", "Mrs+{surname}"),
    "zzqqxx",
]
YEAR = "since={year_before}&until={today}"
DATES = ("captured", "activity", "refunded", "declined", "retried")
FILTERS = [
    "status=shipped",
    "q={email}",
    "payment_status=partially_refunded",
    "payment_status=declined",
    "payment_status=captured&fulfilment=shipped",
    "fulfilment=unshipped",
    "currency=eur",
    *(f"queue={queue}" for queue in ("to_ship", "authorized", "duplicates")),
    *(f"date={date}&since={{day}}&until={{day}}" for date in DATES),
    *(f"date={date}&since={{month_before}}&until={{day}}" for date in DATES),
    *(f"date={date}&{YEAR}" for date in DATES),
]
MERCHANT_PAGES = [
    *(f"/orders/?{query}" for query in FILTERS),
    *(f"/orders/search?q={text}" for text in SEARCHES),
    "/orders/{order_without_email}",
    "/orders/what-happened?q={key}",
    "/orders/dashboard?range=30d",
    f"/orders/dashboard?{YEAR}",
    f"/orders/totals?{YEAR}",
    "/orders/month-end?month={this_month}",
]
STAFF_PAGES = [
    *(f"/admin/purchases/?{query}" for query in FILTERS),
    *(f"/admin/purchases/search/?q={text}" for text in SEARCHES),
    "/admin/purchases/{order_without_email}/",
    f"/admin/purchases/dashboard/?merchant={MERCHANT}",
    f"/admin/purchases/dashboard/?merchant={MERCHANT}&{YEAR}",
    f"/admin/purchases/totals/?merchant={MERCHANT}",
    f"/admin/orders/merchant/{MERCHANT}/",
    "/admin/orders/operation/{operation}/",
    "/admin/purchases/{checkout}/",
    "/admin/idempotency/idempotencyrecord/{record}/",
]
SHIPPING_PAGE = "/orders/ship"
