"""The two web faces, for tests of what both of them have."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from tests.people import Person, member_of, staff_of
from tests.shop import Shop


@dataclass(frozen=True)
class Face:
    """One face, with somebody who may act there and somebody who may only look."""

    name: str
    actor_at: Callable[[Shop], Person]
    reader_at: Callable[[Shop], Person]

    @property
    def is_staff(self) -> bool:
        return self.name == "back office"

    @property
    def other(self) -> Face:
        """The face that the people of this one do not use."""
        return next(face for face in FACES if face is not self)


FACES = [
    Face("back office", lambda _: staff_of("support"), lambda _: staff_of("auditor")),
    Face("shop", lambda shop: member_of(shop, "manager"), lambda shop: member_of(shop, "viewer")),
]
