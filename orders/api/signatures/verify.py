"""Verify the signatures of an incoming request."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import http_sf
from django.http import HttpRequest
from http_message_signatures import (
    ContentDigest,
    HTTPMessageSignaturesException,
    HTTPMessageVerifier,
    MappingKeyResolver,
    VerifyResult,
)

from orders.api.bodies import declares_no_body, read_raw
from orders.api.signatures.errors import (
    ComponentNotCovered,
    DigestMismatch,
    SignatureError,
    SignatureExpired,
    SignatureInvalid,
    SignatureMissing,
    UnknownKey,
    UnsupportedAlgorithm,
)
from orders.api.signatures.messages import ComponentResolver, Message, algorithm_of, messages_of
from orders.base.public_keys import InvalidKey, PublicKey, from_jwk

KeyResolver = Callable[[str], PublicKey | None]

MAX_SIGNATURES = 8
MAX_HEADER_LENGTH = 8192
MAX_AGE, CLOCK_SKEW = 300, 60  # seconds
# Components that contain others.
CONTAINS = {
    "@target-uri": ("@authority", "@path", "@query"),
    "@request-target": ("@path", "@query"),
}
# Dictionary headers that count as covered when one of their members is.
COVERED_BY_MEMBER = ("content-digest", "signature-agent")


@dataclass(frozen=True, slots=True, kw_only=True)
class _Signature:
    components: list[tuple[str, dict[str, Any]]]
    parameters: dict[str, Any]
    headers: dict[str, str]  # Signature-Input and Signature, without the other signatures


class _Verifier(HTTPMessageVerifier):
    def validate_created_and_expires(self, sig_input: object, max_age: object = None) -> None:
        """Leave this to `_check_times`, which has its own error."""


def is_signed(request: HttpRequest) -> bool:
    return "HTTP_SIGNATURE_INPUT" in request.META


def jwk_resolver(jwks: Iterable[Any]) -> KeyResolver:
    """Return a resolver that loads only the JWK whose `kid` a signature names."""
    by_id = {str(jwk.get("kid")): jwk for jwk in jwks if isinstance(jwk, Mapping)}
    return lambda key_id: from_jwk(by_id[key_id]) if key_id in by_id else None


def verify_request(
    request: HttpRequest,
    resolve_key: KeyResolver,
    *,
    signed_headers: Sequence[str] = (),
    host_only: bool = False,
) -> str:
    """Return the key id of the request's first valid signature.

    It must cover the method, authority and path and, where the request has them, the query, the
    body's digest, Idempotency-Key, Sarvex's own headers and `signed_headers` (lower case). With
    `host_only`, the authority must be the request's Host, and cannot be that of SARVEX_URL.

    Raises:
        SignatureError
        IncompleteBody, PayloadTooLarge
    """
    body = b"" if declares_no_body(request) else read_raw(request)
    required = ["@method", "@authority", "@path"]
    if request.META.get("QUERY_STRING"):
        required.append("@query")
    if body or "Content-Digest" in request.headers:
        required.append("content-digest")
    required += [
        name
        for name in ("idempotency-key", "sarvex-mandate", "sarvex-repeat-of", *signed_headers)
        if request.headers.get(name) and name not in required
    ]
    if not is_signed(request):
        raise SignatureMissing(
            "This request must be signed (RFC 9421). Send Signature-Input and Signature headers"
            f" that cover {', '.join(required)}.",
            components=required,
        )
    messages = messages_of(request, host_only=host_only)
    return verify(messages, body, resolve_key, required=required, now=time.time())


def verify(
    messages: Sequence[Message],
    body: bytes,
    resolve_key: KeyResolver,
    *,
    required: Sequence[str],
    now: float,
) -> str:
    """Return the key id of the first signature that is valid for one of `messages`.

    The messages differ only in their URL. If every signature fails, the error of one with a known
    key is preferred, because the others may be meant for an intermediary.
    """
    errors: list[SignatureError] = []
    for signature in _parse(messages[0].headers):
        try:
            key_id, key = _key_of(signature, resolve_key)
            _check_coverage(signature, required, messages[0].headers)
            _check_times(signature, now)
            _check_digest(_check_signature(signature, messages, key_id, key), body)
        except SignatureError as error:
            errors.append(error)
        else:
            return key_id
    raise min(errors, key=lambda error: isinstance(error, UnknownKey))


def _parse(headers: Mapping[str, str]) -> list[_Signature]:
    inputs, values = _dictionary(headers, "Signature-Input"), _dictionary(headers, "Signature")
    if len(inputs) > MAX_SIGNATURES:
        raise SignatureInvalid(f"A request can have at most {MAX_SIGNATURES} signatures.")
    signatures = []
    for label, (components, parameters) in inputs.items():
        if not isinstance(components, list) or any(type(name) is not str for name, _ in components):
            raise SignatureInvalid("Signature-Input must list quoted component names.")
        if label in values:
            own_headers = {
                "signature-input": http_sf.ser({label: inputs[label]}),
                "signature": http_sf.ser({label: values[label]}),
            }
            signatures.append(
                _Signature(components=components, parameters=parameters, headers=own_headers)
            )
    if not signatures:
        raise SignatureInvalid("Signature and Signature-Input must use the same label.")
    return signatures


def _dictionary(headers: Mapping[str, str], name: str) -> Any:
    value = headers.get(name.lower(), "").strip()
    if not value:
        raise SignatureMissing(f"The {name} header is missing.")
    if len(value) > MAX_HEADER_LENGTH:
        raise SignatureInvalid(f"The {name} header exceeds {MAX_HEADER_LENGTH} characters.")
    try:
        return http_sf.parse(value.encode("ascii"), tltype="dictionary")
    except ValueError as error:
        raise SignatureInvalid(f"The {name} header is malformed. See RFC 9421.") from error


def _key_of(signature: _Signature, resolve_key: KeyResolver) -> tuple[str, PublicKey]:
    key_id = signature.parameters.get("keyid")
    if type(key_id) is not str:
        raise UnknownKey("Signature-Input must have a quoted keyid parameter.")
    try:
        key = resolve_key(key_id)
    except InvalidKey as error:
        raise UnsupportedAlgorithm(f'The key "{key_id}" cannot be used. {error}') from error
    if key is None:
        raise UnknownKey(f'No active public key has the keyid "{key_id}".')
    algorithm = algorithm_of(key).algorithm_id
    if signature.parameters.get("alg", algorithm) != algorithm:
        raise UnsupportedAlgorithm(f'For the key "{key_id}", alg must be "{algorithm}" or absent.')
    return key_id, key


def _check_coverage(
    signature: _Signature, required: Sequence[str], headers: Mapping[str, str]
) -> None:
    covered = set()
    for name, parameters in signature.components:
        if not name.startswith("@") and name not in headers:
            raise SignatureInvalid(
                f'The signature covers "{name}", but the request has no such header. Component'
                " names are lower case.",
                components=[name],
            )
        if set(parameters) <= ({"sf", "key"} if name in COVERED_BY_MEMBER else {"sf", "bs"}):
            covered |= {name, *CONTAINS.get(name, ())}
    if missing := [name for name in required if name not in covered]:
        raise ComponentNotCovered(
            f"The signature must also cover {', '.join(missing)}.", components=missing
        )


def _check_times(signature: _Signature, now: float) -> None:
    created, expires = signature.parameters.get("created"), signature.parameters.get("expires")
    if any(value is not None and type(value) is not int for value in (created, expires)):
        raise SignatureInvalid("The created and expires parameters must be integers.")
    if created is not None and created > now + CLOCK_SKEW:
        problem = "created time is in the future"
    elif expires is not None and expires < now:
        problem = "expires time has passed"
    elif expires is None and created is not None and created < now - MAX_AGE:
        problem = f"created time is more than {MAX_AGE} seconds ago"
    else:
        return
    raise SignatureExpired(
        f"The signature's {problem}; the server's time is {int(now)}. Sign the request again and"
        " keep its Idempotency-Key."
    )


def _check_signature(
    signature: _Signature, messages: Sequence[Message], key_id: str, key: PublicKey
) -> VerifyResult:
    verifier = _Verifier(
        signature_algorithm=algorithm_of(key),
        key_resolver=MappingKeyResolver(public_keys={key_id: key}, private_keys={}),
        component_resolver_class=ComponentResolver,
    )
    reason = ""
    for message in messages:
        try:
            return verifier.verify(replace(message, headers=message.headers | signature.headers))[0]
        except HTTPMessageSignaturesException as error:
            reason = str(error)  # empty for a plain mismatch
    if reason:
        raise SignatureInvalid(f"The signature cannot be verified: {reason}.")
    first = messages[0]
    query = f"?{first.query}" if first.query else ""
    raise SignatureInvalid(
        f'The signature by the key "{key_id}" does not match the request, received as'
        f" {first.method} {first.url}{first.path}{query}. Check the key, the URL and the covered"
        " headers."
    )


def _check_digest(result: VerifyResult, body: bytes) -> None:
    try:
        ContentDigest.verify_components(result.covered_components, body)
    except HTTPMessageSignaturesException as error:
        raise DigestMismatch(
            f"{error}. Send the sha-256 or sha-512 digest of the exact bytes of the body.",
            components=["content-digest"],
        ) from error
