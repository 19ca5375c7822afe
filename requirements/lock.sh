#!/bin/sh
# Write the locks: exact versions with hashes for every supported Python and machine.
# Every package is upgraded, unless UPGRADE=0.
set -eu
command -v uv >/dev/null 2>&1 || { echo "lock: uv is needed for this (pip install uv)" >&2; exit 1; }
cd "$(dirname "$0")"

lock() {
    name=$1
    shift
    [ "${UPGRADE:-1}" = 0 ] || set -- --upgrade "$@"
    echo "locking requirements/$name.txt"
    uv pip compile --quiet --universal --generate-hashes --no-header --no-annotate \
        --python-version "$(cat ../.python-version)" "$@" -o "$name.txt"
}

lock base ../pyproject.toml
lock tracing ../pyproject.toml --extra tracing
lock run ../pyproject.toml --extra embedded
lock test ../pyproject.toml --all-extras test.in
lock bench bench.in
lock docs docs.in
lock frameworks frameworks.in
lock patroni patroni.in --no-deps
lock releases releases.in --no-deps
lock build build.in
lock pip pip.in
