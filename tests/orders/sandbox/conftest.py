"""A sandbox for the session, and a new account in it for each test."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from orders.sandbox.client import SandboxControl
from orders.sandbox.spending_client import IssuingControl
from orders.sandbox.woocommerce_client import ShopControl
from tests.orders.sandbox.server import StripeAccount
from tests.support.deployment.processes import sandbox_process


@pytest.fixture(scope="session")
def url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with sandbox_process(tmp_path_factory.mktemp("sandbox")) as url:
        yield url


@pytest.fixture
def control(url: str) -> Iterator[SandboxControl]:
    """Yield the control client, and reset the sandbox after the test."""
    control = SandboxControl(url)
    yield control
    control.reset()


@pytest.fixture
def stripe_account(url: str, control: SandboxControl) -> StripeAccount:
    return StripeAccount(url)


@pytest.fixture
def issuing(control: SandboxControl, stripe_account: StripeAccount) -> IssuingControl:
    return control.issuing(stripe_account.key)


@pytest.fixture
def woo(control: SandboxControl) -> ShopControl:
    return control.woocommerce("acme")


@pytest.fixture
def rival(url: str, control: SandboxControl) -> StripeAccount:
    """Return another account."""
    return StripeAccount(url)
