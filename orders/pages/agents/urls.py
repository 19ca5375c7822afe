"""Routes of the agent protocols page."""

from __future__ import annotations

from django.urls import path

from orders.pages.agents import actions
from orders.pages.agents.overview import overview
from orders.pages.permissions import for_viewers

PLATFORM = "agents/platforms/<int:platform_id>"

AGENTS = [
    path("agents", overview, name="agents"),
    path("agents/assistants", for_viewers(actions.access), name="assistant-access"),
    path("agents/links", for_viewers(actions.links), name="agent-links"),
    path("agents/profile", for_viewers(actions.profile), name="shop-profile"),
    path(
        "agents/providers/<slug:handler>",
        for_viewers(actions.payment_settings),
        name="agent-payment",
    ),
    path("agents/platforms/new", for_viewers(actions.add_platform), name="add-platform"),
    path(PLATFORM, for_viewers(actions.edit_platform), name="edit-platform"),
    path(f"{PLATFORM}/remove", for_viewers(actions.delete_platform), name="remove-platform"),
]
