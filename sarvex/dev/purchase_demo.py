"""The table that `make run` prints: one purchase, sent fifty times in four ways."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from sarvex.dev import burst, demo, errand_burst
from sarvex.dev.burst import Row
from sarvex.dev.cart_burst import CartResult, buy_cart
from sarvex.dev.client import Api, DemoError
from sarvex.dev.console import print_status, show
from sarvex.dev.demos.assistant import Assistant
from sarvex.dev.servers import default_home


def main() -> None:
    """Print the table and record the cart's order. Only a broken guarantee fails."""
    home = default_home()
    demo_state = demo.read(home)
    assert demo_state is not None, "the demo merchant has been seeded"
    clients = burst.clients_of(demo_state)
    rows = _compare(*clients)
    notes = []
    with ThreadPoolExecutor(1) as pool:  # the cart spends most of its time waiting to retry
        running_errand = pool.submit(_run_errand, demo_state)
        # An error in a later demo must not hide a broken guarantee.
        cart = None if _is_broken(rows) else _buy_cart(demo_state, *clients)
    if cart:
        rows.append(cart.row)
        notes += cart.notes()
    if not _is_broken(rows) and (errand := running_errand.result()):
        rows.append(errand)
        notes.append(errand_burst.NOTE)
    print_status(
        f"one purchase, sent {burst.REQUESTS} times at once (naive: straight to the provider)"
    )
    show("\n".join(burst.table(rows) + notes))
    burst.check(rows)
    if cart and not cart.is_consistent:
        burst.exit_broken("the mandate's spend differs from the cart's charge")
    if cart and cart.orders:
        demo.write(home, replace(demo_state, cart_order=cart.orders[0]["order_id"]))


def _is_broken(rows: list[Row]) -> bool:
    return any(row.violation for row in rows if row.name != "naive")


def _compare(merchant: Api, agent: Api, sandbox: Api) -> list[Row]:
    rows = []
    try:
        # Another account, so that these charges stay out of the demo merchant's balance.
        rows.append(burst.naive(replace(sandbox, key=f"{sandbox.key}naive")))
        rows.append(burst.sarvex(merchant, agent, sandbox))
    except DemoError as failure:
        print_status(f"skipping the purchase demo: {failure}")
    return rows


def _buy_cart(demo_state: demo.Demo, merchant: Api, agent: Api, sandbox: Api) -> CartResult | None:
    """A developer's changes to the demo merchant, such as a deleted product, only skip this."""
    if demo_state.has_remote_store:  # the order would be written to it
        print_status("the demo merchant is connected to a store: skipping the cart demo")
        return None
    try:
        return buy_cart(merchant, agent, sandbox, profile_url=f"{agent.base}/.well-known/ucp")
    except DemoError as failure:
        print_status(f"skipping the cart demo: {failure.code or failure}")
        return None


def _run_errand(demo_state: demo.Demo) -> Row | None:
    shop, (service, _, sandbox) = demo_state.errand, burst.clients_of(demo_state)
    try:
        return errand_burst.run_errand(
            replace(service, key=shop.api_keys["merchant"]),
            Assistant(service.base, **shop.assistant),
            replace(sandbox, key=shop.stripe_secret_key),
        )
    except DemoError as failure:
        print_status(f"skipping the errand demo: {failure.code or failure}")
        return None


if __name__ == "__main__":
    main()
