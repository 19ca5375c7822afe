"""Comments on a purchase, with a day on which somebody is to look again."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.purchases.comments import due_follow_ups
from tests.orders.ui.faces import FACES, Face
from tests.people import Person, member_of, staff_of
from tests.shop import Shop


def address(person: Person, checkout_id: str) -> str:
    """Return where a person comments on a purchase."""
    if person.actor.startswith("staff:"):
        return f"/admin/purchases/{checkout_id}/comments/"
    return f"/orders/{checkout_id}/comments"


@pytest.mark.parametrize("face", FACES, ids=lambda face: face.name)
class TestAComment:
    def test_is_shown_with_who_wrote_it(self, acme: Shop, face: Face) -> None:
        person, checkout_id = face.actor_at(acme), acme.checkout()

        page = person.do(address(person, checkout_id), text="Calls <again>\non Monday")

        assert "Calls &lt;again&gt;<br>on Monday" in page
        assert f"{person.username} · " in page

    def test_is_written_once_however_often_its_form_is_sent(self, acme: Shop, face: Face) -> None:
        person, checkout_id = face.actor_at(acme), acme.checkout()
        form = person.opens(address(person, checkout_id), text="Calls again")

        form.send()
        page = person.send(form.path, {**form.fields, "text": "Calls again"}).text

        assert page.count("Calls again") == 1

    def test_is_due_from_its_day_on_until_somebody_has_followed_it_up(
        self, acme: Shop, face: Face
    ) -> None:
        person, checkout_id, now = face.actor_at(acme), acme.checkout(), timezone.now()
        tomorrow = now.date() + timedelta(days=1)
        page = person.do(address(person, checkout_id), text="Ask the bank", follow_up=f"{tomorrow}")
        due = [
            [one.checkout_id for one in due_follow_ups([acme.id], at, is_by_staff=face.is_staff)]
            for at in (now, now + timedelta(days=1))
        ]
        assert due == [[], [checkout_id]]

        [done] = [part.split('"')[0] for part in page.split('action="') if "/done" in part[:150]]
        page = person.send(done, {}).text

        assert f"done by {person.username}" in page
        assert not due_follow_ups([acme.id], now + timedelta(days=1), is_by_staff=face.is_staff)

    def test_cannot_be_followed_up_yesterday(self, acme: Shop, face: Face) -> None:
        person, checkout_id = face.actor_at(acme), acme.checkout()
        path = address(person, checkout_id)

        form = person.form(path, text="Ask the bank", follow_up="2020-01-01")
        response = person.send(path, form)

        assert response.status_code == 422
        assert "Choose today or a later date." in response.text
        assert "Ask the bank</textarea>" in response.text

    def test_is_not_shown_to_the_other_side(self, acme: Shop, face: Face) -> None:
        person, checkout_id = face.actor_at(acme), acme.checkout()
        person.do(address(person, checkout_id), text="He is a difficult one")

        others = face.other.actor_at(acme)

        assert "difficult" not in others.see(address(others, checkout_id))

    def test_is_not_written_by_who_only_looks(self, acme: Shop, face: Face) -> None:
        reader, checkout_id = face.reader_at(acme), acme.checkout()
        path = address(reader, checkout_id)

        assert "Add comment" not in reader.see(path)
        form = {"comment_id": f"com_{'0' * 32}", "text": "Hello"}
        response = reader.send(path, form)
        assert response.status_code == 403
        who_may = (
            "staff of the group finance or support"
            if face.is_staff
            else "Only shippers and managers"
        )
        assert who_may in response.text


def test_merchants_comment_on_their_own_purchases_only(acme: Shop, rival: Shop) -> None:
    person = member_of(rival, "manager")

    person.see(address(person, acme.checkout()), status=404)


def test_the_audit_log_has_who_commented_and_not_what(acme: Shop) -> None:
    """Merchants read it too."""
    person, checkout_id = staff_of("support"), acme.checkout()

    person.do(address(person, checkout_id), text="He is a difficult one")

    [line] = [line for line in acme.mutations() if line["mutation_type"] == "comment"]
    assert line["actor"] == person.actor
    assert "difficult" not in str(line)
