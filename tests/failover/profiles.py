"""The two sizes of a failover run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Profile:
    purchases: int
    buyers: int
    pause: float  # seconds between a buyer's purchases
    cut_seconds: float
    expires_leases: bool  # instead of waiting for the leader's and the webhook senders' to run out
    processes: Mapping[str, Sequence[str]]  # the arguments of each node's `sarvex` commands
    settings: Mapping[str, str]
    schema: str = ""  # the SQL of a migrated database, which loads much faster than migrations run


# Default settings. The cut outlasts the database's timeouts.
FULL = Profile(
    purchases=2000,
    buyers=32,
    pause=1.0,
    cut_seconds=35,
    expires_leases=False,
    processes={
        "web": ["web"],
        "worker": ["worker", "--queues=celery", "--hostname=urgent@%h"],
        "long-worker": ["worker", "--queues=long", "--hostname=long@%h"],
        "webhooks": ["webhooks"],
        "beat": ["beat"],
    },
    settings={},
)

# For CI: the same cluster configuration, with fewer processes and shorter waits.
SHORT = Profile(
    purchases=40,
    buyers=8,
    pause=0.3,
    cut_seconds=3,
    expires_leases=True,
    processes={
        "web": ["web", "--workers=1"],
        "worker": ["worker", "--concurrency=1", "--beat"],
        "webhooks": ["webhooks"],
    },
    settings={
        "SARVEX_PROVIDER_TIMEOUT": "6",
        "SARVEX_STALE_AFTER": "12",
        "SARVEX_DUPLICATE_WAIT": "2",
        "SARVEX_OUTBOX_LEASE": "12",
    },
)
