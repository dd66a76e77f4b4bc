# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# Most hosts lack the service, so this comes before all that the shell would have to parse.
export LC_ALL=C
files=
if [ "$programs" ]; then
    command -v grep >/dev/null || { echo "servers are looked for with grep: install it" >&2; exit 1; }
    # With `comm` in the pattern, the shell would look at each of these files too.
    # shellcheck disable=SC2046,SC2013 # These paths have no spaces.
    for file in $(cd /proc && grep -lsxE "$programs" $(printf '%s/comm ' [0-9]*)); do files="$files /proc/${file%comm}status"; done
fi
if [ -z "$files${RSCALER_SERVERS-}${RSCALER_SERVICES-}" ] && [ -r /proc/1/comm ]; then echo '# ABSENT'; exit; fi
