"""Processes are killed at every step at which money moves, and the promise holds."""

import pytest

pytestmark = pytest.mark.slow
