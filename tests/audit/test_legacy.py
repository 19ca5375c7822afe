"""The audit chain of 0.1.0 is verified and carried over.

Release 2a2f3ab wrote `chain_0.1.0.json`. It sealed entries 1-3, 4-7 (5 was rolled back) and 8-10,
pruned the first seal, which wrote entry 11, and sealed that.
"""

from __future__ import annotations

import json
from datetime import timedelta
from pathlib import Path

import pytest
from django.conf import settings
from django.utils import timezone

from audit.carry_over import carried_spans
from audit.chain import seal_audit_log
from audit.evidence import export_entries
from audit.models import CarryOver, MutationAttempt
from audit.proofs import problems
from audit.prune import PRUNED, prune_audit_log, renew_signatures
from audit.scheduled_verification import verify_next_batch
from audit.tasks import verify
from audit.verify import chain_needs_fallback_key, is_chain_intact, report
from tests.audit.factories import a_saved_entry
from tests.audit.forgeries import AUDIT_TABLE, LINKS, as_owner, prune_all, verified
from tests.audit.rules import rolled_back, sql

pytestmark = pytest.mark.slow

CHAIN = json.loads(Path(__file__).with_name("chain_0.1.0.json").read_text())
SEALS, ALL_LINKS, NEW_KEY = "audit_seal", 999, "another" * 10


@pytest.fixture(autouse=True)
def legacy_setup(alone, clear_caches, monkeypatch):
    monkeypatch.setattr(settings, "SECRET_KEY", CHAIN["secret_key"])
    monkeypatch.setattr("audit.chain.MAX_ENTRIES", 4)  # so that links end in the middle of seals
    monkeypatch.setattr("audit.legacy.BATCH_SIZE", 2)
    with rolled_back():
        yield


def load(*, seals=3, pruned=False):
    entries = CHAIN["entries"][3:] if pruned else CHAIN["entries"][:-1]
    for table, rows in ((AUDIT_TABLE, entries), (SEALS, CHAIN["seals"][:seals])):
        insert = f"INSERT INTO {table} SELECT * FROM json_populate_recordset(NULL::{table}, %s)"  # noqa: S608
        sql(insert, json.dumps(rows))
    sql("SELECT setval('audit_mutationattempt_id_seq', 11)")
    sql("UPDATE django_migrations SET applied = '2024-12-01' WHERE name = '0001_initial'")


def outcome(**options):
    """Return the labels that verify_audit prints, and check that only BROKEN makes it fail."""
    output = verified(**options)
    labels = {line.split()[0] for line in output.splitlines()} & {"BROKEN", "UNVERIFIED"}
    assert output.endswith("; 0 broken\n") == ("BROKEN" not in labels)
    return labels


def entry(number):
    return MutationAttempt.objects.get(id=number)


def prune_first_link():
    return prune_audit_log(before=entry(7).recorded_at, actor="system:test", now=timezone.now())


def use_keys(monkeypatch, key, *fallbacks):
    monkeypatch.setattr(settings, "SECRET_KEY", key)
    monkeypatch.setattr(settings, "SECRET_KEY_FALLBACKS", list(fallbacks))


def alter():
    as_owner(AUDIT_TABLE, "UPDATE audit_mutationattempt SET actor = 'nobody' WHERE id = 6")


def delete(first=6, last=6):
    statement = "DELETE FROM audit_mutationattempt WHERE id BETWEEN %s AND %s"
    as_owner(AUDIT_TABLE, statement, first, last, rows=None)


def delete_oldest():
    delete(1, 3)


def delete_newest():
    delete(8, 10)


def insert():
    a_saved_entry(id=5, recorded_at=entry(4).recorded_at)


def alter_and_delete_the_seal():
    alter()
    as_owner(SEALS, "DELETE FROM audit_seal WHERE number = 2")


def forge_prune(**fields):
    a_saved_entry(
        mutation_type=PRUNED, merchant_id="", handler_response={"through_seal": 3}, **fields
    )


def alter_and_forge_an_old_prune():
    alter()
    forge_prune(recorded_at=entry(10).recorded_at)


def delete_and_forge_a_new_prune():
    delete_oldest()
    forge_prune()


TAMPERING = [
    alter,
    delete,
    delete_oldest,
    delete_newest,
    insert,
    alter_and_delete_the_seal,
    alter_and_forge_an_old_prune,
    delete_and_forge_a_new_prune,
]


class TestAnIntactLog:
    @pytest.mark.parametrize("state", [{}, {"seals": 4, "pruned": True}], ids=["whole", "pruned"])
    def test_passes_with_its_digests_at_every_stage(self, state):
        load(**state)
        for step in (a_saved_entry, seal_audit_log, verify, prune_all):
            step()
            assert outcome(digest=CHAIN["seals"][2]["digest"]) == set()
            assert is_chain_intact()
        assert not MutationAttempt.objects.filter(id__lte=11).exists()
        assert outcome(digest="f" * 64) == {"BROKEN"}

    def test_passes_after_a_prune_splits_a_seal(self):
        load()
        seal_audit_log()

        assert prune_first_link() == 4
        assert outcome() == set()
        alter()
        assert "BROKEN" in outcome(late_through=ALL_LINKS)

    @pytest.mark.parametrize("steps", [[], [seal_audit_log], [seal_audit_log, verify]])
    def test_passes_after_its_key_is_retired(self, monkeypatch, steps):
        load()
        for step in steps:
            step()
        use_keys(monkeypatch, NEW_KEY, CHAIN["secret_key"])
        a_saved_entry()
        seal_audit_log()
        assert chain_needs_fallback_key()

        renew_signatures(actor="system:test", now=timezone.now())

        assert not chain_needs_fallback_key()
        use_keys(monkeypatch, NEW_KEY)
        assert outcome() == set()

    def test_is_carried_over_in_batches_by_a_role_that_cannot_change_it(self):
        load()
        sql("GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO pg_database_owner")
        sql("GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA public TO pg_database_owner")
        sql(f"REVOKE UPDATE ON {AUDIT_TABLE}, {LINKS}, {SEALS} FROM pg_database_owner")
        sql("SET LOCAL ROLE pg_database_owner")
        seal_audit_log()

        for count in (1, 2, 3, 3):
            verify_next_batch(time_limit=timedelta(0))
            assert len(carried_spans()) == count
        assert outcome() == set()

    def test_has_proofs_in_evidence_bundles(self):
        load()
        seal_audit_log()
        bundle = export_entries([entry(1), entry(6)])

        assert [proof["link"] for proof in bundle["lines"]] == [1, 2]
        assert list(problems(bundle)) == []


class TestALogThatBeganWithLinks:
    def test_never_mentions_the_old_chain(self):
        a_saved_entry(recorded_at=timezone.now() - timedelta(days=1000))
        seal_audit_log()

        assert (
            verified(late_through=1) == "1 links, 1 entries, 0 of them not sealed yet; 0 broken\n"
        )


class TestATamperedLog:
    @pytest.mark.parametrize("tamper", TAMPERING)
    def test_fails_when_changed_before_the_upgrade(self, tamper):
        load()
        tamper()
        assert "BROKEN seal" in verified(late_through=ALL_LINKS)
        a_saved_entry()
        seal_audit_log()
        verify()

        assert "BROKEN seal" in verified(late_through=ALL_LINKS)
        assert not is_chain_intact()
        assert prune_all() == 0

    @pytest.mark.parametrize("tamper", TAMPERING)
    def test_fails_when_changed_after_the_carry_over_even_with_new_links(self, tamper):
        load()
        seal_audit_log()
        verify()
        tamper()
        assert "BROKEN link" in verified(late_through=ALL_LINKS)

        as_owner(LINKS, "DELETE FROM audit_link", rows=None)
        seal_audit_log()
        assert "BROKEN seal" in verified(late_through=ALL_LINKS)
        assert carried_spans() == {}

    def test_is_not_carried_over_by_undoing_the_change_for_a_while(self):
        load()
        actor = entry(6).actor
        alter()
        seal_audit_log()
        as_owner(AUDIT_TABLE, "UPDATE audit_mutationattempt SET actor = %s WHERE id = 6", actor)
        verify()

        assert list(carried_spans()) == [1]
        assert not is_chain_intact()

    def test_fails_against_an_old_digest_when_its_seal_names_an_unknown_key(self):
        load()
        alter()
        as_owner(SEALS, "UPDATE audit_seal SET key_id = 'unknown' WHERE number = 2")
        seal_audit_log()

        assert "BROKEN" in outcome(late_through=ALL_LINKS, digest=CHAIN["seals"][2]["digest"])

    def test_fails_against_an_old_digest_that_is_outside_the_chain(self):
        load()
        alter()
        as_owner(SEALS, "DELETE FROM audit_seal WHERE number < 3", rows=None)
        as_owner(SEALS, "UPDATE audit_seal SET number = 0")
        seal_audit_log()

        assert "BROKEN" in outcome(late_through=ALL_LINKS, digest=CHAIN["seals"][2]["digest"])

    def test_gets_no_proof_even_with_a_forged_carry_over(self):
        load()
        alter()
        for link in seal_audit_log():
            CarryOver.objects.create(
                number=link.number, spans=[[0, 10]], key_id=link.key_id, signature=link.signature
            )

        assert [proof["link"] for proof in export_entries([entry(1), entry(6)])["lines"]] == [
            1,
            None,
        ]


class TestEntriesThatCannotBeChecked:
    @pytest.mark.parametrize("state", [{"seals": 2}, {"pruned": True}], ids=["entries", "prune"])
    def test_do_not_fail_when_written_just_before_the_upgrade(self, state):
        load(**state)
        for step in (a_saved_entry, seal_audit_log, verify):
            step()
            assert outcome() == {"UNVERIFIED"}

    @pytest.mark.parametrize(
        "loss",
        [
            "DELETE FROM audit_seal WHERE number > 1",
            "DELETE FROM audit_seal",
            "DROP TABLE audit_seal",
        ],
    )
    def test_must_be_accepted_when_their_seals_are_gone(self, loss):
        load()
        sql("ALTER TABLE audit_seal DISABLE TRIGGER USER")
        sql(loss)
        seal_audit_log()
        verify()

        assert "BROKEN" in outcome()
        assert outcome(late_through=ALL_LINKS) == {"UNVERIFIED"}
        assert "BROKEN" in outcome(late_through=ALL_LINKS, digest=CHAIN["seals"][2]["digest"])

    def test_must_be_accepted_until_their_key_is_back(self, monkeypatch):
        load()
        use_keys(monkeypatch, NEW_KEY)
        assert "SECRET_KEY_FALLBACKS" in next(item for item in report() if item.is_broken).reason
        seal_audit_log()
        verify()

        assert "BROKEN" in outcome()
        assert outcome(late_through=ALL_LINKS) == {"UNVERIFIED"}
        assert is_chain_intact()

        use_keys(monkeypatch, NEW_KEY, CHAIN["secret_key"])
        renew_signatures(actor="system:test", now=timezone.now())
        use_keys(monkeypatch, NEW_KEY)
        assert outcome() == set()

    def test_must_be_accepted_when_the_previous_release_pruned_part_of_their_seal(self):
        load()
        seal_audit_log()
        prune_first_link()
        CarryOver.objects.all().delete()  # 0.2.0 carried nothing over
        verify()

        assert "BROKEN" in outcome()
        assert outcome(late_through=ALL_LINKS) == {"UNVERIFIED"}
        assert "UNVERIFIED 2 entries (6 to 7)" in verified(late_through=ALL_LINKS)
        assert prune_all() == 5
        assert outcome() == set()
