"""The routes of Sarvex's own MCP tools."""

from __future__ import annotations

from django.urls import path, re_path

from orders.api.mcp.directory import openai_challenge
from orders.api.mcp.server import SERVER
from orders.api.mcp_server.transport import serve
from orders.api.path_ids import MerchantId

urlpatterns = [
    re_path(rf"^{prefix}mcp(?P<subpath>/.*)?$", serve, {"server": SERVER})
    for prefix in ("", f"merchants/(?P<merchant_id>{MerchantId.regex})/")
]
urlpatterns.append(path(".well-known/openai-apps-challenge", openai_challenge))
