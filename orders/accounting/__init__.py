"""An order's units and money: what was paid, shipped and refunded, and what is still owed.

Start with `order_account.py`. `docs/contributors/architecture.md` has a worked order.
"""
