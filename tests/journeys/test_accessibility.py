"""The scan finds new faults on a page that has passed before."""

import pytest

from tests.journeys.browser import Inaccessible


@pytest.mark.extended
def test_a_second_scan_finds_new_faults(visitor):
    visitor.go("/orders/sign-in")
    visitor.examine()

    for change, message in {
        "heading.style.color = '#111'": "(?s)color-contrast.*in dark mode",
        "heading.style.color = ''; heading.parentElement.style.opacity = 0.2": "color-contrast",
        "heading.textContent = ''": "empty-heading",
    }.items():
        visitor.page.locator("h1").evaluate(f"heading => {{ {change} }}")
        with pytest.raises(Inaccessible, match=message):
            visitor.examine()
