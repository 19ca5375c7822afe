"""rotate_secrets: after a new SECRET_KEY or encryption key, make the former ones unnecessary."""

from __future__ import annotations

from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.utils import timezone

from orders.merchants.rotate_secrets import rotate_secrets

ACTOR = "system:rotate-secrets"


class Command(BaseCommand):
    """Seal everything anew; ends with an error while something still needs a former key."""

    help = (
        "Seal merchants' secrets with the newest key, sign the audit trail with the"
        " present SECRET_KEY, and tell whether the former keys can be taken out. Run it once every"
        " process has the new keys."
    )

    def handle(self, *args: Any, **options: Any) -> None:
        """Print what was done, and what still needs a former key."""
        rotation = rotate_secrets(actor=ACTOR, now=timezone.now())
        self.stdout.write(f"secrets of {rotation.merchants} merchants sealed with the newest key")
        for name in rotation.unreadable:
            self.stdout.write(f"UNREADABLE {name}: no configured key opens it; put its key back")
        if rotation.trail_needs_former_key:
            self.stdout.write("the audit trail is not signed with SECRET_KEY yet; run this again")
        if rotation.sign_ins:
            self.stdout.write(
                f"{rotation.sign_ins} people are signed in by a former SECRET_KEY until"
                f" {rotation.sign_ins_end_at:%F %H:%M} UTC at the latest; without it they have to"
                " sign in again"
            )
        if not rotation.is_complete:
            raise CommandError("keep the former keys for now")
        self.stdout.write(
            "nothing needs a former key: SECRET_KEY_FALLBACKS and all but the first of"
            " SARVEX_ENCRYPTION_KEYS can be taken out"
        )
