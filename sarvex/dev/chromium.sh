#!/bin/sh
# Have a Chromium for the tests that drive a browser; a machine that has one is left alone.
# The name is looked for on PATH; CHROMIUM=/path/to/a/browser of the family takes its place. Debian's
# headless shell is the same engine without windows, and needs half the time for a page.
set -eu

say() { printf '%s\n' "sarvex: $*"; }
install_package() { DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$1" fonts-dejavu-core; }
refuse() { printf '%s\n' "sarvex: $*" >&2; exit 1; }
is_there() {
    for name in ${CHROMIUM:-chromium-headless-shell chromium chromium-browser google-chrome}; do
        command -v "$name" >/dev/null 2>&1 && return 0
    done
    return 1
}

is_there && exit 0
[ -z "${CHROMIUM:-}" ] || refuse "CHROMIUM names no program: $CHROMIUM"
[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1 ||
    refuse "the system tests need Chromium: install it (Debian: apt-get install chromium), or name one in CHROMIUM"

say "installing Chromium for the tests that drive a browser (apt-get install chromium-headless-shell)"
log=.sarvex/chromium-install.log
mkdir -p .sarvex
{
    apt-get update -q && { install_package chromium-headless-shell || install_package chromium; }
} >"$log" 2>&1 || refuse "installing Chromium failed: see $log, or install it and name it in CHROMIUM"
is_there || refuse "Chromium was installed, and is not on PATH: name it in CHROMIUM"
