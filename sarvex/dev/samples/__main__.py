"""`python -m sarvex.dev.samples`: add the samples that are missing, beside a serving stack."""

from __future__ import annotations

import os

import django

from orders.sandbox.client import SandboxControl
from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.dev import demo
from sarvex.dev.console import print_status, progress
from sarvex.dev.servers import default_home


def main() -> None:
    """Every step can be repeated, so `make run` starts this again after a failure."""
    home = default_home()
    demo_state = demo.read(home)
    assert demo_state is not None, "the demo merchants exist"
    with progress(f"adding a month of orders to {demo.MERCHANT}"):
        raise_gc_threshold()
        os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
        django.setup()
        # Both import models.
        from sarvex.dev.samples.gallery import add_gallery
        from sarvex.dev.samples.history import add_history

        sandbox = SandboxControl(f"http://127.0.0.1:{os.environ['SANDBOX_PORT']}")
        add_history(demo.MERCHANT, sandbox, demo_state.stripe_secret_key)
    with progress(f"adding disputes, declines and other cases to {demo.GALLERY_MERCHANT}"):
        add_gallery(home, demo_state, sandbox, service_url=f"http://127.0.0.1:{os.environ['PORT']}")
    demo_state.has_samples = True
    demo.write(home, demo_state)
    print_status("the samples are complete")


if __name__ == "__main__":
    main()
