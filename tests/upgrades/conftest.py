from __future__ import annotations

import pytest

from tests.upgrades.releases import RELEASES


@pytest.fixture(scope="session", params=RELEASES, ids=lambda release: release.version)
def release(request):
    return request.param


@pytest.fixture(scope="session")
def release_tree(release, tmp_path_factory):
    """The path of the release's source tree."""
    return release.extract(tmp_path_factory.mktemp(release.commit))
