import re

from sarvex.dev.servers import CHECKOUT


def examples(page):
    """Return a page's Python code blocks."""
    text = (CHECKOUT / page).read_text("utf-8")
    return re.findall(r"^```python\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
