"""The content of an email that uses the `notice` template."""

from __future__ import annotations

from orders.mails.write import MailContent
from orders.models import Mail


def notice_content(
    kind: Mail.Kind, subject: str, *paragraphs: str, url: str, label: str, is_test: bool = False
) -> MailContent:
    """Return plain paragraphs, followed by a link with this label."""
    context = {"paragraphs": list(paragraphs), "link": url, "link_words": label}
    return MailContent(kind=kind, subject=subject, context=context, is_test=is_test)
