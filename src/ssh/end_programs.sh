# Ends the other programs of this SSH connection with all their processes: SIGTERM, and SIGKILL after 3 seconds.
# Exits with 0 if none is left. `$password` is for sudo, and may be empty.
#
# The server has one process for each connection, and starts each program in a session of its own. A service that an earlier
# program has left is no descendant of that process any more, and stays.
export LC_ALL=C
read -r server <"/proc/$PPID/comm" || exit 1
# Other servers may have one process for the connections of all users.
case $server in sshd | sshd-session | dropbear) ;; *) exit 1 ;; esac

# Sets `processes`. Adds to `sessions`, by which processes are found again after their parents have ended.
find_processes() {
    found=$(grep -s '' /proc/[0-9]*/stat | awk -v server="$PPID" -v self="$$" -v known="$sessions" '
        # The name of a process may contain parentheses and line breaks.
        { split($0, path, "/"); sub(/.*\) /, "") }
        NF > 20 && $1 != "Z" { parent[path[3]] = $2; session[path[3]] = $4 }
        END {
            if (!(self in session)) exit 1
            for (n = split(known, list); n > 0; n--) ending[list[n]]
            if (server in session) spared[session[server]]
            spared[session[self]]
            do {
                more = 0
                for (id in parent) {
                    if (id in found || session[id] in spared) continue
                    if (parent[id] == server || parent[id] in found || session[id] in ending) {
                        found[id]; ending[session[id]]; more = 1
                    }
                }
            } while (more)
            for (id in ending) printf "%s ", id
            printf ":"
            for (id in found) print id
        }') || exit 1
    sessions=${found%:*}
    # Older ones first, so that a shell does not go on to its next command.
    processes=$(echo "${found#*:}" | sort -n)
}

as_root() {
    if [ -n "$password" ]; then printf '%s\n' "$password" | sudo -S -- "$@"; else sudo -n -- "$@" </dev/null; fi
}

send() {
    denied=''
    for process in $processes; do
        kill -s "$1" "$process" || [ ! -d "/proc/$process" ] || denied="$denied $process"
    done
    [ -z "$denied" ] || as_root sh -c "kill -s $1 $denied"
}

sessions=''
# Signals, and pauses in seconds.
for step in TERM 0.1 0.9 1 1 KILL 0.1 KILL 0.5; do
    find_processes
    [ -n "$processes" ] || exit 0
    case $step in TERM | KILL) send "$step" ;; *) sleep "$step" ;; esac
done >/dev/null 2>&1
find_processes
[ -z "$processes" ]
