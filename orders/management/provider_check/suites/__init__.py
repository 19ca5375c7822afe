"""The probes. Each provider's module or package has its handler's name, and defines `suite`."""

from __future__ import annotations

from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec

from orders.management.provider_check.probes import Suite
from orders.management.provider_check.suites import generic


def suite_of(handler: str) -> Suite:
    """Return the generic probes and the provider's own, in the order in which they run."""
    module = f"{__name__}.{handler}"
    own = import_module(module).suite if handler.isidentifier() and find_spec(module) else Suite()
    shared = [probe for probe in generic.suite.probes if probe.name not in own.without]
    probes = {probe.name: probe for probe in (*shared, *own.probes)}
    return replace(own, probes=sorted(probes.values(), key=lambda probe: probe.stage))
