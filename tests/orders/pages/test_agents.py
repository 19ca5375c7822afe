"""A manager sets links, public payment settings and platforms."""

import pytest

from orders.api.protocols.shops import shop_of
from orders.models import Platform
from tests.support.shops.users import member_of

PAGE = "/orders/agents"
PLATFORM = {"name": "<b>shopper", "profile_url": "https://platform.example/p", "status": "enabled"}


class TestAgentsPage:
    @pytest.mark.extended
    def test_saves_settings_and_keeps_the_input_after_an_error(self, acme):
        manager = member_of(acme, "manager")

        rejected = manager.do(f"{PAGE}/links", terms="https://acme.example/t", privacy="privacy")
        settings = manager.do(f"{PAGE}/links", terms="https://acme.example/terms")
        page = manager.do(f"{PAGE}/providers/stripe", **{"stripe.publishable_key": "pk_test_1"})

        assert "Must be a full URL" in rejected
        assert 'value="https://acme.example/t"' in rejected
        assert all(text in page for text in ("/mcp<", "/ucp<", "/acp<", "pk_test_1"))
        assert "https://acme.example/terms" in settings
        assert shop_of(acme.id).links == {"terms": "https://acme.example/terms"}
        assert acme.mutations(mutation_type="set_agent_settings")[0]["actor"] == manager.actor

    def test_opens_a_platform_only_when_confirmed_and_each_form_acts_once(self, acme, rival):
        manager, new = member_of(acme, "manager"), f"{PAGE}/platforms/new"
        platforms = Platform.objects.filter(merchant=acme.id)

        assert "Select this to confirm" in manager.do(new, **PLATFORM, authentication="none")
        page = manager.do(new, **PLATFORM, authentication="none", accepts_risk="on")
        assert "Anyone can act as this platform" in page
        assert "<b>shopper" not in page
        assert "already exists" in manager.do(new, **PLATFORM, authentication="api_key")

        edit = f"{PAGE}/platforms/{platforms.get().id}"
        member_of(rival, "manager").see(edit, status=404)
        enable = manager.form(edit, status="enabled", authentication="signature")
        manager.send(edit, enable)
        manager.do(edit, status="disabled", authentication="signature")
        manager.send(edit, enable)
        assert (platforms.get().authentication, platforms.get().is_enabled) == ("signature", False)

        remove = manager.form(f"{edit}/remove")
        for _ in range(2):
            assert "The platform is removed" in manager.send(f"{edit}/remove", remove).text
        assert not platforms.exists()
