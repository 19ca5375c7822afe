"""A manager sets up request signing."""

from __future__ import annotations

import pytest

from tests.protocols.signing import Signer, pem_of, row_of


@pytest.mark.extended
def test_a_manager_adds_and_revokes_a_public_key(acme, manager):
    manager.go("/orders/keys")
    manager.follow(f"Off (signing for {row_of(acme.keys['agent']).prefix})")
    manager.fill("Public key", pem_of(Signer().key))
    manager.press("Add public key")
    manager.see("agent:default must sign every request")
    manager.show("public-keys")

    manager.page.get_by_role("link", name="Revoke").click()
    manager.press("Revoke public key")
    manager.see("Every request is rejected")
    manager.follow("Stop requiring signatures")
    manager.press("Allow unsigned requests")
    manager.see("Not required")
