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
    [ $# = 0 ] || properties "$@" || echo "Error=$?"
    printf '\nDone=\n'
}

# RHEL 7 and systemd 232 stop with status 1 at the first unit that lacks a named property. They are asked for all properties.
# The others may be secret, and stay on the host.
properties() {
    shown=$(timeout 2 systemctl show -p Id,LoadState,ActiveState,Type,NRestarts -- "$@" 9>&-)
    ended=$?
    case $ended in
    0) printf '%s\n' "$shown" ;;
    1)
        shown=$(timeout 2 systemctl show -- "$@" 9>&-) || return
        printf '%s\n\n' "$shown" | grep -E '^$|^(Id|LoadState|ActiveState|Type|NRestarts)='
        ;;
    *) return $ended ;;
    esac
}
