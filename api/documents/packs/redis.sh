# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=redis title=Redis prefix=redis label=server clients='redis-cli valkey-cli redis6-cli'
owners='redis valkey redis6' usual_port=6379 has_plain_port=1 address_example=127.0.0.1:PORT

is_server() { case $args in *'[sentinel]'* | *--sentinel* | *--version* | *" -v "* | redis-rdb-* | redis-aof-*) return 1 ;; esac }

# The server is the address in its process title.
locate() {
    server=${args#* }
    case $server in
    unixsocket:*) server=${server#*:} server=${server%"${server##*[! ]}"} server=${server% \[cluster\]}; resolve && return ;;
    esac
    server=${server%% *}
    case $server in
    '*':* | 0.0.0.0:* | :::*) server=127.0.0.1:${server##*:} ;;
    *:[0-9]*) ;;
    *) guess "$1" ;;
    esac
}

has_address() { listens_at_address; }

# With `set-proc-title no`, only its arguments and its file tell where it may listen.
guess() {
    [ "$1" = others ] || return 1
    is_guess=1 settings=
    is_file "$server" && settings=$(text_of "$server" | awk '{ gsub(/["\r]/, "") } $1 ~ /^(port|unixsocket)$/ { of[$1] = NF > 2 ? "?" : $2 }
        END { for (name in of) printf " --%s %s ", name, of[name] }')
    option ' --port ' || after ' --port ' "$settings" || value=6379
    server=127.0.0.1:$value
    if [ "$value" = 0 ]; then
        server=
        if option ' --unixsocket ' || after ' --unixsocket ' "$settings"; then server=$value; fi
    fi
    case $server in /* | 127.0.0.1:*) was_visited "$server" || return 0 ;; esac
    unknown "its address is not known. Start it with set-proc-title yes"
}

# Each server has its own file, so that none gets the password of another. Its second line has further options of the client.
read_credentials() {
    unset password
    file=.redis/$server password='' options=''
    case $server in */*) file=.redis/$(printf %s "$server" | tr / %) ;; esac
    credentials=~/$file
    is_file "$credentials" && { read -r password && read -r options; } <"$credentials"
    if [ "$secret" ]; then password=$secret; fi
}

has_tls() {
    read_credentials
    case "$args $options" in *--tls*) return 0 ;; esac
    text_of /etc/redis.conf /etc/redis*/*.conf /etc/valkey/*.conf | grep -qE '^[[:space:]]*tls-port[[:space:]]+[1-9]'
}

ask() (
    [ "$password" ] && export REDISCLI_AUTH="$password"
    find_client || exit 127
    [ -z "$account" ] || set -- --user "$account" "$@"
    if [ "$tls" ] && find_authorities; then set -- --tls --sni "$bare_host" --cacert "$authorities" "$@"; fi
    # shellcheck disable=SC2086 # There are several options.
    set -- $options "$@"
    case $server in /*) set -- -s "$server" "$@" ;; *) set -- -h "$bare_host" -p "$port" "$@" ;; esac
    timeout "$seconds" "$client" "$@" 2>&1
)

# Redis logs each handshake that fails, so none is begun without the client certificate that it wants.
certificate() {
    set --
    after '--cert ' "$options" && set -- -cert "$value"
    after '--key ' "$options" && set -- "$@" -key "$value"
    case $options${tls:+--tls} in *--tls*)
        after ' -p ' " $options" || value=${server##*:}
        shake_hands "$value" "$@"
        return ;;
    esac
    # It may have TLS on a second port.
    listeners | grep -qv ":${server##*:}\$" || return 0
    key=config,$(login_key) settings=ERR
    is_paused "$key" || settings=$(ask CONFIG GET 'tls-*' | tr '\n' ' ')
    case $settings in ERR* | NOPERM*) echo "# REFUSED $key" ;; esac
    after 'tls-port ' "$settings" && [ "$value" != 0 ] || return 0
    tls_port=$value
    if [ $# != 0 ] || { after 'tls-auth-clients ' "$settings" && [ "$value" != yes ]; }; then
        shake_hands "$tls_port" "$@"
    elif after 'tls-cert-file ' "$settings" && is_path "$value" && is_file "$value"; then
        text_of "$value" | certificate_fields | certificate_series "$tls_port"
    else
        partial "hides the certificate of port $tls_port. Let $(id -un) read its tls-cert-file, or write --cert FILE --key FILE into the second line of ~/$file"
    fi
}

# A server drops a client that lacks TLS or a certificate, just as a proxy does whose server is dead. Only a handshake tells them apart.
wants_other_tls() {
    case $server:$answer in /* | *'max number of clients'* | *BUSY*) return 1 ;; esac
    case ${tls:+--tls}$options in
    *--tls*) timeout 3 openssl s_client -connect "$host:$port" </dev/null 2>/dev/null | grep -q '^Requested Signature' ;;
    *) password='' account='' ask --tls PING | grep -qE 'certificate|PONG|NOAUTH' ;;
    esac
}

# Whether the guessed address can be that of the process. Another program may listen there.
is_plausible() {
    case $server in /*) may_own "$server" ;; *) listens_on "${server##*:}" && ! would_wake "${server##*:}" ;; esac
}

measure() {
    case $address:$server in
    :/*) guard_socket "$server" || return ;;
    :*)
        is_own "$server" || { unread "is not read: that is no IP address of this host"; return; }
        port=${server##*:} host=${server%:*} bare_host=${server%:*}
        ;;
    esac
    if [ "$is_guess" ] && ! is_plausible; then
        is_refused=1
        unread "is a guess, and its process does not listen there. Start it with set-proc-title yes"
        return
    fi
    read_credentials
    # No process vouches for an address, so there the password of the file is guarded too.
    case $server in /*) ;; *) guard_port "${address:+$password}" || return ;; esac
    repeat_refusal && return
    # A server may refuse the password, and still answer to its default user.
    [ "$password" ] && key=password,$(login_key) && is_paused "$key" && echo "# REFUSED $key" && password=
    answer=$(ask INFO)
    code=$?
    case $answer in *'AUTH failed'*uptime_in_seconds:*) echo "# REFUSED password,$(login_key)" && password= ;; esac
    case $code:$answer in
    0:*uptime_in_seconds:*) printf '%s\n' "$answer" | awk -F '[:,=\r]' -v own="server=\"$server\"" '
        function put(name, labels, value) { if (value ~ /^-?[0-9.]+$/) print "redis_" name "{" own labels "} " value }
        function plain(text) { gsub(/[^A-Za-z0-9_.-]/, "_", text); return "\"" text "\"" }
        /^db[0-9]+:/ && ++databases <= 16 { put("db_keys", ",db=" plain($1), $3); put("db_keys_expiring", ",db=" plain($1), $5) }
        # Redis lists an error only once it has happened.
        /^# Errorstats/ { refusals = 0 }
        /^errorstat_OOM:/ { refusals = $3 }
        { info[$1] = $2 == "ok" || $2 == "up" ? 1 : $2 == "err" || $2 == "down" ? 0 : $2 }
        END {
            n = split("uptime_in_seconds connected_clients blocked_clients connected_slaves maxclients=config_maxclients " \
                "used_memory=memory_used_bytes used_memory_rss=memory_used_rss_bytes maxmemory=memory_max_bytes " \
                "total_system_memory=total_system_memory_bytes loading=loading_dump_file rdb_changes_since_last_save " \
                "rdb_last_save_time=rdb_last_save_timestamp_seconds rdb_last_bgsave_status aof_enabled aof_last_write_status " \
                "total_connections_received=connections_received_total rejected_connections=rejected_connections_total " \
                "total_commands_processed=commands_processed_total total_net_input_bytes=net_input_bytes_total " \
                "total_net_output_bytes=net_output_bytes_total expired_keys=expired_keys_total evicted_keys=evicted_keys_total " \
                "keyspace_hits=keyspace_hits_total keyspace_misses=keyspace_misses_total master_link_status=master_link_up", names, " ")
            for (i = 1; i <= n; i++) { last = split(names[i], name, "="); put(name[last], "", info[name[1]]) }
            put("instance_info", ",role=" plain(info["role"]) ",redis_version=" plain(info["redis_version"]) ",maxmemory_policy=" plain(info["maxmemory_policy"]), 1)
            put("replica_cut_off", "", info["role"] == "slave" && info["master_link_status"] != 1)
            put("errors_total", ",err=\"OOM\"", refusals)
            put("up", "", 1)
        }'
        ! wants_certificate || certificate ;;
    124:* | 143:*) down "does not answer within $seconds s${tls:+. Is that its port for TLS?}" ;;
    127:*) unread "can't be read: install redis-cli or valkey-cli" ;;
    *NOAUTH* | *WRONGPASS*)
        if [ "$secret" ]; then refused "refuses the user or the password of its entry"; else
            [ -z "$is_contained" ] || [ -z "$is_fleeting" ] || set -- "$address_example"
            refused "wants its password: $(naming "${1:-$server}" ' --password-secret SECRET')"
        fi ;;
    *'Permission denied'*)
        unread "has a socket that $(id -un) may not use. Set unixsocketperm 660, add the login to the group $(stat -Lc %G -- "$server" 2>/dev/null || echo "of its folder"), and run rscaler test-connection $this_host" ;;
    *'protected mode'*) refused "is in protected mode, and answers only on its own loopback. Give it a password" ;;
    *NOPERM*) refused "refuses INFO: give the user +info with ACL SETUSER" ;;
    *'unknown command'* | *[Cc]ertificate* | *'private key'* | *'nrecognized option'* | *'wrong version'*) refused "can't be read: $answer" ;;
    *'Connection refused'*)
        is_refused=1
        if [ "$is_guess" ]; then unread "is a guess, and refuses connections. Start it with set-proc-title yes"; else down "refuses connections: $answer"; fi ;;
    *)
        if wants_other_tls; then
            refused "can't be read. If it has TLS: $(naming "$server" ' --tls'). Other options of redis-cli, such as --cert, go into the second line of ~/$file. It says: $answer"
        else
            down "does not answer: $answer"
        fi ;;
    esac
}
