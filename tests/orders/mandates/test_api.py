"""Create and read mandates."""

from functools import partial

import pytest

from orders.models import Mandate
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    post_mandate,
    purchase,
    read_mandate,
)

pytestmark = pytest.mark.slow


class TestCreate:
    @pytest.mark.fast
    def test_returns_the_terms_and_the_remaining_amount(self, acme):
        terms = {"max_per_day": 5000, "max_total": 9000, "skus": ["TEE-M"], "handlers": ["stripe"]}

        response = post_mandate(acme, expires_at="2099-01-01T01:00:00+01:00", **terms)

        mandate = response.json()
        assert response.status == 201
        assert mandate.items() >= terms.items()
        assert [mandate[name] for name in ("status", "spent", "held", "left")] == [
            "active",
            0,
            0,
            5000,
        ]
        assert mandate["expires_at"] == "2099-01-01T00:00:00.000Z"
        assert acme.get(response.headers["Location"]).json() == mandate

    def test_happens_once_per_key(self, acme):
        key = new_key()
        first, again = post_mandate(acme, key=key), post_mandate(acme, key=key)
        other = post_mandate(acme, key=key, max_total=1)

        assert (again.content, again.replayed) == (first.content, True)
        assert other.json()["code"] == "idempotency_key_reused"
        assert Mandate.objects.filter(merchant=acme.id).count() == 1

    @pytest.mark.parametrize(
        ("field", "value"),
        [
            ("max_total", 0),
            ("max_per_day", "10.00"),
            ("max_per_year", 100),
            ("agent", "bot "),
            ("currency", "USD"),
            ("skus", "TEE-M"),
            ("handlers", ["strip"]),
            ("beneficiaries", ["ben_1"]),
            ("replaces", "mnd_1"),
            ("expires_at", "2099-01-01T00:00:00"),
            ("expires_at", "2099-02-30T00:00:00Z"),
            ("expires_at", "2001-01-01T00:00:00Z"),
            ("time_zone", "Los Angeles"),
            ("not_before", "0001-01-01T00:00:00+01:00"),
        ],
    )
    def test_names_an_invalid_field(self, acme, field, value):
        response = post_mandate(acme, **{field: value})

        assert (response.status, list(response.json()["errors"])) == (400, [field])
        assert not Mandate.objects.filter(merchant=acme.id).exists()

    @pytest.mark.parametrize("role", ["agent", "operator"])
    def test_is_for_the_merchant_only(self, acme, role):
        assert post_mandate(acme, role=role).status == 403

    @pytest.mark.fast
    @pytest.mark.parametrize("is_suspended", [False, True])
    def test_revokes_the_mandate_that_it_replaces(self, acme, is_suspended):
        old = new_mandate(acme, max_total=100)
        if is_suspended:
            change_mandate(acme, old, "suspend")

        new = post_mandate(acme, max_total=200, replaces=old).json()

        assert (new["replaces"], read_mandate(acme, old)["status"]) == (old, "revoked")

    @pytest.mark.fast
    def test_replaces_a_mandate_only_once(self, acme):
        replace = partial(post_mandate, acme, replaces=new_mandate(acme))

        assert sorted(response.status for response in at_once(replace, replace)) == [201, 400]

    def test_is_audited_with_its_terms(self, acme):
        mandate = new_mandate(acme, max_total=100)

        (entry,) = acme.mutations(mutation_type="create_mandate")
        assert (
            entry["handler_response"].items() >= {"mandate_id": mandate, "max_total": 100}.items()
        )


class TestRead:
    def test_shows_an_agent_only_its_own(self, acme):
        own, other = new_mandate(acme), new_mandate(acme, agent="other")

        listed = acme.get("{m}/mandates", role="agent").json()["data"]

        assert [mandate["id"] for mandate in listed] == [own]
        assert acme.get(f"{{m}}/mandates/{other}", role="agent").status == 404
        assert acme.get(f"{{m}}/mandates/{other}/reservations", role="agent").status == 404
        assert acme.get("{m}/mandates?agent=other").json()["data"][0]["id"] == other

    @pytest.mark.fast
    def test_hides_it_from_another_merchant(self, acme, rival, stripe):
        mandate = new_mandate(acme)

        assert rival.get(f"{{m}}/mandates/{mandate}").status == 404
        assert change_mandate(rival, mandate, "revoke").status == 404
        assert purchase(rival, mandate).json()["code"] == "mandate_not_yours"

    def test_pages_through_reservations_newest_first(self, acme, stripe):
        mandate = new_mandate(acme)
        orders = [purchase(acme, mandate).json()["order_id"] for _ in range(2)]
        path = f"{{m}}/mandates/{mandate}/reservations?limit=1"

        first = acme.get(path).json()
        second = acme.get(f"{path}&cursor={first['next_cursor']}").json()

        rows = second["data"] + first["data"]
        assert [(row["order_id"], row["state"]) for row in rows] == [
            (id_, "spent") for id_ in orders
        ]
