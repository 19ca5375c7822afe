"""Upgrades from every release: its data opens whole and its interfaces still work."""

import pytest

pytestmark = pytest.mark.system
