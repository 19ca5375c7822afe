"""The state that the children of `sarvex web` and `sarvex background` inherit."""

import json
import os
import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT

pytestmark = pytest.mark.slow

SCRIPT = """
import django, json, psutil, sys, threading
from sarvex.preload import preload
django.setup()
preload()
threads, sockets = threading.active_count(), psutil.Process().net_connections("all")
from orders.core.rate_counters import Limit, RateCounter
preloaded = set(sys.modules)

from django.template.loader import get_template
from orders.handlers.stripe import lazy
lazy.charges, lazy.client.client_for("key").v1.payment_intents, get_template("mails/receipt.html")
RateCounter("preload").wait("subject", Limit(1, 1))
imported = [name for name in sys.modules.keys() - preloaded if not name.startswith("django.")]
print(json.dumps({"threads": threads, "sockets": sockets, "imported": imported}))
"""


def test_loads_the_code_for_charges_and_receipts_without_a_thread_or_a_connection():
    env = os.environ | {
        "DJANGO_SETTINGS_MODULE": "sarvex.settings",
        "STRIPE_API_BASE": "http://127.0.0.1:1",
        "EMAIL_HOST": "127.0.0.1",
        "DEFAULT_FROM_EMAIL": "shop@example.com",
    }

    output = subprocess.check_output(
        [sys.executable, "-c", SCRIPT], cwd=CHECKOUT, env=env, stdin=subprocess.DEVNULL
    )

    assert json.loads(output) == {"threads": 1, "sockets": [], "imported": []}
