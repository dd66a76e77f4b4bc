# shellcheck shell=sh
# Prints the properties of the units that have failed or wait for a restart, and of those in the arguments after the first. Each
# call gets two seconds.
#
# From version 236 on, a folder changes whenever a unit starts or stops. Units are not listed while its time is $1.
systemd() {
    [ -d run/systemd/system ] || return 0
    stamp=
    [ ! -d run/systemd/units ] || stamp=$(stat -c %y run/systemd/units)
    if [ -z "$stamp" ] || [ "$stamp" != "$1" ]; then
        units=$(timeout 2 systemctl list-units --all --state=failed,auto-restart,inactive --plain --no-legend --full 9>&-) || {
            printf '\n==> systemd <==\nError=%s\n' $?
            return
        }
        # Another first process may mean a restart. To ask systemd about each service would cost fifty times as much.
        section systemd/processes
        (cd sys/fs/cgroup/systemd || cd sys/fs/cgroup || exit
            exec grep -H -m 1 . ./*.slice/*.service/cgroup.procs system.slice/*.slice/*.service/cgroup.procs)
        section systemd/inactive
        set -f
        IFS='
'
        for line in $units; do
            # shellcheck disable=SC2086 # It is split into its columns.
            IFS=' ' && needs_a_look $line && set -- "$@" "${line%% *}"
        done
        unset IFS
        set +f
    fi
    shift
    section systemd
    printf 'Stamp=%s\n\n' "$stamp"
    [ $# = 0 ] || properties "$@" || echo "Error=$?"
    printf '\nDone=\n'
}

# Takes a line of `list-units`, and prints the name of an inactive unit.
needs_a_look() {
    case $2/$3/$4 in
    */failed/* | */auto-restart) return 0 ;;
    loaded/inactive/*) printf '%s\n' "$1" ;;
    esac
    return 1
}

# RHEL 7 and systemd 232 stop with status 1 at the first unit that lacks a named property. They are asked for all properties.
# The others may be secret, and stay on the host.
properties() {
    wanted=Id,Names,LoadState,ActiveState,SubState,Type,NRestarts,Restart,Result,RemainAfterExit,UnitFileState,FragmentPath,Job
    wanted=$wanted,TriggeredBy,BusName,WantedBy,RequiredBy,Requires,ConflictedBy,ConditionResult,ConditionTimestampMonotonic
    wanted=$wanted,ExecMainStartTimestampMonotonic,ExecMainExitTimestampMonotonic,ExecMainCode,ExecMainStatus
    shown=$(timeout 2 systemctl show -p $wanted -- "$@" 9>&-)
    ended=$?
    case $ended in
    0) printf '%s\n' "$shown" ;;
    1)
        shown=$(timeout 2 systemctl show -- "$@" 9>&-) || return
        printf '%s\n\n' "$shown" | grep -E "^\$|^($(echo $wanted | tr , '|'))="
        ;;
    *) return $ended ;;
    esac
}
