#!/bin/sh
# Have a program that some tests go through: package.sh PROGRAM, which is in Debian's package of that name.
# A machine that has it is left alone. Debian keeps some in /usr/sbin, which is not on everybody's PATH.
set -eu
PATH=$PATH:/usr/sbin
name=$1

refuse() { printf '%s\n' "sarvex: $*" >&2; exit 1; }

command -v "$name" >/dev/null 2>&1 && exit 0
[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1 ||
    refuse "the system tests need $name: install it (Debian: apt-get install $name)"

printf '%s\n' "sarvex: installing $name for the system tests (apt-get install $name)"
log=.sarvex/$name-install.log
mkdir -p .sarvex
{
    apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$name"
} >"$log" 2>&1 || refuse "installing $name failed: see $log, or install it yourself"
