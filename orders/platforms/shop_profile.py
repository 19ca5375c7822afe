"""What a shop shows to buyers and assistants: its language, logo, colour and policies."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit, urlunsplit

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.validators import URLValidator
from django.utils.encoding import iri_to_uri, punycode

from orders.base.locales import supported_locale
from orders.handlers.payment_forms import CardForm
from orders.models import AgentSettings, Merchant
from orders.platforms.payment_settings import payment_forms_of

MAX_TEXT, MAX_URL = 10_000, 2000
TOPICS = {f"{topic}_text": topic for topic in ("returns", "shipping", "contact", "faq")}
_COLUMNS = ("logo_url", "colour", "card_handler", "openai_challenge")
_SELLS_TO_EU = {"": None, "yes": True, "no": False}


@dataclass(frozen=True, slots=True)
class Setting:
    """`clean` takes text that is not blank, and raises `ValueError` with a message for the user."""

    label: str
    help: str
    clean: Callable[[str], str]


def clean_link(value: str) -> str:
    """Return the URL in ASCII, as the protocols' schemas require."""
    if not (url := value.strip()):
        return ""
    try:
        URLValidator(schemes=["https", "http"])(url)
        parts = urlsplit(url)
        is_valid = url.isprintable() and "@" not in parts.netloc
        url = iri_to_uri(urlunsplit(parts._replace(netloc=punycode(parts.netloc))))
    except ValidationError, ValueError:
        is_valid = False
    if not is_valid:
        raise ValueError(
            "Must be a full URL such as https://example.com/terms, without a password."
        )
    return url


def _locale(value: str) -> str:
    if locale := supported_locale(value):
        return locale
    raise ValueError(f"Must be one of {', '.join(sorted(dict(settings.LANGUAGES)))}.")


def _logo_url(value: str) -> str:
    url = clean_link(value)
    if len(url) > MAX_URL or not (url.startswith("https:") or settings.SARVEX_INSECURE_HTTP):
        raise ValueError(f"Must be an https URL of up to {MAX_URL:,} characters.")
    return url


def _colour(value: str) -> str:
    digits = value.removeprefix("#").lower()
    if not re.fullmatch(r"([0-9a-f]{3}){1,2}", digits):
        raise ValueError("Must be a hex colour such as #0a5c6b.")
    return "#" + "".join(digit * (6 // len(digits)) for digit in digits)


def _yes_or_no(value: str) -> str:
    if value not in _SELLS_TO_EU:
        raise ValueError("Must be yes, no or empty.")
    return value


def _text(value: str) -> str:
    text = "\n".join(value.splitlines())
    if len(text) > MAX_TEXT:
        raise ValueError(f"Must be at most {MAX_TEXT:,} characters, not {len(text):,}.")
    return text


def _challenge(value: str) -> str:
    if not re.fullmatch(r"[!-~]{1,500}", value) or value.startswith(("sk-", "sk_", "rk_")):
        raise ValueError("Must be the verification token alone. It is public: never enter a key.")
    return value


PROFILE = {
    "locale": Setting(
        "Language", "Used when neither the assistant nor the browser names one.", _locale
    ),
    "logo_url": Setting("Logo URL", "A PNG or JPEG on your website.", _logo_url),
    "colour": Setting("Colour", "The colour of buttons, such as #0a5c6b.", _colour),
    "card_handler": Setting("Provider for cards", "Used when several take cards.", str.lower),
    "sells_to_eu": Setting(
        "EU notices and withdrawal",
        "Adds your terms beside the order button, and a withdrawal link to orders.",
        _yes_or_no,
    ),
    "returns_text": Setting("Return policy", "Assistants answer buyers from this text.", _text),
    "shipping_text": Setting("Shipping policy", "Where you deliver, and how fast.", _text),
    "contact_text": Setting("Contact", "Such as a phone number. Emails show it too.", _text),
    "faq_text": Setting("Other questions", "Such as sizes, care and warranty.", _text),
    "openai_challenge": Setting(
        "ChatGPT verification token",
        "Served at /.well-known/openai-apps-challenge on your host.",
        _challenge,
    ),
}


def card_handlers(merchant: Merchant) -> list[str]:
    return [name for name, form in payment_forms_of(merchant).items() if isinstance(form, CardForm)]


def clean_setting(merchant: Merchant, name: str, value: str) -> str:
    """Return the value to store for one of `PROFILE`. Raises `ValueError`."""
    if not value.strip():
        return "en" if name == "locale" else ""
    value = PROFILE[name].clean(value.strip())
    if name == "card_handler" and value not in (names := card_handlers(merchant)):
        raise ValueError(f"Must be a provider that takes cards: {', '.join(names) or 'none yet'}.")
    return value


def profile_of(merchant: Merchant) -> dict[str, str]:
    """Return the stored value of each of `PROFILE`."""
    stored = AgentSettings.of(merchant.id)
    return {
        "locale": merchant.locale,
        "sells_to_eu": {value: word for word, value in _SELLS_TO_EU.items()}[stored.sells_to_eu],
        **{name: getattr(stored, name) for name in _COLUMNS},
        **{name: stored.texts.get(topic, "") for name, topic in TOPICS.items()},
    }


def write_profile(stored: AgentSettings, values: Mapping[str, str]) -> None:
    """Apply cleaned values for all of `PROFILE`. The caller saves `stored`."""
    Merchant.objects.filter(id=stored.merchant_id).update(locale=values["locale"])
    stored.sells_to_eu = _SELLS_TO_EU[values["sells_to_eu"]]
    stored.texts = {topic: values[name] for name, topic in TOPICS.items() if values[name]}
    for name in _COLUMNS:
        setattr(stored, name, values[name])
