"""Finds the simulators: each package here that has a `simulator.py`."""

from __future__ import annotations

import inspect
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .hosting import HostedSimulator
from .provider import Provider
from .simulator import Simulator

if TYPE_CHECKING:
    from .world import World


def simulator_names() -> list[str]:
    return sorted(path.parent.name for path in Path(__file__).parent.glob("*/simulator.py"))


def load_provider(world: World, name: str) -> Provider[Any]:
    module = import_module(f"{__package__}.{name}.simulator")
    for _, candidate in inspect.getmembers(module, inspect.isclass):
        if candidate.__module__ != module.__name__:
            continue
        if issubclass(candidate, Simulator):
            return HostedSimulator(world, name, candidate(f"{world.origin}/{name}"))
        if issubclass(candidate, Provider):
            return candidate(world)  # type: ignore[call-arg]
    raise ImportError(f"{module.__name__} defines no subclass of Simulator")
