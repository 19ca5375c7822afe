#!/bin/sh
# Install a program that some checks need, unless it is there: package.sh PROGRAM [PACKAGE...]
# By default it is in the Debian package of its name. Debian keeps some programs off the PATH.
set -eu
PATH=$PATH:/usr/sbin
for folder in /usr/lib/postgresql/*/bin; do PATH=$PATH:$folder; done
name=$1
[ $# = 1 ] || shift

fail() { printf '%s\n' "sarvex: $*" >&2; exit 1; }

command -v "$name" >/dev/null 2>&1 && exit 0
[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1 ||
    fail "the checks need $name: install it (Debian: apt-get install $*)"

# The tests start their own servers. This policy keeps the packages from starting system services.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ] && [ ! -L "$policy" ]; then
    trap 'rm -f "$policy"' EXIT
    trap 'exit 1' HUP INT TERM
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
fi

printf '%s\n' "sarvex: installing $name (apt-get install $*)"
log=.sarvex/$name-install.log
mkdir -p .sarvex
{
    apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$@"
} >"$log" 2>&1 || fail "installing $name failed: see $log, or install it yourself"
