"""The signature verifier and signer, without a database.

The vectors are those of RFC 9421 (appendices B.1 to B.4) and RFC 9530 (appendices B and D).
"""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

import pytest
from django.test import RequestFactory, override_settings

from orders.api.signatures.errors import SignatureError, SignatureInvalid
from orders.api.signatures.messages import Message, messages_of
from orders.api.signatures.sign import signature_headers
from orders.api.signatures.verify import jwk_resolver, verify, verify_request
from tests.protocols.signing import Signer, p256

CREATED = 1618884473
HELLO = b'{"hello": "world"}'
RFC_KEYS = jwk_resolver(
    [
        {
            "kid": "test-key-ed25519",
            "kty": "OKP",
            "crv": "Ed25519",
            "x": "JrQLj5P_89iXES9-vFgrIy29clF9CC_oPPsw3c5D0bs",
        },
        {
            "kid": "test-key-ecc-p256",
            "kty": "EC",
            "crv": "P-256",
            "x": "qIVYZVLCrPZHGHjP17CTW0_-D9Lfw0EkjqF7xB4FivA",
            "y": "Mc4nN9LTDOBhfoUeg8Ye9WedFRhnZXZJA12Qp0zZ6F0",
        },
    ]
)
B_2_6 = Message(
    method="POST",
    url="https://example.com",
    path="/foo",
    query="param=Value&Pet=dog",
    headers={
        "date": "Tue, 20 Apr 2021 02:07:55 GMT",
        "content-type": "application/json",
        "content-length": "18",
        "signature-input": 'sig-b26=("date" "@method" "@path" "@authority" "content-type"'
        ' "content-length");created=1618884473;keyid="test-key-ed25519"',
        "signature": "sig-b26=:wqcAqbmYJ2ji2glfAMaRy4gruYYnx2nEFN2HN6jrnDnQCK1u02Gb04v9EDgwUPiu4A0w"
        "6vuQv5lIp5WPpBKRCw==:",
    },
)
B_3 = replace(
    B_2_6,
    url="https://service.internal.example",
    headers={
        "client-cert": ":MIIBqDCCAU6gAwIBAgIBBzAKBggqhkjOPQQDAjA6MRswGQYDVQQKD"
        "BJMZXQncyBBdXRoZW50aWNhdGUxGzAZBgNVBAMMEkxBIEludGVybWVkaWF0ZSBDQT"
        "AeFw0yMDAxMTQyMjU1MzNaFw0yMTAxMjMyMjU1MzNaMA0xCzAJBgNVBAMMAkJDMFk"
        "wEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE8YnXXfaUgmnMtOXU/IncWalRhebrXmck"
        "C8vdgJ1p5Be5F/3YC8OthxM4+k1M6aEAEFcGzkJiNy6J84y7uzo9M6NyMHAwCQYDV"
        "R0TBAIwADAfBgNVHSMEGDAWgBRm3WjLa38lbEYCuiCPct0ZaSED2DAOBgNVHQ8BAf"
        "8EBAMCBsAwEwYDVR0lBAwwCgYIKwYBBQUHAwIwHQYDVR0RAQH/BBMwEYEPYmRjQGV"
        "4YW1wbGUuY29tMAoGCCqGSM49BAMCA0gAMEUCIBHda/r1vaL6G3VliL4/Di6YK0Q6"
        "bMjeSkC3dFCOOB8TAiEAx/kHSB4urmiZ0NX5r5XarmPk0wmuydBVoU4hBVZ1yhk=:",
        "signature-input": 'ttrp=("@path" "@query" "@method" "@authority" "client-cert")'
        ';created=1618884473;keyid="test-key-ecc-p256"',
        "signature": "ttrp=:xVMHVpawaAC/0SbHrKRs9i8I3eOs5RtTMGCWXm/9nvZzoHsIg6Mce9315T6xoklyy0yzhD9"
        "ah4JHRwMLOgmizw==:",
    },
)
B_4 = Message(
    method="GET",
    url="https://example.org",
    path="/demo",
    query="name1=Value1&Name2=value2",
    headers={
        "accept": "application/json, */*",
        "signature-input": 'transform=("@method" "@path" "@authority" "accept")'
        ';created=1618884473;keyid="test-key-ed25519"',
        "signature": "transform=:ZT1kooQsEHpZ0I1IjCqtQppOmIqlJPeo7DHR3SoMn0s5JZ1eRGS0A+vyYP9t/LXlh5"
        "QMFFQ6cpLt2m0pmj3NDA==:",
    },
)
SHA_256 = "sha-256=:RK/0qy18MlBSVnWgjwz6lZEWjP/lF5HF9bvEF8FabDg=:"
SHA_512 = (
    "sha-512=:YMAam51Jz/jOATT6/zvHrLVgOYTGFy1d6GJiOHTohq4yP+pgk4vf2aCsyRZOtw8MjkM7iw7yZ/WkppmM44T3q"
    "g==:"
)
EMPTY_DIGEST = "sha-256=:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=:"

SIGNER = Signer(key=p256())
KEYS = jwk_resolver([SIGNER.jwk, {"kid": "rsa", "kty": "RSA"}, "not a key"])
PATH, BODY = "/checkout?a=1", HELLO + b"\n"
URL = f"http://testserver{PATH}"
HEADERS = {"Idempotency-Key": "key-1", "UCP-Agent": 'profile="https://agent.example/ucp"'}
SIGNED = SIGNER.sign("POST", URL, HEADERS, BODY)


def outcome(headers, *, method="POST", path=PATH, body=BODY):
    """Return "valid", or the error's code and components."""
    request = RequestFactory().generic(method, path, body, headers=headers)
    try:
        verify_request(request, KEYS, signed_headers=["ucp-agent", "signature-agent"])
    except SignatureError as error:
        return " ".join([error.code, *error.extra_fields.get("components", ())])
    return "valid"


@pytest.mark.parametrize("name", ["Sarvex-Mandate", "Sarvex-Repeat-Of"])
def test_a_header_that_allows_a_payment_must_be_signed(name):
    header = {name: "id_1"}

    assert outcome(SIGNED | header).endswith(f" {name.lower()}")
    assert outcome(SIGNER.sign("POST", URL, HEADERS | header, BODY)) == "valid"


def without(name):
    return {header: value for header, value in SIGNED.items() if header != name}


def together(*signed):
    names = ("Signature-Input", "Signature")
    return SIGNED | {name: ", ".join(headers[name] for headers in signed) for name in names}


class TestRfcVectors:
    @pytest.mark.parametrize("message", [B_2_6, B_3, B_4], ids=["B.2.6", "B.3", "B.4"])
    def test_a_signature_is_valid_only_for_its_request(self, message):
        def check(message):
            return verify([message], HELLO, RFC_KEYS, required=["@path"], now=CREATED)

        assert f'keyid="{check(message)}"' in message.headers["signature-input"]
        for change in ({"method": "PUT"}, {"url": "https://example.net"}, {"path": "/bar"}):
            with pytest.raises(SignatureInvalid, match="does not match the request"):
                check(replace(message, **change))

    @pytest.mark.parametrize(
        ("digest", "body"),
        [(SHA_256, BODY), (SHA_512, BODY), (f"{SHA_256}, {SHA_512}", BODY), (EMPTY_DIGEST, b"")],
    )
    def test_a_digest_is_valid_only_for_its_body(self, digest, body):
        headers = SIGNER.sign("POST", URL, {"Content-Digest": digest})

        assert outcome(headers, body=body) == "valid"
        assert outcome(headers, body=HELLO) == "signature_digest_mismatch content-digest"


class TestVerifier:
    @pytest.mark.parametrize(
        "name",
        ["@method", "@authority", "@path", "@query", "content-digest", *map(str.lower, HEADERS)],
    )
    def test_names_the_component_that_is_not_covered(self, name):
        headers = SIGNER.sign("POST", URL, HEADERS, BODY, omit=[name])

        assert outcome(headers) == f"signature_incomplete {name}"

    def test_reports_changes_made_after_signing(self):
        bare = SIGNER.sign("POST", "http://testserver/checkout")

        assert outcome(SIGNED) == "valid"
        assert outcome(SIGNED, body=b"") == "signature_digest_mismatch content-digest"
        assert outcome(without("Content-Digest"), body=b"") == "signature_invalid content-digest"
        assert outcome(without("Idempotency-Key")) == "signature_invalid idempotency-key"
        assert outcome(SIGNED | {"Idempotency-Key": "key-2"}) == "signature_invalid"
        assert outcome(SIGNED, path="/checkout") == "signature_invalid"
        assert outcome(SIGNED, path="/checkout/?a=1") == "signature_invalid"
        assert outcome(bare) == "signature_incomplete @query content-digest"

    @pytest.mark.parametrize(
        ("name", "value", "code"),
        [
            ("Signature", "", "signature_missing"),
            ("Signature", "sig1=:AAAA:", "signature_invalid"),
            ("Signature", "sig1=1", "signature_invalid"),
            ("Signature", "other=:AAAA:", "signature_invalid"),
            ("Signature", "sig1=é", "signature_invalid"),
            ("Signature-Input", "sig1=(", "signature_invalid"),
            ("Signature-Input", "sig1", "signature_invalid"),
            ("Signature-Input", 'sig1=(1);keyid="k1"', "signature_invalid"),
            ("Signature-Input", "sig1=()", "signature_key_unknown"),
            ("Signature-Input", 'sig1=();keyid="k2"', "signature_key_unknown"),
            ("Signature-Input", 'sig1=();keyid="rsa"', "signature_algorithm_unsupported"),
            (
                "Signature-Input",
                'sig1=();keyid="k1";alg="ed25519"',
                "signature_algorithm_unsupported",
            ),
            ("Signature-Input", SIGNED["Signature-Input"] + ';created="1"', "signature_invalid"),
            (
                "Signature-Input",
                SIGNED["Signature-Input"] + ";a=@999999999999999",
                "signature_invalid",
            ),
            ("Signature-Input", ", ".join(f"sig{n}=()" for n in range(9)), "signature_invalid"),
        ],
    )
    def test_rejects_a_bad_header(self, name, value, code):
        assert outcome(SIGNED | {name: value}) == code

    @pytest.mark.parametrize(
        ("parameters", "problem"),
        [
            (";created=700", ""),
            (";created=1060", ""),
            (";created=1;expires=1000", ""),
            (";created=699", "more than 300 seconds ago"),
            (";created=1061", "in the future"),
            (";created=990;expires=999", "has passed"),
            (";expires=999", "has passed"),
        ],
    )
    def test_checks_the_times_that_are_present(self, parameters, problem):
        headers = SIGNER.sign("GET", URL, parameters=parameters)
        messages = messages_of(RequestFactory().get(PATH, headers=headers))
        if not problem:
            assert verify(messages, b"", KEYS, required=[], now=1000) == "k1"
            return
        with pytest.raises(SignatureError, match=problem) as raised:
            verify(messages, b"", KEYS, required=[], now=1000)
        assert raised.value.code == "signature_expired"

    def test_needs_one_valid_signature_and_reports_on_a_known_key(self):
        proxy = Signer("proxy").sign("POST", URL, HEADERS, BODY, label="proxy")
        partial = SIGNER.sign("POST", URL, HEADERS, BODY, omit=["@path"], label="partial")

        assert outcome(together(proxy, partial, SIGNED)) == "valid"
        assert outcome(together(proxy, partial)) == "signature_incomplete @path"

    @pytest.mark.parametrize(
        "path", ["/a/", "/a?", "/a?ids[]=1&q=a+b%20c", "/a:b@c", "/a%3Ab%40c", "/a%20(%C3%A9)%25"]
    )
    def test_accepts_the_url_as_the_client_encoded_it(self, path):
        headers = SIGNER.sign("GET", f"http://testserver{path}")

        assert outcome(headers, method="GET", path=path, body=b"") == "valid"

    @pytest.mark.parametrize(
        ("sarvex_url", "signed_for", "host", "expected"),
        [
            ("https://pay.example:443/", "https://pay.example", "10.0.0.5:8000", "valid"),
            ("https://pay.example/svx", "https://pay.example/svx", "testserver", "valid"),
            ("https://pay.example", "http://testserver", "TestServer:80", "valid"),
            ("https://pay.example", "https://other.example", "other.example", "signature_invalid"),
            ("", "https://other.example", "other.example", "signature_invalid @authority"),
        ],
    )
    def test_accepts_only_this_installation_s_authority(
        self, sarvex_url, signed_for, host, expected
    ):
        headers = SIGNER.sign("POST", signed_for + PATH, HEADERS, BODY) | {"Host": host}
        with override_settings(SARVEX_URL=sarvex_url):
            assert outcome(headers) == expected


def test_an_outgoing_signature_covers_the_whole_request():
    now = datetime.fromtimestamp(CREATED, UTC)
    added = signature_headers(
        method="POST", url=URL, headers=HEADERS, body=BODY, key=SIGNER.key, key_id="k1", now=now
    )
    messages = messages_of(RequestFactory().generic("POST", PATH, headers=HEADERS | added))

    assert verify(messages, BODY, KEYS, required=[], now=CREATED) == "k1"
    assert added["Content-Digest"] == SHA_256
    assert added["Signature-Input"] == (
        'sig1=("@method" "@authority" "@path" "@query" "idempotency-key" "ucp-agent"'
        f' "content-digest");created={CREATED};keyid="k1"'
    )
