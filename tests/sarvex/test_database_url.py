"""The parameters of DATABASE_URL reach PostgreSQL, and our defaults fill in the rest."""

from __future__ import annotations

from urllib.parse import quote, urlsplit

import pytest
from django.db.utils import ConnectionHandler

from sarvex import checks
from sarvex.config.database import database_settings
from tests.support.database.databases import database_url_of


def test_the_server_gets_the_users_parameters_and_our_other_defaults(database, monkeypatch):
    server = urlsplit(database_url_of(database))
    login, _, host = server.netloc.rpartition("@")
    options = quote("-c statement_timeout=20s --lock-timeout=0 -c work_mem=5MB")
    query = f"connect_timeout=17&application_name=shop&keepalives_idle=77&options={options}"
    entry = database_settings(
        f"postgresql://{login}@127.0.0.1:1,{host}/{database}?{query}",
        pooler=False,
    )
    del entry["OPTIONS"]["pool"]
    connections = ConnectionHandler({"default": entry, "other": entry})
    monkeypatch.setattr(checks, "connections", connections)

    try:
        with connections["other"].cursor() as cursor:
            cursor.execute("SHOW ALL")
            session = {name: value for name, value, _ in cursor}
        client = connections["other"].connection.info.get_parameters()
        problems = checks.check_database_timeouts(None, databases=["other"])
    finally:
        connections["other"].close()

    assert (session["statement_timeout"], session["lock_timeout"]) == ("20s", "0")
    assert (session["work_mem"], session["application_name"]) == ("5MB", "shop")
    assert session["idle_in_transaction_session_timeout"] == "15s"
    assert (client["connect_timeout"], client["keepalives_idle"]) == ("17", "77")
    assert (client["keepalives_count"], client["target_session_attrs"]) == ("3", "read-write")
    assert problems == []


@pytest.mark.parametrize(
    ("address", "host", "port"),
    [
        ("db:5433", "db", 5433),
        ("a:1,b:2", "a,b", "1,2"),
        ("a,b:2", "a,b", ",2"),
        ("[::1]:1,[::2]:2", "::1,::2", "1,2"),
        ("%2Frun%2FPostgres", "/run/Postgres", ""),
    ],
)
def test_hosts_keep_their_ports(address, host, port):
    entry = database_settings(f"postgresql://user:p%40,w@{address}/name", pooler=False)

    assert (entry["HOST"], entry["PORT"]) == (host, port)
    assert (entry["USER"], entry["PASSWORD"], entry["NAME"]) == ("user", "p@,w", "name")


def test_a_pooler_gets_only_the_users_options():
    query = "options=-c%20search_path%3Dshop&sslmode=verify-full&target_session_attrs=any"
    options = database_settings(f"postgresql://a,b/name?{query}", pooler=True)["OPTIONS"]

    assert options["options"] == "-c search_path=shop"
    assert (options["sslmode"], options["target_session_attrs"]) == ("verify-full", "any")
