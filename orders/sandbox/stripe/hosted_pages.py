"""The layout of simulated Stripe and issuer pages."""

from __future__ import annotations

from aiohttp import web

LAYOUT = """<!doctype html>
<html lang="{language}"><meta charset="utf-8"><title>{title}</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
<style>
body {{ font: 1rem/1.5 system-ui, sans-serif; margin: 0; color: #1a1f36; background: #f6f8fa }}
main {{ max-width: 30rem; margin: 10vh auto; padding: 1rem; overflow-wrap: anywhere }}
form {{ display: flex; flex-wrap: wrap; gap: .75rem }}
button {{ flex: auto; font: inherit; padding: .75rem 1rem; border: 1px solid #3d3db8;
  border-radius: .4rem; color: #3d3db8; background: #fff; cursor: pointer }}
button[value=complete] {{ color: #fff; background: #3d3db8 }}
</style>
<main><h1>{title}</h1>
<p>{notice}</p>
{content}</main></html>
"""
# For merchants and sellers, in English.
PAGE = LAYOUT.replace("{language}", "en").replace(
    "{notice}", "The sandbox shows this page in place of {replaces}. No money moves."
)


def hosted_page(title: str, replaces: str, content: str, status: int) -> web.Response:
    return web.Response(
        status=status,
        text=PAGE.format(title=title, replaces=replaces, content=content),
        content_type="text/html",
        headers={"Cache-Control": "no-store"},
    )
