"""Reading public keys, and managing them by command and on the API keys page."""

from __future__ import annotations

import io
import json

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from django.core.management import CommandError, call_command

from orders.base.public_keys import (
    InvalidKey,
    decode_key_file,
    from_jwk,
    parse_public_key,
    thumbprint,
)
from orders.models.client_keys import public_keys_of
from tests.protocols.signing import Signer, p256, pem_of, row_of
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

SIGNER = Signer(key=p256())
PEM, JWK = pem_of(SIGNER.key), json.dumps(SIGNER.jwk)
PRIVATE = SIGNER.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
SECRET = PRIVATE.splitlines()[1]

READABLE = {
    "PEM": PEM.encode(),
    "Windows": PEM.replace("\n", "\r\n").encode("utf-8-sig"),
    "PowerShell": PEM.encode("utf-16"),
    "one line": PEM.replace("\n", " ").encode(),
    "JSON string": json.dumps(PEM).encode(),
    "JWK": JWK.encode(),
    "JWK Set": f'{{"keys": [{JWK}]}}'.encode(),
}
UNREADABLE = {
    "private PEM": (PRIVATE, "private key"),
    "key pair": (PEM + PRIVATE, "private key"),
    "private JWK": (json.dumps(SIGNER.jwk | {"d": SECRET}), "private key"),
    "bare base64": (SECRET, "Expected a public key"),
    "P-384": (pem_of(ec.generate_private_key(ec.SECP384R1())), "Only Ed25519 and P-256"),
    "wrong alg": (json.dumps(SIGNER.jwk | {"alg": "EdDSA"}), "Only Ed25519 and P-256"),
    "off the curve": (json.dumps(SIGNER.jwk | {"y": "AQ"}), "damaged"),
    "wrong type": (json.dumps(SIGNER.jwk | {"x": 1}), "damaged"),
    "truncated PEM": (PEM[:80], "damaged"),
    "truncated JWK": (JWK[:80], "not valid JSON"),
    "two PEMs": (PEM * 2, "one at a time"),
    "two JWKs": (f'{{"keys": [{JWK}, {JWK}]}}', "one at a time"),
}


def run(*arguments):
    output = io.StringIO()
    call_command(*arguments, stdout=output)
    return output.getvalue()


def audited(shop, action):
    entries = shop.mutations(mutation_type=action)
    return sorted((entry["actor"], entry["handler_response"].get("key_id")) for entry in entries)


class TestReading:
    @pytest.mark.parametrize("name", READABLE)
    def test_accepts(self, name):
        assert parse_public_key(decode_key_file(READABLE[name]))[0] == SIGNER.key.public_key()

    @pytest.mark.fast
    @pytest.mark.parametrize("name", UNREADABLE)
    def test_rejects(self, name):
        text, reason = UNREADABLE[name]
        with pytest.raises(InvalidKey, match=reason) as raised:
            parse_public_key(text)
        assert SECRET not in str(raised.value)

    def test_computes_the_thumbprint_of_rfc_8037(self):
        jwk = {"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}

        assert thumbprint(from_jwk(jwk)) == "kPrK_qmxVWaYVA9wwBF6Iuo3vVzz7TxHCTwXBygrS4k"


@pytest.mark.fast
def test_commands_add_list_and_revoke(acme, tmp_path, monkeypatch):
    prefix, file = row_of(acme.keys["agent"]).prefix, tmp_path / "public.pem"
    file.write_text(pem_of(Signer().key))
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(JWK.encode())))

    assert "P-256 public key k1" in run("add_public_key", prefix)
    for _ in range(2):
        assert "Ed25519 public key k2" in run("add_public_key", prefix, str(file), "--key-id=k2")
    for arguments, reason in [
        (("add_public_key", prefix, str(file), "--key-id=k1"), "Another public key has the ID"),
        (("add_public_key", prefix, str(file), "--key-id=a b"), "without spaces"),
        (("add_public_key", prefix, str(tmp_path / "missing")), "cannot read the key file"),
        (("list_public_keys", acme.keys["agent"]), "no API key has that prefix"),
        (("revoke_public_key", prefix, "k3"), "no active public key"),
    ]:
        with pytest.raises(CommandError, match=reason):
            run(*arguments)
    assert "the last one" not in run("revoke_public_key", prefix, "k1")
    rule, first, second = run("list_public_keys", prefix).splitlines()
    assert rule == "agent:default must sign every request"
    assert ("revoked" in first, "active" in second) == (True, True)

    run("allow_unsigned_requests", prefix)
    assert "active" not in run("list_public_keys", prefix)
    both = [("system:command", "k1"), ("system:command", "k2")]
    assert audited(acme, "add_public_key") == audited(acme, "revoke_public_key") == both
    assert audited(acme, "allow_unsigned_requests") == [("system:command", None)]


def test_a_manager_adds_and_revokes(acme, rival):
    manager, api_key = member_of(acme, "manager"), row_of(acme.keys["agent"])
    page = f"/orders/keys/{api_key.prefix}/signing"

    rejected = manager.send(f"{page}/add", {"public_key": PRIVATE, "key_id": "<k1>"})
    assert (rejected.status_code, "This is a private key" in rejected.text) == (400, True)
    assert SECRET not in rejected.text
    added = manager.confirm(f"{page}/add", {"public_key": PEM, "key_id": "<k1>"})
    assert "<code>&lt;k1&gt;</code>" in added.text

    revoke = f"/orders/keys/public/{public_keys_of(api_key).get().id}/revoke"
    stranger = member_of(rival, "manager")
    stranger.see(revoke, status=404)
    assert stranger.send(f"{page}/add", {"public_key": JWK}).status_code == 404
    assert "This is the last public key" in manager.see(revoke)
    assert "Every request is rejected" in manager.do(revoke)
    assert "Not required" in manager.do(f"{page}/stop")
    assert audited(acme, "revoke_public_key") == [(manager.actor, "<k1>")]
