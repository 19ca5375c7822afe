"""Single Redis commands for the request path, without the client's pool.

The pool probes the socket before each command and records metrics, which costs more than the
command itself. Here a closed connection is noticed when the command fails.
"""

from __future__ import annotations

import os
from collections import deque
from functools import lru_cache
from typing import Any

import redis
from redis.connection import AbstractConnection

from idempotency.redis_client import redis_client


def execute(*command: bytes | int) -> Any:
    """Return Redis's raw reply to a command that is safe to send twice.

    Raises:
        redis.RedisError: within the client's timeout.
    """
    pool = redis_client().connection_pool
    idle = _idle_connections(pool)
    try:
        connection, is_reused = idle.pop(), True
    except IndexError:
        connection, is_reused = pool.connection_class(**pool.connection_kwargs), False
    try:
        reply = _round_trip(connection, command)
    except redis.ConnectionError:
        if not is_reused:
            raise
        reply = _round_trip(connection, command)  # reconnects: Redis closed it while it was idle
    idle.append(connection)
    return reply


def _round_trip(connection: AbstractConnection, command: tuple[bytes | int, ...]) -> Any:
    try:
        connection.send_command(*command)  # type: ignore[no-untyped-call]
        return connection.read_response()
    except BaseException:
        connection.disconnect()  # type: ignore[no-untyped-call]
        raise


@lru_cache(maxsize=1)
def _idle_connections(pool: redis.ConnectionPool) -> deque[AbstractConnection]:
    return deque()


os.register_at_fork(after_in_child=_idle_connections.cache_clear)
