import pytest

# Whichever test runs first waits for the installations.
pytestmark = [pytest.mark.system, pytest.mark.timeout(900)]
