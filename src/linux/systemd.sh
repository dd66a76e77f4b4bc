# shellcheck shell=sh
# Prints the properties of the units that have failed, and of those in the arguments. Each call gets two seconds.
systemd() {
    [ -d run/systemd/system ] || return 0
    section systemd
    failed=$(timeout 2 systemctl list-units --state=failed --plain --no-legend --full 9>&-) || {
        echo "Error=$?"
        return
    }
    set -f
    IFS='
'
    for line in $failed; do set -- "$@" "${line%% *}"; done
    unset IFS
    set +f
    [ $# = 0 ] || timeout 2 systemctl show -p Id,LoadState,ActiveState,Type,NRestarts -- "$@" 9>&- || echo "Error=$?"
    printf '\nDone=\n'
}
