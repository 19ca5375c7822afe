"""The simulated bank's 3-D Secure page, which every provider's simulator shows."""

from __future__ import annotations

from html import escape

from .languages import gettext_in
from .stripe.hosted_pages import LAYOUT


def bank_page(content: str, language: str, title: str = "") -> str:
    """Return the 3-D Secure page, or with a `title` the page of that bank method."""
    _ = gettext_in(language)
    return LAYOUT.format(
        language=language,
        title=title or _("3-D Secure test page"),
        notice=_("The sandbox shows this page in place of the bank. No money moves."),
        content=content,
    )


def challenge_form(payment: str, language: str, *, is_card: bool = True) -> str:
    _ = gettext_in(language)
    summary = _("Payment: %(payment)s") % {"payment": escape(payment)}
    results = {"complete": _("Complete authentication"), "fail": _("Fail authentication")}
    if not is_card:
        results = {"complete": _("Authorise payment"), "fail": _("Fail payment")}
    return f"<p>{summary}</p>{button_form('result', results)}"


def invalid_link(language: str) -> str:
    _ = gettext_in(language)
    message = _("This authentication link is not valid.")
    return f"<p>{message}</p>"


def button_form(name: str, labels: dict[str, str]) -> str:
    buttons = "\n".join(
        f'<button name="{name}" value="{value}">{label}</button>' for value, label in labels.items()
    )
    return f'<form method="post">{buttons}</form>'


def ended_notice(message: str, return_url: str, language: str) -> str:
    _ = gettext_in(language)
    label = _("Return to the merchant")
    return f'<p>{message}</p><p><a href="{escape(return_url)}">{label}</a></p>'
