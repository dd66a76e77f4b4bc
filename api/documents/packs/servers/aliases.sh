# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# A server has one row. If a named address certainly leads to a server that was found, the server is read only under that name.
has_engine_hung=
# Whether the database $pid listens at $host and $port.
listens_at_address() {
    case $host:$port in
    "$server" | "127.0.0.1:$server") ;;
    # Most logins see only which user listens. That is enough for the expected port of the host's only server.
    *:"${server##*:}" | *:"${port_beside_socket-}") [ "$host_pids" = " $pid" ] || [ "$(held_sockets)" ] || return 1 ;;
    *) [ "$(held_sockets)" ] || return 1 ;;
    esac
    listeners "$host" | grep -qxF "$host:$port"
}
# Whether the container of $pid publishes a port of its server at $host and $port. If the login can't tell, $alias is added to $doubt.
is_published_at_address() {
    if [ -z "$has_engine_hung$doubt$published" ]; then
        published=$(list_published 2>/dev/null </dev/null && echo end)
        # One wait for each container would use up the time of the reading.
        [ $? != 124 ] || has_engine_hung=1
    fi
    case $published in *end) ;; *) doubt="$doubt or $alias"; return 1 ;; esac
    case $bare_host in *:*) any=:: ;; *) any=0.0.0.0 ;; esac
    for inner in $(listeners 0.0.0.0 | sed 's/.*://'); do
        printf '%s\n' "$published" | tr -d '[]' | grep -qxF -e "$inner/tcp -> $bare_host:$port" -e "$inner/tcp -> $any:$port" && return
    done
    return 1
}
# Sets $alias to the named address that leads to the server $pid.
find_alias() {
    published=
    read -r own_name </proc/sys/kernel/hostname
    while read -r alias alias_entry; do
        if [ "$alias_entry" = ignore ] || ! split_address "$alias"; then continue; fi
        # Other names are not looked up, because that may take long.
        if [ "${host%%.*}" = "${own_name%%.*}" ]; then
            host=$(timeout 3 getent ahostsv4 "$host" 2>/dev/null | awk 'NR == 1 { print $1 }')
            bare_host=$host
        fi
        [ "$host:$port" != "$address" ] || return 0
        is_own "$host:$port" || continue
        if [ "$is_contained" ]; then is_published_at_address; else has_address; fi && return
    done <<END
$RSCALER_SERVERS
END
    return 1
}
# Whether a person has ignored $server under the name that it had in the last reading.
is_ignored_as_alias() {
    was_named && after "$label=\"" "$(printf '%s\n' "$RSCALER_SERVICES" | grep -F "found=\"$server\"")" || return 1
    contains "$nl${RSCALER_SERVERS-}$nl" "$nl$value ignore$nl"
}
# Leaves the server $pid to its $alias, which gets its unit and its container, as if the last reading had noted them.
hand_over() {
    RSCALER_SERVICES="service_info{$label=\"$alias\",found=\"$server\",name=\"$unit\",named=\"true\"${container:+,container=\"$container\"}}$nl${RSCALER_SERVICES-}"
    ! command -v upstreams >/dev/null || [ "$is_contained" ] || upstreams
}
