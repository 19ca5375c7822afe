"""The table that `make run` prints: fifty requests without Sarvex, with it, and for a cart."""

from __future__ import annotations

from dataclasses import replace

from sarvex.dev import burst, demo
from sarvex.dev.burst import Row
from sarvex.dev.cart_burst import CartResult, buy_cart
from sarvex.dev.client import Api, Failed
from sarvex.dev.console import say, show
from sarvex.dev.servers import default_home


def main() -> None:
    """Print the table and record the cart's order. Only a broken guarantee fails."""
    home = default_home()
    known = demo.read(home)
    assert known is not None, "the demo merchant has been seeded"
    clients = burst.clients_of(known)
    rows = _compare(*clients)
    # An error in the cart demo must not hide a broken guarantee.
    is_broken = any(row.violation for row in rows if row.name != "naive")
    cart = None if is_broken else _buy_cart(known, *clients)
    say(f"one purchase, sent {burst.REQUESTS} times at once (naive: straight to the provider)")
    lines = burst.table([*rows, cart.row]) + cart.notes() if cart else burst.table(rows)
    show("\n".join(lines))
    burst.check([*rows, cart.row] if cart else rows)
    if cart and not cart.is_consistent:
        burst.exit_broken("the mandate's spend differs from the cart's charge")
    if cart and cart.orders:
        demo.write(home, replace(known, cart_order=cart.orders[0]["order_id"]))


def _compare(merchant: Api, agent: Api, sandbox: Api) -> list[Row]:
    rows = []
    try:
        # Another account, so that these charges stay out of the demo merchant's balance.
        rows.append(burst.naive(replace(sandbox, key=f"{sandbox.key}naive")))
        rows.append(burst.sarvex(merchant, agent, sandbox))
    except Failed as failure:
        say(f"skipping the purchase demo: {failure}")
    return rows


def _buy_cart(known: demo.Demo, merchant: Api, agent: Api, sandbox: Api) -> CartResult | None:
    """A developer's changes to the demo merchant, such as a deleted product, only skip this."""
    if known.has_remote_store:  # the order would be written to it
        say("the demo merchant is connected to a store: skipping the cart demo")
        return None
    try:
        return buy_cart(merchant, agent, sandbox, profile_url=f"{agent.base}/.well-known/ucp")
    except Failed as failure:
        say(f"skipping the cart demo: {failure.code or failure}")
        return None


if __name__ == "__main__":
    main()
