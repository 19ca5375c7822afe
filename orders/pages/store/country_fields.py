"""Form fields that offer a choice of countries. The catalogue validates them."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString

from orders.base.geography.countries import countries
from orders.stores.catalogue.fields import split_countries


def country_choices() -> list[tuple[str, str]]:
    return [("", "Choose"), *((code, country.name) for code, country in countries().items())]


class CountriesInput(forms.TextInput):
    """A box to type in, and a checkbox for each country with the ticked ones first."""

    def value_from_datadict(self, data: Any, files: Any, name: str) -> str:
        return ", ".join(data.getlist(name))

    def render(self, name: str, value: Any, attrs: Any = None, renderer: Any = None) -> SafeString:
        chosen, known = split_countries(value or ""), countries()
        typed = ", ".join(text for text in chosen if text not in known)
        boxes = format_html_join(
            "",
            '<label><input type="checkbox" name="{}" value="{}"{}> {}</label>',
            (
                (name, code, " checked" * (code in chosen), known[code].name)
                for code in sorted(known, key=lambda code: code not in chosen)
            ),
        )
        return format_html(
            '{}<div class="choices countries" role="group" aria-label="All countries">{}</div>',
            super().render(name, typed, attrs, renderer),
            boxes,
        )


class CountriesField(forms.Field):
    widget = CountriesInput

    def to_python(self, value: Any) -> list[str]:
        return sorted(split_countries(value or ""))
