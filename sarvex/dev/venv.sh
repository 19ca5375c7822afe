#!/bin/sh
# Install the locked requirements into .venv, unless they are current: venv.sh PYTHON run|test
# The stamp file is written last, so a failed or interrupted install never counts as complete.
# A partly created .venv is recreated.
set -eu
python=$1
kind=$2
lock=requirements/$kind.txt
stamp=.venv/installed-$kind

say() { printf '%s\n' "sarvex: $*"; }
fail() { printf '%s\n' "sarvex: $*" >&2; exit 1; }

# The stamp identifies the lock files' content and the interpreter.
expected_stamp() { cat requirements/pip.txt "${1:-$lock}" | cksum; .venv/bin/python -c 'import sys; print(sys.version, sys.prefix)' 2>/dev/null; }
is_installed() { [ -f "$1" ] && [ "$(expected_stamp)" = "$(cat "$1")" ]; }

# Install only the pinned, hash-checked wheels, and build nothing from source. Compiling would take
# longer than installing, and most modules are never imported.
options="--disable-pip-version-check --no-input --require-hashes --no-deps --only-binary=:all: --no-compile"
install_lock() {
    {
        PYTHONUNBUFFERED=1 .venv/bin/python -m pip install $options -r "$1" 2>&1 && echo succeeded
    } | show_progress || fail "installing $1 failed: see pip's lines above; try again with the same command"
}

# Summarise pip's output up to its first error, and fail unless its last line says that pip succeeded.
show_progress() {
    count=0 last= failed=
    while read -r line; do
        last=$line
        case $line in
        Collecting* | Processing*)
            count=$((count + 1))
            [ $((count % 25)) -ne 0 ] || say "downloading package $count"
            ;;
        "Installing collected"*) [ $count -le 1 ] || say "unpacking $count packages" ;;
        ERROR* | error* | Traceback* | *"No module named"*) failed=1 ;;
        esac
        [ -z "$failed" ] || printf '%s\n' "$line" >&2
    done
    [ "$last" = succeeded ]
}

is_installed "$stamp" && exit 0

# Serialise concurrent installs. The lock is a folder, because mkdir is atomic and portable.
waited=0
mkdir -p .sarvex
until mkdir .sarvex/venv.lock 2>/dev/null; do
    holder=$(cat .sarvex/venv.lock/pid 2>/dev/null || true)
    if [ -n "$holder" ] && ! kill -0 "$holder" 2>/dev/null; then
        rm -rf .sarvex/venv.lock # left by an install that was killed
        continue
    fi
    [ $waited -ne 0 ] || say "waiting for another install in this checkout to end"
    waited=$((waited + 1))
    [ $waited -lt 600 ] || fail "timed out waiting for another install: remove .sarvex/venv.lock and try again"
    sleep 1
done
trap 'rm -rf .sarvex/venv.lock' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP
echo $$ >.sarvex/venv.lock/pid
is_installed "$stamp" && exit 0

needed=$(cat .python-version)
version_of() { "$1" -c 'import sys; print("%d.%d" % sys.version_info[:2])'; }
if [ ! -f .venv/created ] || [ "$(version_of .venv/bin/python 2>/dev/null)" != "$needed" ]; then
    command -v "$python" >/dev/null 2>&1 || fail "$python not found: install Python $needed, or run make PYTHON=..."
    version=$(version_of "$python") || fail "$python does not run"
    [ "$version" = "$needed" ] || fail "$python is Python $version; Sarvex needs $needed: make PYTHON=python$needed ..."
    "$python" -c 'import venv, ensurepip' 2>/dev/null ||
        fail "$python has no venv module: install it (Debian, Ubuntu: apt install python$needed-venv)"
    say "creating .venv with Python $version"
    rm -rf .venv
    "$python" -m venv --without-pip .venv || fail "$python -m venv .venv failed"
    # A recent pip outside .venv installs the locked one much faster than ensurepip and an upgrade.
    "$python" -m pip --python .venv/bin/python install $options --retries=0 -r requirements/pip.txt >/dev/null 2>&1 || :
    [ -f .venv/bin/pip ] || .venv/bin/python -m ensurepip --default-pip >/dev/null || fail "installing pip failed"
    # The checkout is importable from every program of the environment.
    pwd >"$(.venv/bin/python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/sarvex-checkout.pth"
    : >.venv/created
fi

say "installing the locked requirements"
rm -f .venv/installed-*
rm .venv/created # an interrupted upgrade can leave no pip
install_lock requirements/pip.txt
: >.venv/created
.venv/bin/python -m compileall -qq audit idempotency orders sarvex & # while pip uses one core
install_lock "$lock"
wait
expected_stamp >"$stamp.draft"
mv "$stamp.draft" "$stamp"
# The test requirements include the runtime ones.
[ "$kind" != test ] || expected_stamp requirements/run.txt >.venv/installed-run
