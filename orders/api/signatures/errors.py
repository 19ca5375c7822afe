"""Signature errors, one for each check that can fail."""

from __future__ import annotations

from orders.errors import Unauthenticated


class SignatureError(Unauthenticated):
    """The request has no acceptable signature."""


class SignatureMissing(SignatureError):
    code = "signature_missing"


class UnknownKey(SignatureError):
    code = "signature_key_unknown"


class UnsupportedAlgorithm(SignatureError):
    code = "signature_algorithm_unsupported"


class ComponentNotCovered(SignatureError):
    """`components` lists the required components that the signature leaves out."""

    code = "signature_incomplete"


class SignatureExpired(SignatureError):
    code = "signature_expired"


class DigestMismatch(SignatureError):
    code = "signature_digest_mismatch"


class SignatureInvalid(SignatureError):
    """The signature is malformed, or does not match the request."""

    code = "signature_invalid"
