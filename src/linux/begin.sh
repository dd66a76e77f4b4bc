# shellcheck shell=sh
# The beginning of the script. Its output has sections with the headings that `head` gives to files.
# Paths are relative, so that tests can use a tree of their own.
cd / || exit
exec 2>/dev/null
export LC_ALL=C
section() { printf '\n==> %s <==\n' "$1"; }
if [ -r proc/sys/kernel/ostype ]; then system=Linux; else system=$(uname -s); fi
# Each write may become a packet.
printf '\n==> system <==\n%s\n' "$system"
[ "$system" = Linux ] || exit 0
