"""The WSGI application, with card authorisations that wait for locks on a slow machine.

`tests/orders/cards/test_authorize.py` covers a wait that times out.
"""

from datetime import timedelta
from importlib import import_module

from orders.ui.sign_in.hashing import QueuedPasswordHasher
from sarvex.wsgi import application

# This module can be imported only after Django's setup.
import_module("orders.cards.authorize").LOCK_TIMEOUT = timedelta(seconds=30)
QueuedPasswordHasher.iterations = 1  # as in the `cheap_passwords` fixture

__all__ = ["application"]
