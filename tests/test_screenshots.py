"""`make screenshots` keeps only the screenshots that the docs embed."""

from __future__ import annotations

import pytest

from tests.journeys import pictures

pytestmark = pytest.mark.slow

ONE_PIXEL = bytes.fromhex(
    "89504e470d0a1a0a0000000d4948445200000001000000010802000000907753de"
    "0000000c49444154789c63606060000000040001f61738550000000049454e44ae426082"
)


def names_in(folder):
    return {path.name for path in folder.iterdir()}


def folder_with(folder, *names):
    folder.mkdir()
    for name in names:
        (folder / name).write_bytes(ONE_PIXEL)
    return folder


class TestMakeScreenshots:
    def test_keeps_only_embedded_images(self, tmp_path):
        source = folder_with(tmp_path / "source", "unused.png", *pictures.embedded_images())
        target = folder_with(tmp_path / "target", "old.png")

        pictures.main(source, target)

        assert names_in(target) == pictures.embedded_images()

    def test_changes_nothing_if_one_was_not_taken(self, tmp_path):
        missing, *others = pictures.embedded_images()
        target = folder_with(tmp_path / "target", "old.png")

        with pytest.raises(SystemExit, match=missing):
            pictures.main(folder_with(tmp_path / "source", *others), target)

        assert names_in(target) == {"old.png"}
