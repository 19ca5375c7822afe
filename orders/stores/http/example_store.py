"""A small store that implements Sarvex's HTTP contract. Copy it, and replace the SQL with yours.

It needs only the standardwebhooks package, and reads its secret from STORE_SECRET.
"""

from __future__ import annotations

import argparse
import json
import os
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from standardwebhooks import Webhook, WebhookVerificationError

Json = dict[str, Any]
Db = sqlite3.Connection

CURRENCY = "usd"
TAX_PERCENT = 8
DISCOUNT_PERCENT = {"WELCOME10": 10}
SHIPPING: list[Json] = [
    {"id": "standard", "name": "Standard", "amount": 500},
    {"id": "express", "name": "Express", "amount": 1500},
]
MAX_BODY_BYTES = 2 * 1024 * 1024

# The two UNIQUE constraints make repeated writes harmless, even when they arrive at once.
SCHEMA = """
CREATE TABLE IF NOT EXISTS products (sku TEXT PRIMARY KEY, name TEXT, unit_amount INT, stock INT);
CREATE TABLE IF NOT EXISTS orders (
    id INTEGER PRIMARY KEY AUTOINCREMENT, order_id TEXT NOT NULL UNIQUE, details TEXT NOT NULL,
    status TEXT NOT NULL DEFAULT 'open', payment TEXT, carrier TEXT, tracking_number TEXT,
    change INT, changed_at INT
);
CREATE TABLE IF NOT EXISTS refunds (
    order_id TEXT NOT NULL, reference TEXT, amount INT NOT NULL, reason TEXT,
    UNIQUE (order_id, reference)
);
CREATE TABLE IF NOT EXISTS changes (id INTEGER PRIMARY KEY AUTOINCREMENT);
CREATE INDEX IF NOT EXISTS orders_by_change ON orders (change);
INSERT OR IGNORE INTO products VALUES
    ('MUG', 'Mug', 1200, NULL), ('POSTER', 'Poster', 900, 3), ('TEE-M', 'T-shirt, M', 2500, 100);
"""


class Rejected(Exception):
    """The request cannot succeed. Raising this rolls its transaction back."""

    def __init__(self, code: str, message: str, **fields: Any) -> None:
        self.body = {"error": {"code": code, "message": message, **fields}}


@contextmanager
def transaction(path: str) -> Iterator[Db]:
    """Run one transaction at a time, so that change numbers commit in order."""
    with closing(sqlite3.connect(path, timeout=10)) as db, db:
        db.row_factory = sqlite3.Row
        db.execute("BEGIN IMMEDIATE")
        yield db


def list_products(db: Db, request: Json) -> Json:
    cursor, limit = request["cursor"] or "after:", request["limit"]
    if not cursor.startswith("after:"):
        raise Rejected("invalid_cursor", "Unknown cursor.")
    words = (request["query"] or "").lower().split()
    rows = db.execute("SELECT * FROM products WHERE sku > ? ORDER BY sku", [cursor[6:]])
    products = [
        {**row, "currency": CURRENCY}
        for row in rows
        if request["sku"] in (None, row["sku"])
        and all(word in f"{row['sku']} {row['name']}".lower() for word in words)
    ]
    next_cursor = f"after:{products[limit - 1]['sku']}" if len(products) > limit else None
    return {"products": products[:limit], "next_cursor": next_cursor}


def quote_cart(db: Db, request: Json) -> Json:
    products = {row["sku"]: row for row in db.execute("SELECT * FROM products")}
    if unknown := [item["sku"] for item in request["line_items"] if item["sku"] not in products]:
        raise Rejected("unknown_products", "We do not sell these products.", skus=unknown)
    lines = [{**products[item["sku"]], **item} for item in request["line_items"]]
    subtotal = sum(line["quantity"] * line["unit_amount"] for line in lines)
    discounts: list[dict[str, Any]] = [
        {"code": code, "amount": subtotal * percent // 100}
        for code, percent in DISCOUNT_PERCENT.items()
        if code in map(str.upper, request["discount_codes"])
    ]
    discount = sum(entry["amount"] for entry in discounts)
    quote = {
        "currency": CURRENCY,
        "line_items": lines,
        "discounts": discounts,
        "discount_amount": discount,
        "total": subtotal - discount,
    }
    address = request["shipping_address"]
    if address is None:
        return quote | {"errors": [{"code": "address_required"}]}
    if address["country"] != "US":
        error = {"code": "address_undeliverable", "message": "We ship only within the US."}
        return quote | {"errors": [error]}
    rate = next((r for r in SHIPPING if r["id"] == request["shipping_option"]), SHIPPING[0])
    tax = ((subtotal - discount) * TAX_PERCENT + 50) // 100
    return quote | {
        "shipping_options": SHIPPING,
        "shipping_option": rate["id"],
        "shipping_amount": rate["amount"],
        "tax_amount": tax,
        "total": subtotal - discount + rate["amount"] + tax,
    }


def get_order(db: Db, request: Json) -> Json:
    row = db.execute("SELECT * FROM orders WHERE order_id = :order_id", request).fetchone()
    return {"order_id": request["order_id"], "order": describe(db, row) if row else None}


def create_order(db: Db, request: Json) -> Json:
    """Keep Sarvex's amounts and ignore stock: the buyer has already been charged."""
    db.execute(
        "INSERT INTO orders (order_id, details) VALUES (?, ?)"
        " ON CONFLICT (order_id) DO UPDATE SET status = 'open' WHERE status = 'deleted'",
        [request["order_id"], json.dumps(request["order"])],
    )
    return changed(db, request["order_id"])


def pay_order(db: Db, request: Json) -> Json:
    rows = db.execute(
        "UPDATE orders SET payment = ? WHERE order_id = ? AND payment IS NULL RETURNING details",
        [json.dumps(request["payment"]), request["order_id"]],
    ).fetchall()
    if rows:  # only the first request takes stock
        lines = json.loads(rows[0]["details"])["line_items"]
        db.executemany("UPDATE products SET stock = stock - :quantity WHERE sku = :sku", lines)
    return changed(db, request["order_id"])


def cancel_order(db: Db, request: Json) -> Json:
    db.execute(
        "UPDATE orders SET status = 'cancelled' WHERE order_id = :order_id AND status = 'open'",
        request,
    )
    return changed(db, request["order_id"])


def refund_order(db: Db, request: Json) -> Json:
    """Only record the refund: Sarvex has already returned the money."""
    inserted = db.execute(
        "INSERT INTO refunds VALUES (:order_id, :reference, :amount, :reason)"
        " ON CONFLICT DO NOTHING",
        {"order_id": request["order_id"], **request["refund"]},
    )
    if inserted.rowcount:  # only the first request restocks
        lines = request["refund"].get("line_items", [])
        db.executemany("UPDATE products SET stock = stock + :restock WHERE sku = :sku", lines)
    order = changed(db, request["order_id"])["order"]
    refunded = sum(refund["amount"] for refund in order["refunds"])
    if refunded > order["total"]:
        raise Rejected("refund_too_large", "The refunds exceed the order's total.")
    if refunded == order["total"]:
        db.execute("UPDATE orders SET status = 'refunded' WHERE order_id = :order_id", request)
    return get_order(db, request)


def update_items(db: Db, request: Json) -> Json:
    """Keep the update for the packers and the books, and restock each removal once."""
    found = db.execute("SELECT * FROM orders WHERE order_id = :order_id", request).fetchone()
    if found is None:
        raise Rejected("unknown_order", "There is no such order.")
    details = json.loads(found["details"]) | {"items": request["items"]}
    applied = details.setdefault("removal_ids", [])
    for removal in request["items"]["removals"]:
        if removal["id"] not in applied:
            applied.append(removal["id"])
            lines = removal["line_items"]
            db.executemany("UPDATE products SET stock = stock + :restock WHERE sku = :sku", lines)
    db.execute("UPDATE orders SET details = ? WHERE id = ?", [json.dumps(details), found["id"]])
    return changed(db, request["order_id"])


def update_holds(db: Db, request: Json) -> Json:
    """Replace the holds of an open order. A shipped order keeps its last update."""
    db.execute(
        "UPDATE orders SET details = json_set(details, '$.holds', json(?))"
        " WHERE order_id = ? AND status = 'open'",
        [json.dumps(request["holds"]), request["order_id"]],
    )
    return changed(db, request["order_id"])


def update_shipping(db: Db, request: Json) -> Json:
    """Apply only what differs from the last update, so that later changes by staff stay."""
    found = db.execute("SELECT * FROM orders WHERE order_id = :order_id", request).fetchone()
    if found is None:
        raise Rejected("unknown_order", "There is no such order.")
    row, details, new = dict(found), json.loads(found["details"]), request["shipping"]
    old, correction = details.get("shipping", {}), new["address_correction"]
    is_new = correction and correction != old.get("address_correction")
    if is_new and details["shipping_address"] in correction["replaces"]:
        details["shipping_address"] = correction["address"]
    if new["parcels"] and new["parcels"] != old.get("parcels"):
        row |= {name: new["parcels"][-1][name] for name in ("carrier", "tracking_number")}
    known = {parcel["id"] for parcel in old.get("replacements", [])}
    for parcel in new.get("replacements", []):
        if parcel["id"] not in known and not parcel.get("came_back"):
            lines = parcel["line_items"]
            db.executemany("UPDATE products SET stock = stock - :quantity WHERE sku = :sku", lines)
    if new["complete"] and not old.get("complete") and row["status"] == "open":
        row["status"] = "shipped"
    db.execute(
        "UPDATE orders SET details = :details, status = :status, carrier = :carrier,"
        " tracking_number = :tracking_number WHERE id = :id",
        row | {"details": json.dumps(details | {"shipping": new})},
    )
    return changed(db, request["order_id"])


def list_changes(db: Db, request: Json) -> Json:
    cursor, limit = request["cursor"], request["limit"]
    if cursor is None:
        [cursor] = db.execute(
            "SELECT coalesce(min(change) - 1, (SELECT max(id) FROM changes), 0) FROM orders"
            " WHERE changed_at >= strftime('%s') - :max_age",
            request,
        ).fetchone()
    rows = db.execute(
        "SELECT * FROM orders WHERE change > ? ORDER BY change LIMIT ?", [int(cursor), limit]
    ).fetchall()
    return {
        "orders": [describe(db, row) for row in rows],
        "cursor": str(rows[-1]["change"] if rows else cursor),
        "has_more": len(rows) == limit,
    }


def changed(db: Db, order_id: str) -> Json:
    """Move an order to the end of the change feed, and return it. Every write calls this."""
    change = db.execute("INSERT INTO changes DEFAULT VALUES").lastrowid
    updated = db.execute(
        "UPDATE orders SET change = ?, changed_at = strftime('%s') WHERE order_id = ?",
        [change, order_id],
    )
    if not updated.rowcount:
        raise Rejected("unknown_order", "There is no such order.")
    return get_order(db, {"order_id": order_id})


def describe(db: Db, row: sqlite3.Row) -> Json:
    details = json.loads(row["details"])
    refunds = db.execute(
        "SELECT reference, amount FROM refunds WHERE order_id = ? ORDER BY rowid", [row["order_id"]]
    )
    return {
        "id": str(row["id"]),
        "number": str(1000 + row["id"]),
        "order_id": row["order_id"],
        "status": row["status"],
        "paid": row["payment"] is not None,
        "currency": details["currency"],
        "total": details["total"],
        "refunds": [dict(refund) for refund in refunds],
        "carrier": row["carrier"],
        "tracking_number": row["tracking_number"],
        "holds_reference": details.get("holds", {}).get("reference", ""),
        "items_reference": details.get("items", {}).get("reference", ""),
        "shipping_reference": details.get("shipping", {}).get("reference", ""),
    }


def ship_order(db: Db, number: int, carrier: str | None, tracking_number: str | None) -> Json:
    """Called by the store's staff, not by Sarvex."""
    rows = db.execute(
        "UPDATE orders SET status = 'shipped', carrier = ?, tracking_number = ?"
        " WHERE id = ? AND status = 'open' RETURNING order_id, details",
        [carrier, tracking_number, number - 1000],
    ).fetchall()
    if not rows:
        raise Rejected("unknown_order", f"There is no open order {number}.")
    update = json.loads(rows[0]["details"]).get("holds", {})
    if holds := update.get("shipping_holds"):
        raise Rejected("on_hold", " ".join(["On hold.", *(hold["message"] for hold in holds)]))
    order: Json = changed(db, rows[0]["order_id"])["order"]
    return order | {"pack_at_most": update.get("pack_at_most", [])}


ACTIONS: dict[str, Callable[[Db, Json], Json]] = {
    "ping": lambda db, request: {"version": 1},
    "products.list": list_products,
    "cart.quote": quote_cart,
    "order.get": get_order,
    "order.create": create_order,
    "order.pay": pay_order,
    "order.cancel": cancel_order,
    "order.refund": refund_order,
    "order.update_items": update_items,
    "order.update_holds": update_holds,
    "order.update_shipping": update_shipping,
    "orders.changes": list_changes,
}


class Handler(BaseHTTPRequestHandler):
    server: Server

    def do_POST(self) -> None:
        length = min(abs(int(self.headers.get("Content-Length", 0))), MAX_BODY_BYTES)
        try:
            request = self.server.verifier.verify(self.rfile.read(length), dict(self.headers))
        except WebhookVerificationError as error:
            self.respond(401, Rejected("invalid_signature", str(error)).body)
        else:
            self.run(request)

    def run(self, request: Json) -> None:
        """Respond only after the commit."""
        if request["action"] not in ACTIONS:
            self.respond(422, Rejected("unknown_action", "There is no such action.").body)
            return
        try:
            with transaction(self.server.database) as db:
                body = ACTIONS[request["action"]](db, request)
        except Rejected as rejection:
            self.respond(422, rejection.body)
        else:
            self.respond(200, body)

    def respond(self, status: int, body: Json) -> None:
        content = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(
        self, *, port: int, database: str, secret: str, handler: type[Handler] = Handler
    ) -> None:
        self.database, self.verifier = database, Webhook(secret)
        with transaction(database) as db:
            db.executescript(SCHEMA)
        super().__init__(("127.0.0.1", port), handler)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--database", default="example_store.sqlite3")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("serve").add_argument("--port", type=int, default=8900)
    commands.add_parser("orders")
    ship = commands.add_parser("ship")
    ship.add_argument("number", type=int)
    ship.add_argument("carrier", nargs="?")
    ship.add_argument("tracking_number", nargs="?")
    args = parser.parse_args()
    if args.command == "serve":
        secret = os.environ.get("STORE_SECRET") or parser.error("set STORE_SECRET")
        server = Server(port=args.port, database=args.database, secret=secret)
        print(f"Listening on http://127.0.0.1:{server.server_port}/", flush=True)
        with server, suppress(KeyboardInterrupt):
            server.serve_forever()
        return
    if not Path(args.database).exists():
        parser.error(f"{args.database} does not exist: run serve first")
    with transaction(args.database) as db:
        if args.command == "orders":
            for row in db.execute("SELECT * FROM orders ORDER BY id"):
                print(json.dumps(describe(db, row)))
            return
        try:
            print(json.dumps(ship_order(db, args.number, args.carrier, args.tracking_number)))
        except Rejected as rejection:
            parser.error(rejection.body["error"]["message"])


if __name__ == "__main__":
    main()
