import pytest

# Whichever test runs first waits for the installation.
pytestmark = [pytest.mark.system, pytest.mark.timeout(900)]
