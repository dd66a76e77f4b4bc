# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=haproxy title=HAProxy prefix=haproxy label=config clients=haproxy
usual_port=8404 address_example=http://127.0.0.1:PORT/stats

is_server() { case $args in *' -c '* | *' -v'*) return 1 ;; esac }

# The server is its first configuration file. The label `server` is for the servers of its backends.
locate() {
    if option ' -f '; then server=$value; else server=/etc/haproxy/haproxy.cfg; fi
    resolve
}

has_address() { text_of "$server" | grep -qE "^[[:space:]]*bind[[:space:]]+(\*|0\.0\.0\.0|$bare_host)?:$port([[:space:]]|\$)"; }

print_stats() {
    contains "$answer" '# pxname' || return
    printf '%s\n' "$answer" | awk -F , -v own="config=\"$server\"" -v server="$server" '
        function put(name, labels, value) { if (value ~ /^[0-9.]+$/) print "haproxy_" name "{" own labels "} " value }
        function plain(text) { gsub(/[^A-Za-z0-9_.:-]/, "_", text); return "\"" text "\"" }
        function copy(list, i, n, pair, names) {
            n = split(list, names, " ")
            for (i = 1; i <= n; i++) { split(names[i], pair, "="); put(kind "_" pair[2], labels, $at[pair[1]]) }
        }
        sub(/^CurrConns: /, "") { put("process_current_connections", "", $0) }
        sub(/^Maxconn: /, "") { put("process_max_connections", "", $0) }
        sub(/^Uptime_sec: /, "") { put("process_uptime_seconds", "", $0) }
        sub(/^# pxname/, "pxname") { for (i = 1; i <= NF; i++) at[$i] = i; next }
        NF < 50 || $at["type"] == 3 { next }
        {
            kind = $2 == "FRONTEND" ? "frontend" : $2 == "BACKEND" ? "backend" : "server"
            labels = ",proxy=" plain($1) (kind == "server" ? ",server=" plain($2) : "")
            if (seen[kind labels]++) next
            if (++rows > 1500) exit
            # HAProxy also calls a backend down if people have disabled all its servers. `MAINT (resolution)` is a failure of DNS.
            if (kind == "server") { servers[$1]++; disabled[$1] += $at["status"] ~ /^MAINT/ && $at["status"] !~ /resolution/ }
            is_disabled = kind == "backend" && servers[$1] && disabled[$1] == servers[$1]
            if (kind != "frontend") put(kind "_status", labels ",state=\"DOWN\"", $at["status"] ~ /^DOWN/ && !is_disabled)
            # Beyond these, only the state fits into the limits of a reading.
            if (++of_kind[kind] > (kind == "server" ? 100 : 40)) next
            copy("scur=current_sessions slim=limit_sessions")
            for (i = 2; i <= 5; i++) put(kind "_http_responses_total", labels ",code=\"" i "xx\"", $at["hrsp_" i "xx"])
            if (kind == "frontend") { copy("stot=sessions_total bin=bytes_in_total bout=bytes_out_total dcon=denied_connections_total"); next }
            put(kind "_status", labels ",state=\"UP\"", $at["status"] ~ /^(UP|no check)/)
            copy("econ=connection_errors_total eresp=response_errors_total")
            if (kind == "server") { copy("chkfail=check_failures_total"); next }
            copy("qcur=current_queue wretr=retry_warnings_total act=active_servers bck=backup_servers")
            put("backend_response_time_average_seconds", labels, $at["rtime"] / 1000)
            if (at["ttime_max"]) put("backend_max_total_time_seconds", labels, $at["ttime_max"] / 1000)
        }
        END {
            put("up", "", 1)
            if (rows > 1500) print "# SERVER " server " partial - HAProxy " server " is read in part: the limit is 1,500 proxies and servers"
        }'
}

# As a part of a pipeline, sends its input to the socket $1, and prints the answer. The minimal images of RHEL have only Python.
talk() {
    # shellcheck disable=SC2016 # This is Perl.
    if command -v socat >/dev/null; then set -- socat -t $((seconds + 1)) - "UNIX-CONNECT:$1"; elif command -v perl >/dev/null; then
        set -- perl -e 'socket(S, 1, 1, 0) && connect(S, pack("S Z108", 1, shift)) or die "$!\n"; syswrite(S, <STDIN>); print <S>' "$1"
    else
        set -- "$(command -v python3 || echo /usr/libexec/platform-python)" -IS -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
if s.connect_ex(sys.argv[1]): sys.exit("Connection refused")
s.sendall(sys.stdin.buffer.read()); sys.stdout.buffer.write(s.makefile("rb").read())' "$1"
    fi
    exec timeout "$seconds" "$@" 2>&1
}

measure() {
    if [ "$address" ]; then
        guard_port || return
        repeat_refusal && return
        find_url /stats
        fetch "$url;csv" 4194304
        print_stats || report_fetch "shows no statistics at $url. Name the URL of its stats uri"
        page_certificate
        return
    fi
    set --
    # RHEL starts it with a file and a folder.
    rest=${args#* -f } value=$server
    while :; do
        for file in "$value" "$value"/*.cfg; do is_file "$file" && set -- "$@" "$file"; done
        if ! after ' -f ' " $rest" || ! is_path "$value"; then break; fi
        rest=${rest#*-f }
    done
    [ $# != 0 ] || { unread "can't be read: let $(id -un) read that file"; return; }
    socket=
    # shellcheck disable=SC2013 # These paths have no spaces.
    for path in $(text_of "$@" | awk '$1 == "stats" && $2 == "socket" { gsub(/"|^unix@/, "", $3); print $3 }'); do
        # socat would take other characters for further addresses and options.
        is_path "$path" && [ -S "$path" ] && [ -w "$path" ] && socket=$path && break
    done
    if [ -z "$socket" ]; then
        [ "$server" != /etc/haproxy/haproxy.cfg ] || offer_grant
        unread "has no socket for this login. Add this to its section global, and reload: stats socket /run/haproxy-monitor.sock uid $(id -u) mode 600 level user"
        return
    fi
    answer=$(echo 'show info; show stat' | talk "$socket")
    code=$?
    [ $code = 0 ] && print_stats && return
    case $code:$answer in
    124:* | 143:* | 0: | *'Connection refused'*) down "does not answer at $socket" ;;
    127:*) unread "can't be read: install socat" ;;
    *) unread "can't be read: $answer" ;;
    esac
}
