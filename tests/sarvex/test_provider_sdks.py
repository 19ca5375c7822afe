"""Provider SDKs load only when a request is sent to their provider."""

import subprocess
import sys

import pytest
from django.conf import settings as configured

from sarvex.checks import check_production_secrets
from sarvex.dev.servers import CHECKOUT

pytestmark = pytest.mark.slow

SCRIPT = """
from django.core import checks
from django.urls import get_resolver
from orders.handlers.registry import handler_for, known_handlers
from orders.merchants.credentials import encrypt_values, schemas
from orders.models import Merchant, ProviderCredential
import orders.tasks, sys

checks.run_checks()
assert get_resolver().url_patterns
merchant = Merchant(id="acme")
for name, schema in schemas().items():
    values = {field.name: (*field.choices, "value")[0] for field in schema.fields}
    ProviderCredential(handler=name, sealed=encrypt_values(values)).pin_to(merchant)
    assert handler_for(name, merchant).credentials
print("loaded:", sorted(sys.modules.keys() & {"stripe", "paypalserversdk", "Adyen", "braintree"}))
"""


def test_starting_and_building_handlers_loads_no_sdk():
    command = [sys.executable, "manage.py", "shell", "--no-imports", "-c", SCRIPT]

    result = subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False)

    assert "loaded: []" in result.stdout, result.stdout + result.stderr


def test_the_deploy_check_refuses_every_simulator(settings):
    names = list(configured.API_BASE_SETTINGS.values())
    for name in names:
        setattr(settings, name, "http://127.0.0.1:1")

    errors = [error for error in check_production_secrets(None) if error.id == "sarvex.E004"]

    assert [error.msg.split()[0] for error in errors] == names
