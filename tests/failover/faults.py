"""The four faults. Each is injected during purchases, and measures how long the service is down."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count

import redis

from orders.sandbox.client import SandboxControl
from tests.failover import checks
from tests.failover.client import request
from tests.failover.cluster import Cluster, Leader
from tests.failover.nodes import NODES, Nodes
from tests.failover.profiles import Profile
from tests.failover.records import Fault
from tests.failover.rig import Rig, freeze, signal_all
from tests.failover.traffic import Traffic

# The simulator holds a charge with each of these cards, before or after it moves the money.
HELD_CARDS = {"before": "pm_card_mastercard", "after": "pm_card_amex"}
INTACT_NODE, CUT_NODE = NODES
_gate_numbers = count()


@dataclass
class Faults:
    rig: Rig
    profile: Profile
    cluster: Cluster
    nodes: Nodes
    traffic: Traffic
    redis_url: str

    def kill_primary(self) -> Fault:
        """Kill Patroni and PostgreSQL as a power cut would. They restart after the failover."""
        leader = self.cluster.wait_until_healthy()
        with self._during_purchases():
            signal_all(freeze(*self.cluster.pids(leader.name)), signal.SIGKILL)
            self.rig.reap(leader.name)
            injected_at = time.monotonic()
        fault = self._fail_over(checks.KILL, leader, injected_at)
        self.cluster.start_member(leader.name)
        return fault

    def freeze_primary(self) -> Fault:
        """Stop Patroni and PostgreSQL. They resume after the failover, still as a primary."""
        leader = self.cluster.wait_until_healthy()
        with self._during_purchases():
            frozen = freeze(*self.cluster.pids(leader.name))
            injected_at = time.monotonic()
        fault = self._fail_over(checks.FREEZE, leader, injected_at)
        with self._during_purchases():
            signal_all(frozen, signal.SIGCONT)
            thawed_at = time.monotonic()
        fault.outage = max(fault.outage, self._time_to_purchase(NODES, since=thawed_at))
        return fault

    def cut_off_node(self) -> Fault:
        """Freeze a node's HAProxy. Its sockets stay open, and deliver their data when it thaws."""
        with self._during_purchases():
            frozen = freeze(self.rig.pid(f"{CUT_NODE}-haproxy"))
            injected_at = time.monotonic()
        outage = self._time_to_purchase([INTACT_NODE], since=injected_at)
        port = self.nodes.port(CUT_NODE)
        is_cut_off = request(port, "/readyz").status != 200
        is_reachable = request(port, "/healthz", timeout=30).status == 200
        self.rig.hold(injected_at + self.profile.cut_seconds - time.monotonic())
        signal_all(frozen, signal.SIGCONT)
        outage = max(outage, self._time_to_purchase([CUT_NODE], since=time.monotonic()))
        return Fault(checks.CUT, injected_at, outage, has_happened=is_cut_off and is_reachable)

    def wipe_redis(self) -> Fault:
        """Delete every key. The service is back once purchases and periodic tasks both work."""
        with redis.Redis.from_url(self.redis_url) as client:
            client.set("failover:marker", 1)
            with self._during_purchases():
                client.flushall()
                injected_at = time.monotonic()
            self._time_to_purchase(NODES, since=injected_at)
            self.rig.wait_for(
                "a background task",
                lambda: client.hexists("sarvex:last_runs", "idempotency.deliver_due"),
            )
            outage, is_wiped = time.monotonic() - injected_at, not client.exists("failover:marker")
        return Fault(checks.WIPE, injected_at, outage, has_happened=is_wiped)

    def _fail_over(self, name: str, leader: Leader, injected_at: float) -> Fault:
        if self.profile.expires_leases:
            self.cluster.expire_lease()
        outage = self._time_to_purchase(NODES, since=injected_at)
        successor = self.cluster.wait_for_successor(leader)
        is_down = self.cluster.is_unresponsive(leader.name)
        return Fault(name, injected_at, outage, is_down, before=leader, after=successor)

    def _time_to_purchase(self, nodes: Sequence[str], *, since: float) -> float:
        """Start a new purchase on each node, and return the seconds until all have ended."""
        probes = [self.traffic.buy_now([self.nodes.port(node)]) for node in nodes]
        self.rig.wait_for("a new purchase", lambda: all(probe.ended_at for probe in probes))
        return max(probe.ended_at or 0 for probe in probes) - since

    @contextmanager
    def _during_purchases(self) -> Iterator[None]:
        """Run the block while the provider holds charges of both nodes, made and not yet made."""
        sandbox, gate = SandboxControl(self.nodes.sandbox_url), f"fault-{next(_gate_numbers)}"
        ports = [self.nodes.port(node) for node in NODES]
        for when, card in HELD_CARDS.items():
            sandbox.gate(gate, when=when, payment_method=card)
            for is_cart in (True, False):
                self.traffic.buy_now(ports, card, is_cart=is_cart)
                self.traffic.buy_now(ports[::-1], card, is_cart=is_cart)
        held = 2 * len(HELD_CARDS) * len(ports)
        # Count hits: on a slow machine the first can time out before the last arrives.
        self.rig.wait_for(
            "charges at the provider", lambda: sum(row["hits"] for row in sandbox.faults()) >= held
        )
        yield
        sandbox.clear_faults()
        sandbox.open_gate(gate)
