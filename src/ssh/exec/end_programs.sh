# shellcheck shell=sh
# Ends programs with all their processes: SIGTERM, and SIGKILL after a grace period. Exits with 0 if none is left, and otherwise
# prints those that are. The caller sets these variables:
#
#   group     The process group of a command. If it is empty, all other programs of this SSH connection are ended.
#   shell     The command line of the shell around a command.
#   pauses    The parts of the grace period, in seconds.
#   password  For sudo. It may be empty.
#
# A service stays: it has a session of its own, and has either lost its parent or let go of its standard streams.
: "${group?}" "${shell?}" "${pauses?}" "${password?}"
export LC_ALL=C
groups=$group sessions='' outer='' server=''
if [ -z "$group" ]; then
    read -r name <"/proc/$PPID/comm" || exit 1
    # These have one process for each connection, and start each program in a session of its own. Others may have one for all users.
    case $name in sshd | sshd-session | dropbear) server=$PPID ;; *) exit 1 ;; esac
elif read -r stat <"/proc/$group/stat"; then
    # shellcheck disable=SC2086
    set -- ${stat##*) }
    # Any other session may be that of the server, with the programs of others in it.
    if [ "$4" = "$group" ]; then
        sessions=$4
    elif [ "$(tr '\0' ' ' <"/proc/$4/cmdline")" = "$shell " ]; then
        # This shell has yet to record the exit code.
        sessions=$4 outer=$4
    fi
fi 2>/dev/null

# Prints `SESSIONS:GROUPS:PROCESSES`. By their sessions and groups, processes are found again after their parents have ended.
list_processes() {
    {
        grep -s '' /proc/[0-9]*/stat
        for stream in 0 1 2; do ls -lq /proc/[0-9]*/fd/$stream; done
    } | awk -v server="$server" -v self="$$" -v outer="$outer" -v sessions="$sessions" -v groups="$groups" '
        /^l/ {
            split(substr($0, index($0, "/proc/")), path, "/")
            shows_streams[path[3]]
            if (path[5] ~ /^0 /) { if (/ -> \/dev\/null$/) has_no_input[path[3]] }
            else if (/ -> (pipe:|socket:|\/dev\/pts\/)/) has_reader[path[3]]
            next
        }
        # The name of a process may contain parentheses and line breaks.
        { split($0, path, "/"); sub(/.*\) /, "") }
        NF > 20 && $1 != "Z" { parent[path[3]] = $2; group[path[3]] = $3; session[path[3]] = $4; ignores_int[path[3]] = int($31 / 2) % 2 }
        END {
            if (!(self in session)) exit 1
            for (n = split(sessions, list); n > 0; n--) ending[list[n]]
            for (n = split(groups, list); n > 0; n--) known[list[n]]
            if (server in session) { spared[session[server]]; spared[session[self]] }
            do {
                more = 0
                for (id in parent) {
                    own = session[id]
                    if (id in found || own in spared || group[id] == outer || group[id] < 2) continue
                    is_child = parent[id] in found
                    is_in_new_session = is_child && own != session[parent[id]]
                    # A shell lets its background jobs ignore SIGINT, but does not always take their input away.
                    is_background = own in has_no_input || id in shows_streams && ignores_int[id] && !ignores_int[parent[id]]
                    if (is_in_new_session && is_background && !(own in has_reader)) continue
                    if (is_in_new_session || parent[id] == server) ending[own]
                    if (is_child || own in ending || group[id] in known) { found[id]; alive[group[id]]; more = 1 }
                }
            } while (more)
            for (id in ending) printf "%s ", id
            printf ":"
            for (id in alive) print id
            printf ":"
            for (id in found) printf "%s ", id
        }'
}

find_processes() {
    if found=$(list_processes); then
        sessions=${found%%:*} processes=${found##*:} found=${found#*:}
        # Older ones first, so that a shell does not go on to its next command.
        groups=$(echo "${found%:*}" | sort -n | tr '\n' ' ')
    elif [ -z "$group" ]; then
        exit 1
    elif kill -s 0 -- "-$group"; then
        # Without the /proc of Linux, only the group is known.
        processes=$group
    else
        processes=''
    fi
}

as_root() {
    if [ -n "$password" ]; then printf '%s\n' "$password" | sudo -S -- "$@"; else sudo -n -- "$@" </dev/null; fi
}

send() {
    for id in $groups; do kill -s "$1" -- "-$id"; done
    denied=''
    for id in $processes; do
        kill -s 0 "$id" || [ ! -d "/proc/$id" ] || denied="$denied $id"
    done
    [ -z "$denied" ] || as_root sh -c "kill -s $1 $denied"
}

for step in TERM $pauses KILL 0.1 KILL 0.5 1 0; do
    find_processes
    [ -n "$processes" ] || exit 0
    case $step in TERM | KILL) send "$step" ;; *) sleep "$step" ;; esac
done >/dev/null 2>&1
for id in $processes; do
    read -r name <"/proc/$id/comm" || name=unknown
    echo "$id ($name)"
done 2>/dev/null
exit 1
