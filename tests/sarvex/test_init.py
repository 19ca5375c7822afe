"""`sarvex init`, as a role without superuser rights. test_backups.py lets it migrate too."""

from __future__ import annotations

import psycopg
import pytest

from tests.support.deployment.operators import new_operator

pytestmark = pytest.mark.slow


@pytest.fixture
def operator(tmp_path):
    with new_operator(tmp_path) as created:
        yield created


def files_of(operator):
    return {path.name: path.read_text() for path in operator.folder.iterdir()}


class TestInit:
    def test_writes_private_settings_and_creates_the_database_and_roles(self, operator, capsys):
        assert operator.init("--url", "https://Pay.example.com:8443/") is None

        settings = operator.settings()
        assert settings["SARVEX_URL"] == "https://pay.example.com:8443"
        assert (settings["ALLOWED_HOSTS"], settings["SARVEX_PROXIES"]) == ("pay.example.com", "1")
        assert settings["DATABASE_URL"].endswith("?sslmode=disable&connect_timeout=20")
        assert [path.stat().st_mode & 0o777 for path in operator.folder.iterdir()] == [0o600] * 2
        assert "_admin" not in str(files_of(operator))
        assert f"{operator.name}_owner" not in files_of(operator)[".env"]
        assert settings["SECRET_KEY"] not in capsys.readouterr().out
        with operator.connect(".env.owner") as owner, operator.connect() as app:
            owner.execute("CREATE TABLE notes ()")
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                app.execute("CREATE TABLE others ()")

    def test_continues_after_a_failure_with_the_same_secrets(self, operator):
        (operator.folder / ".env").write_text("SARVEX_METRICS_TOKEN=\nSECRET_KEY=mine")
        # It may not give the database to an owner that it does not administer.
        operator.superuser.execute(f"CREATE ROLE {operator.name}_boss LOGIN PASSWORD 'boss'")
        server = operator.admin_url().partition("@")[2]
        owner_url = f"postgresql://{operator.name}_boss:boss@{server}"
        (operator.folder / ".env.owner").write_text(f"DATABASE_URL={owner_url}")
        assert "permission denied" in operator.init()
        written = files_of(operator)

        operator.superuser.execute(f"CREATE DATABASE {operator.name} OWNER {operator.name}_boss")

        assert operator.init() is None
        assert files_of(operator) == written
        assert operator.settings()["SECRET_KEY"] == "mine"
        assert operator.settings()["SARVEX_METRICS_TOKEN"]

    def test_uses_the_administrators_database_without_createdb(self, operator):
        operator.superuser.execute(f"CREATE DATABASE {operator.name} OWNER {operator.name}_admin")
        operator.superuser.execute(f"REVOKE ALL ON DATABASE {operator.name} FROM PUBLIC")
        operator.superuser.execute(f"ALTER ROLE {operator.name}_admin NOCREATEDB")

        assert operator.init() is None

        with operator.connect(".env.owner") as owner:
            owner.execute("CREATE TABLE notes ()")

    def test_refuses_a_database_in_which_it_cannot_grant(self, operator):
        operator.superuser.execute(f"CREATE DATABASE {operator.name}")

        assert "use the role that owns this database" in operator.init()

    @pytest.mark.parametrize("role", ["owner", "app"])
    def test_leaves_another_installations_role_alone(self, operator, role):
        operator.superuser.execute(f"CREATE ROLE {operator.name}_{role} LOGIN PASSWORD 'theirs'")

        assert "another installation may use it" in operator.init()
        assert files_of(operator) == {}

    def test_reports_a_password_that_no_longer_works(self, operator):
        assert operator.init("--role-prefix", f"{operator.name}_2") is None
        operator.superuser.execute(f"ALTER ROLE {operator.name}_2_app PASSWORD 'changed'")

        assert "Its password was not changed" in operator.init()

    def test_makes_no_new_keys_for_an_existing_installation(self, operator):
        operator.superuser.execute(f"CREATE DATABASE {operator.name} OWNER {operator.name}_admin")
        with operator.as_superuser() as session:
            session.execute("CREATE TABLE audit_mutationattempt ()")

        assert "new keys could not read its secrets" in operator.init()
        assert files_of(operator) == {}

    def test_adds_no_encryption_key_that_an_installations_other_hosts_would_lack(self, operator):
        assert operator.init() is None
        with operator.connect(".env.owner") as owner:
            owner.execute("CREATE TABLE audit_mutationattempt ()")
        path = operator.folder / ".env"
        path.write_text(path.read_text().replace("SARVEX_ENCRYPTION_KEYS=", "#"))

        assert operator.init() is None

        assert "SARVEX_ENCRYPTION_KEYS" not in operator.settings()

    def test_refuses_settings_that_name_another_database(self, operator):
        (operator.folder / ".env").write_text(f"DATABASE_URL={operator.admin_url('other')}")

        assert "is not that of a role at" in operator.init()

    def test_writes_nothing_for_a_wrong_password(self, operator):
        operator.superuser.execute(f"ALTER ROLE {operator.name}_admin PASSWORD 'changed'")

        assert "password authentication failed" in operator.init()
        assert files_of(operator) == {}

    @pytest.mark.parametrize(
        "arguments",
        [
            ("--url", "pay.example.com"),
            ("--url", "http://pay.example.com"),
            ("--url", "https://pay.example.com/sarvex"),
            ("--database", "postgresql://admin:hidden/x@127.0.0.1:1/shop"),
            ("--database", "postgresql://admin:hidden@127.0.0.1:1"),
            ("--database", "postgresql://admin:hidden@127.0.0.1:port/shop"),
            ("--redis", "redis://:hidden@127.0.0.1:port"),
        ],
    )
    def test_names_an_invalid_option_without_its_password(self, operator, capsys, arguments):
        assert operator.init(*arguments) == "2"

        error = capsys.readouterr().err
        assert f"argument {arguments[0]}" in error
        assert "hidden" not in error
