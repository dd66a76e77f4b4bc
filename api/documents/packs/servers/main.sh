# shellcheck shell=sh disable=SC2034,SC2154
# find.sh and the pack's own lines come first. They set $pack, $title, $clients, $prefix, $label and $address_example, and define:
#
#   is_server   whether a main process of $programs, with its $pid and $args, is a server
#   locate      sets $server for it. It may fail in the round `named`, and is then asked again in the round `others`
#   has_address whether $host and $port, which are of this host, certainly lead to it
#   measure     reads $server; at $host and $port if $address is set
#
# With $only_look nothing is contacted.
running=' ' new_units=' ' count=0 entry='' is_optional='' is_contained='' doubt=''

was_visited() { contains "$running" " $1 "; }
# Notes that this reading has dealt with $server.
count_server() { running="$running$server " count=$((count + 1)); }
# An ignored server is missed again once it is no longer ignored.
keep_in_mind() { repeat_memory && count=$((count + 1)); }

# Reads the $server of a process, unless it is ignored or was read already.
visit() {
    is_plain "$server" || { unknown "its path or address may only have the characters A-Z a-z 0-9 _ . / : @ + -"; return; }
    was_visited "$server" && return
    running="$running$server "
    is_ignored && { keep_in_mind; return; }
    count=$((count + 1))
    [ -z "$entry" ] && is_ignored_as_alias && return
    if [ "${only_look-}" ]; then
        echo "# FOUND $server"
        # The search then offers the pack `certificates`, which has the triggers.
        if [ -z "$is_contained" ] && command -v has_tls >/dev/null && has_tls; then echo '# TLS'; fi
        return
    fi
    read_entry
    find_origin
    # If it is not certain which process has the socket, its unit is not known.
    [ "$round" != others ] || [ "$pids" = " $pid" ] || unit=
    if [ "${RSCALER_SERVERS-}" ] && [ -z "$entry" ] && [ $count -le 16 ] && find_alias; then hand_over; return; fi
    is_job=$is_optional state=up is_refused='' credentials=''
    if [ $count -gt 16 ]; then
        [ -z "$is_contained" ] || is_optional=1
        unread "is not read: the limit is 16 servers on a host"
    elif [ "$is_contained" ]; then measure_contained; else measure; fi
    report_if_up
    is_optional=$is_job
    if [ -z "$entry" ] && ! is_known; then
        # A server that is starting may not show its address yet. So a guess is remembered only once something answers there.
        [ -z "$is_guess" ] || [ -z "$is_refused" ] || return
        [ -z "$is_contained" ] || { [ "$state" = up ] && [ -z "$is_fleeting" ]; } || return
    fi
    remember 2>/dev/null
}

# Whether $server is an address. A path, a container or a mere port is not.
is_address() { case $server in /* | container/*) return 1 ;; esac; ! is_number "$server"; }
# Reads the server at the address $1.
visit_address() {
    server=$1 address=$1 state=up credentials='' is_guess=''
    find_entry
    read_entry
    if split_address "$address" && [ "${RSCALER_CONTAINERS-}" ] && is_own "$host:$port"; then
        find_watched "$bare_host:$port" || find_watched ":$port"
    fi
    remember_named
    if ! split_address "$address"; then
        unread "is no address: write one like $address_example"
    elif is_own "$host:$port" && would_wake "$port"; then
        unread "is not read, because a connection would start $activated"
    else
        measure
    fi
    report_if_up
}
# All at once, so that those which don't answer can't use up the time of the reading.
visit_addresses() {
    [ $# != 0 ] || return 0
    first=$1
    shift
    visit_addresses "$@" | { printed=$(visit_address "$first" </dev/null); cat; printf '%s\n' "$printed"; }
}

hidden_processes="/proc hides the processes of other users: mount it with gid=GROUP, add the login to that group, and run rscaler test-connection $this_host"
# Reports $server, which should run and was not found.
miss() {
    count_server
    remember_named
    obstacle=
    case $server in container/*) find_list_obstacle ;; esac
    [ -r /proc/1/comm ] || obstacle=$hidden_processes
    if [ "$obstacle" ]; then
        unread "can't be seen: $obstacle"
    else
        down "is not running. If it is gone for good: rscaler services ignore $this_host $pack:$server"
    fi
}

[ -z "$files${RSCALER_SERVERS-}" ] || need awk cat head id readlink stat timeout tr
# Leaves out the children of a server, and marks what runs in a container.
# shellcheck disable=SC2086 # There are several.
[ "$files" ] && all=$(grep -HsE '^(State|PPid|NSpid):' $files | awk '
    { split($1, path, "/"); pid = path[3] }
    /State:.Z/ { dead[pid] }
    /NSpid/ && NF > 2 { mark[pid] = "c" }
    /PPid/ { parent[pid] = $2; order[++n] = pid }
    END { for (i = 1; i <= n; i++) if (!(parent[order[i]] in parent) && !(order[i] in dead)) print mark[order[i]] order[i] }') || all=
pids='' contained=''
for pid in $all; do case $pid in c*) contained="$contained ${pid#c}" ;; *) pids="$pids $pid" ;; esac; done
host_pids=$pids
# In the second round, `locate` may choose among the sockets that no server has named.
for round in named others contained; do
    left=
    [ $round != contained ] || pids=$contained is_contained=1
    for pid in $pids; do
        args=$(exec tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") server='' address='' grant='' is_guess='' container_uid='' container='' doubt=''
        if [ -z "$args" ] || ! is_server; then continue; fi
        if [ "$is_contained" ]; then
            locate_contained
            [ "$container" ] || find_watched "$(printf %.12s "$id")"
        else
            locate $round || { left="$left $pid"; continue; }
        fi
        [ -z "$server" ] || visit
    done
    pids=$left
done

pid='' is_optional='' is_contained='' grant='' container='' container_uid='' doubt=''
set --
while read -r server entry; do
    [ "$server" ] || continue
    was_visited "$server" && continue
    [ "$entry" != ignore ] || continue
    is_address || { miss; continue; }
    count_server
    if [ $# -lt 32 ]; then set -- "$@" "$server"; else unread "is not read: the limit is 32 addresses on a host"; fi
done <<END
${RSCALER_SERVERS-}
END
visit_addresses "$@"
# A server that was named while it was stopped is missed only under that name.
tls=
for address; do
    if split_address "$address" && [ "$host" = 127.0.0.1 ] && [ -z "$(port_owners)" ]; then running="$running$host:$port $port "; fi
done

while read -r known; do
    after "$label=\"" "$known" || continue
    server=$value
    was_visited "$server" && continue
    case $known in *'found="'*) is_ignored && keep_in_mind && continue ;; esac
    if is_gone "$known"; then :; elif is_ignored; then keep_in_mind; else miss; fi
done <<END
${RSCALER_SERVICES-}
END
if [ $count = 0 ] && [ "$programs" ] && [ ! -r /proc/1/comm ] && find_client; then echo "$hidden_processes" >&2; exit 1; fi
[ $count != 0 ] || echo '# ABSENT'
