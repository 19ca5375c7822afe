#!/bin/sh
# Install Chromium for the browser tests, unless it is on PATH. CHROMIUM=/path/to/browser selects
# another Chromium-based browser. Debian's headless shell is preferred: it has the same engine, and
# loads a page in half the time.
set -eu

say() { printf '%s\n' "sarvex: $*"; }
install_package() { DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$1" fonts-dejavu-core; }
fail() { printf '%s\n' "sarvex: $*" >&2; exit 1; }
is_installed() {
    for name in ${CHROMIUM:-chromium-headless-shell chromium chromium-browser google-chrome}; do
        command -v "$name" >/dev/null 2>&1 && return 0
    done
    return 1
}

is_installed && exit 0
[ -z "${CHROMIUM:-}" ] || fail "CHROMIUM names no program: $CHROMIUM"
[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1 ||
    fail "the system tests need Chromium: install it (Debian: apt-get install chromium), or name one in CHROMIUM"

say "installing Chromium for the tests that drive a browser (apt-get install chromium-headless-shell)"
log=.sarvex/chromium-install.log
mkdir -p .sarvex
{
    apt-get update -q && { install_package chromium-headless-shell || install_package chromium; }
} >"$log" 2>&1 || fail "installing Chromium failed: see $log, or install it and name it in CHROMIUM"
is_installed || fail "Chromium was installed, and is not on PATH: name it in CHROMIUM"
