"""Upgrades from every release preserve its data and interfaces."""

import pytest

pytestmark = pytest.mark.system
