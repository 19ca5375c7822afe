"""rotate_secrets: move stored data to a new SECRET_KEY or encryption key."""

from __future__ import annotations

from typing import Any

from django.conf import settings
from django.core.management.base import CommandError
from django.utils import timezone

from audit.management.base import SarvexCommand
from orders.merchants.rotate_secrets import rotate_secrets

ACTOR = "system:rotate-secrets"


class Command(SarvexCommand):
    help = (
        "Re-encrypt merchants' secrets with the newest key, sign the audit log with the current"
        " SECRET_KEY, and report whether the old keys can be removed. Run this after every"
        " process has the new keys."
    )

    def handle(self, *args: Any, **options: Any) -> None:
        rotation = rotate_secrets(actor=ACTOR, now=timezone.now())
        self.stdout.write(
            f"secrets of {rotation.merchants} merchants encrypted with the newest key"
        )
        for name in rotation.unreadable:
            self.stdout.write(
                f"UNREADABLE {name}: no configured key can decrypt it; restore the old key"
            )
        if rotation.audit_log_needs_former_key:
            self.stdout.write(
                "the audit log is not signed with SECRET_KEY yet; run this command again"
            )
        if rotation.sign_ins:
            self.stdout.write(
                f"{rotation.sign_ins} users are signed in with an old SECRET_KEY until"
                f" {rotation.sessions_expire_at:%F %H:%M} UTC at the latest; without it they have"
                " to sign in again"
            )
        if not rotation.is_complete:
            raise CommandError("the old keys are still needed; do not remove them yet")
        self.stdout.write(
            "no old key is needed: SECRET_KEY_FALLBACKS and all but the first of"
            " SARVEX_ENCRYPTION_KEYS can be removed"
        )
        for variable in settings.MISREAD_KEY_VARIABLES:
            self.stdout.write(
                f"{variable}: the key that earlier versions misread it as is no longer needed;"
                " to retire it, see CHANGELOG.md#misread-keys"
            )
