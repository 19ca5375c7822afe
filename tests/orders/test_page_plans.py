"""Planner settings for a page end with their block, and leave the connection as it was."""

from contextlib import nullcontext

import pytest
from django.db import connection, transaction

from idempotency.statements import fetch_row
from orders.base.inline import page_query_plan
from orders.models.compiled import fetch


def value_of(query):
    with connection.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchone()[0]


@pytest.mark.parametrize("enclosing", [nullcontext, transaction.atomic])
def test_a_page_keeps_the_connections_prepared_statements(enclosing):
    for _ in range(5):
        value_of("SELECT 'recurring'")

    with enclosing(), page_query_plan():
        assert value_of("SHOW enable_seqscan") == "off"

    prepared = value_of("SELECT array_agg(statement) FROM pg_prepared_statements")
    assert "SELECT 'recurring'" in (prepared or [])
    assert value_of("SHOW enable_seqscan") == "on"


def test_the_settings_do_not_last_for_an_enclosing_transaction():
    with transaction.atomic():
        with page_query_plan():
            pass

        assert value_of("SHOW enable_seqscan") == "on"


def test_only_compiled_statements_keep_one_plan_for_all_values():
    mode = "SELECT current_setting('plan_cache_mode')"
    with page_query_plan():
        assert fetch(mode, []) == [("force_generic_plan",)]
        with page_query_plan():
            assert value_of(mode) == "force_custom_plan"
        assert value_of("SHOW enable_seqscan") == "off"


def test_a_raw_statement_can_follow_one_that_is_planned_once(database):
    with page_query_plan():
        fetch("SELECT 1", None)

        assert fetch_row("SELECT 2", []) == (2,)
