"""List, add and revoke the public keys with which an API key must sign its requests."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_POST, require_safe

from idempotency.responses import Claim
from orders.base.public_keys import InvalidKey, parse_public_key
from orders.errors import first_or_404
from orders.merchants.public_keys import (
    InvalidKeyId,
    TooManyKeys,
    add_public_key,
    allow_unsigned_requests,
    revoke_public_key,
)
from orders.models import ApiKey, ClientPublicKey, Member
from orders.models.client_keys import public_keys_of
from orders.pages.permissions import actor_of, for_managers, for_members
from orders.pages.rendering import page
from orders.ui.forms.actions import Action
from orders.ui.sign_in.confirm_password import is_confirmed
from orders.ui.times import Clock
from orders.ui.viewer import Viewer


class PublicKeyForm(forms.Form):
    public_key = forms.CharField(
        widget=forms.Textarea(attrs={"rows": 5, "spellcheck": "false", "autocomplete": "off"}),
        help_text="An Ed25519 or P-256 public key, as PEM or JWK. Never paste a private key.",
    )
    key_id = forms.CharField(
        label="Key ID",
        required=False,
        help_text="The keyid in the client's signatures. If you leave it empty, Sarvex uses the"
        " JWK's kid or the key's thumbprint.",
    )

    def clean_public_key(self) -> str:
        """Reject a private key here, because a wrong password shows valid fields again."""
        text: str = self.cleaned_data["public_key"]
        try:
            parse_public_key(text)
        except InvalidKey as error:
            raise forms.ValidationError(str(error)) from None
        return text


@require_safe
@for_members
def public_keys(request: HttpRequest, member: Member, prefix: str) -> HttpResponse:
    return _page(request, member, _api_key(member, prefix), PublicKeyForm())


@require_POST
@for_managers
def add(request: HttpRequest, member: Member, prefix: str) -> HttpResponse:
    api_key, form = _api_key(member, prefix), PublicKeyForm(request.POST.copy())
    if is_confirmed(request, form):
        try:
            key = add_public_key(
                api_key,
                text=form.cleaned_data["public_key"],
                key_id=form.cleaned_data["key_id"],
                actor=actor_of(member),
                now=timezone.now(),
            )
        except InvalidKeyId as error:
            form.add_error("key_id", str(error))
        except TooManyKeys as error:
            form.add_error("public_key", str(error))
        else:
            messages.success(
                request,
                f"The public key {key.key_id} was added. {api_key.actor} must sign every request.",
            )
            return redirect("pages:public-keys", prefix=prefix)
    if form.has_error("public_key"):
        # It may be a private key, so it is not sent back.
        form.data["public_key"] = ""  # type: ignore[index]
    return _page(request, member, api_key, form, status=400)


def _api_key(member: Member, prefix: str) -> ApiKey:
    api_keys = ApiKey.objects.filter(merchant_id=member.merchant_id, prefix=prefix)
    return first_or_404(api_keys, "No such key.")


def _page(
    request: HttpRequest, member: Member, api_key: ApiKey, form: PublicKeyForm, *, status: int = 200
) -> HttpResponse:
    clock = Clock.of(member.merchant.time_zone)
    active = [
        {"key": key, "added": clock.brief(key.created_at)}
        for key in public_keys_of(api_key).filter(revoked_at=None)
    ]
    context = {"api_key": api_key, "active": active, "form": form}
    return page(request, member, "public_keys.html", context, section="keys", status=status)


def find_public_key(viewer: Viewer, public_key_id: int) -> ClientPublicKey:
    keys = ClientPublicKey.objects.filter(merchant=viewer.merchant, id=public_key_id)
    return first_or_404(keys, "No such public key.")


class RevokePublicKey(Action[ClientPublicKey]):
    route, permission, section = "revoke_public_key", "orders.change_apikey", "keys"
    title, submit_label, is_destructive = "Revoke public key", "Revoke public key", True
    subject_label = "Request signing"
    effects = ["Requests signed with this key will fail within 5 seconds."]

    def __init__(self, viewer: Viewer, row: ClientPublicKey) -> None:
        super().__init__(viewer, row)
        api_keys = ApiKey.objects.filter(merchant_id=row.merchant_id, role=row.role, name=row.name)
        self.api_key = api_keys.latest("id")

    @property
    def back(self) -> str:
        return reverse("pages:public-keys", kwargs={"prefix": self.api_key.prefix})

    def get_violations(self) -> list[str]:
        return ["This public key is already revoked."] if self.row.revoked_at else []

    def summary_rows(self) -> list[tuple[str, Any]]:
        return [("Key ID", self.row.key_id), ("Role and name", self.api_key.actor)]

    def notice(self) -> str:
        if public_keys_of(self.api_key).filter(revoked_at=None).exclude(id=self.row.id).exists():
            return ""
        return (
            f"This is the last public key. Every request of {self.api_key.actor} will fail until"
            " you add another or stop requiring signatures."
        )

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        # An old form must not revoke a newer key with the same ID.
        if not self.row.revoked_at:
            with suppress(InvalidKeyId):  # revoked in the meantime
                revoke_public_key(
                    self.api_key, key_id=self.row.key_id, actor=claim.actor, now=timezone.now()
                )
        return f"The public key {self.row.key_id} is revoked."


class AllowUnsigned(Action[ApiKey]):
    route, permission, section = "allow_unsigned_requests", "orders.change_apikey", "keys"
    title, submit_label, is_destructive = (
        "Stop requiring signatures",
        "Allow unsigned requests",
        True,
    )
    subject_label = "Request signing"
    needs_password = True

    @property
    def back(self) -> str:
        return reverse("pages:public-keys", kwargs={"prefix": self.row.prefix})

    def get_violations(self) -> list[str]:
        return [] if self.row.requires_signature else ["Signatures are not required."]

    def get_effects(self) -> list[str]:
        return [
            (
                f"Anyone who has an API key of {self.row.actor} can then use it without a"
                " signature. Its public keys are revoked."
            )
        ]

    def perform(self, form_data: dict[str, Any], claim: Claim) -> str:
        allow_unsigned_requests(self.row, actor=claim.actor, now=timezone.now())
        return f"{self.row.actor} can send unsigned requests within 5 seconds."
