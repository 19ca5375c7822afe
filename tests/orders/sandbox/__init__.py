"""Tests of the simulators, which run in a separate process and are called over HTTP."""

import pytest

pytestmark = pytest.mark.slow
