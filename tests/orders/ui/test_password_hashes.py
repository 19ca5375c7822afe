from runpy import run_path

from orders.ui.sign_in import hashing


def test_an_earlier_releases_hash_is_kept_so_that_its_sessions_last():
    hasher = run_path(hashing.__file__)["QueuedPasswordHasher"]()  # the tests' own is cheaper

    assert not hasher.must_update(f"pbkdf2_sha256$1000000${hasher.salt()}$hash")
