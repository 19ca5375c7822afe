"""The connection pool."""

from django.db import connection


def test_reuses_the_latest_connection():
    pool = connection.pool
    held = [pool.getconn(), pool.getconn()]
    for pooled in held:
        pool.putconn(pooled)

    for _ in held:
        with pool.connection() as pooled:
            assert pooled is held[-1]
