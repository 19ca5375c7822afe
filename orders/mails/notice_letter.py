"""The content of an email that uses the `notice` template."""

from __future__ import annotations

from orders.mails.write import Letter
from orders.models import Mail


def notice_letter(
    kind: Mail.Kind, subject: str, *paragraphs: str, url: str, label: str, is_test: bool = False
) -> Letter:
    """Return plain paragraphs, followed by a link with this label."""
    context = {"paragraphs": list(paragraphs), "link": url, "link_words": label}
    return Letter(kind=kind, subject=subject, context=context, is_test=is_test)
