"""A pytest plugin that splits a run across machines: `--shard=2/4`.

A hash of the path assigns each test file to exactly one shard, whatever else is collected.
"""

from __future__ import annotations

import argparse
import zlib

from tests.support.runner.distribution import TOGETHER


def pytest_addoption(parser):
    parser.addoption("--shard", type=parse_shard, help="run one part of the files, such as 2/4")


def pytest_ignore_collect(collection_path, config):
    if config.option.shard and collection_path.suffix == ".py":
        number, count = config.option.shard
        if shard_of(collection_path.relative_to(config.rootpath).as_posix(), count) != number:
            return True
    return None


def parse_shard(text):
    number, count = map(int, text.split("/"))
    if not 1 <= number <= count:
        raise argparse.ArgumentTypeError(f"{number} is not between 1 and {count}")
    return number, count


def shard_of(path, count):
    """Return a number from 1 to `count`. Files that share a slow fixture get the same one."""
    scope = next((group[0] for group in TOGETHER if path.startswith(group)), path)
    return zlib.crc32(scope.encode()) % count + 1
