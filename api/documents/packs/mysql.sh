# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=mysql title=MySQL prefix=mysql label=server clients='mariadb mysql'
owners=mysql usual_port=3306 port_beside_socket=3306 has_plain_port=1 needs_login=1 address_example=127.0.0.1:PORT
tab='	'
# Tells the statements of a reading from others of the same account.
mark='/* rscaler */'

# Prints the socket in the option files of its input. With $1, only the groups with that suffix count.
# shellcheck disable=SC2120
socket_in() {
    awk -v suffix="${1-}" '/^\[/ { name = $1; is_own = sub(/^\[(mysqld|mariadbd?|server|client-server)/, "", name) && name == suffix "]" }
        is_own && sub(/^[ \t]*socket[ \t]*=[ \t]*/, "") { sub(/#.*/, ""); sub(/[ \t\r]+$/, ""); gsub(/["\047]/, ""); path = $0 }
        END { print path }'
}

usual_settings() { text_of /etc/my.cnf /etc/my.cnf.d/* /etc/mysql/my.cnf /etc/mysql/*/*.cnf; }

is_server() { case $args in *--bootstrap* | *--initialize* | *--help* | *--version* | *" -V "*) return 1 ;; esac }

# The server is its socket.
locate() {
    if option --socket=; then
        server=$value
    elif option --defaults-file= && is_file "$value"; then
        server=$(text_of "$value" | socket_in)
    elif option --defaults-group-suffix=; then
        server=$(usual_settings | socket_in "$value")
    fi
    if [ -z "$server" ] && [ "$1" = others ]; then
        while read -r path; do
            [ "$path" ] && may_own "$path" && server=$path && break
        done <<END
$(awk -v taken="$running" '$4 == "00010000" && $8 ~ /^\/.*(mysql|maria)/ && $8 !~ /mysqlx/ && !index(taken, " " $8 " ") { print $8 (NF > 8 ? "?" : "") }' /proc/net/unix)
END
        [ "$server" ] || { path=$(usual_settings | socket_in) && may_own "$path" && server=$path; }
        [ "$server" ] || unknown "its socket is not known. Start it with --socket=PATH"
    fi
    [ "$server" ] && resolve
}

has_address() { listens_at_address; }

has_tls() {
    case $args in *--ssl[-_]cert*) return 0 ;; esac
    # Oracle's server makes itself a certificate.
    grep -qsx mysqld "/proc/$pid/comm" && ! command -v mariadb >/dev/null && return
    if option --defaults-file=; then text_of "$value"; else usual_settings; fi | grep -q '^[[:space:]]*ssl[-_]cert'
}

# Runs the statements of its input in the client "$@", which stops at the first error.
run_sql() {
    # A part of a pipeline is a process of its own, so the password stays in here.
    [ -z "$secret" ] || export MYSQL_PWD="$secret"
    MYSQL_TEST_LOGIN_FILE=$logins exec timeout "$seconds" "$@" --batch --skip-table --loose-skip-auto-vertical-output --skip-force --skip-reconnect --unbuffered --comments --local-infile=0 2>&1
}

# No time limit ends a SHOW that waits for a mutex, such as behind STOP SLAVE. So if one of an earlier reading still waits, this
# stops short of it, as if it had timed out. A query of information_schema would save a login, but make a table on the disk.
ask() {
    sessions=$(echo 'SELECT user(); SHOW PROCESSLIST' | run_sql "$@" --skip-column-names) || {
        code=$?
        printf '%s\n' "$sessions" | grep -v "$tab"
        return $code
    }
    stuck=$(printf '%s\n' "$sessions" | awk -F '\t' -v mark="$mark" '
        NF == 1 && sub(/@[^@]*$/, "") { user = $0 }
        $2 == user && $6 > 3 && index($8, mark) == 1 { print $8 }')
    case $stuck in
    '') { status_queries; replication_queries; } | run_sql "$@" --column-names ;;
    *GLOBAL* | *VARIABLES*) return 124 ;;
    *) status_queries | run_sql "$@" --column-names && return 124 ;;
    esac
}

status_queries() {
    cat <<END
SET lock_wait_timeout = $((seconds - 1)) /*M!100108 , max_statement_time = $seconds */ /*!50708 , max_execution_time = ${seconds}000 */;
$mark SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^(Uptime|Ssl_server_not_(after|before)|Threads_(connected|running)|Max_used_connections|Connections|Aborted_(clients|connects)|Questions|Queries|Slow_queries|Bytes_(sent|received)|Prepared_stmt_count|Open_files|Table_locks_waited|Created_tmp_disk_tables|Com_(select|insert|update|delete)|Innodb_(log_waits|num_open_files|row_lock_waits|buffer_pool_(reads|read_requests|bytes_data))|wsrep_(ready|cluster_size))\$';
SELECT @@max_connections, @@max_prepared_stmt_count, @@open_files_limit, @@innodb_buffer_pool_size, @@innodb_force_recovery;
$mark SHOW VARIABLES WHERE Variable_name IN ('port', 'skip_networking', 'datadir', 'ssl_cert');
END
}

# Each version knows some of these.
replication_queries() {
    cat <<END
$mark /*M! SHOW ALL SLAVES STATUS */;
$mark /*!80022 SHOW REPLICA STATUS */;
$mark SHOW SLAVE STATUS;
END
}

# Sets $value to that of the row $1 in the answer.
row() {
    rest_of_line "$1$tab" "$answer"
    value=$rest_of_line
    [ "$value" ]
}

# A handshake without a login would count towards max_connect_errors. So the server tells the dates, and the file tells the names.
certificate() {
    row skip_networking && [ "$value" = OFF ] && row ssl_cert || return 0
    file=$value
    case $file in /*) ;; *) row datadir && file=$value$file ;; esac
    row port
    {
        printf 'subject=%s\n' "${file##*/}"
        [ -z "$address" ] && is_file "$file" && text_of "$file" | certificate_fields
        row Ssl_server_not_after && printf 'notAfter=%s\n' "$value"
        row Ssl_server_not_before && printf 'notBefore=%s\n' "$value"
    } | certificate_series "$value"
}

measure() {
    find_client || { unread "can't be read: install the client mariadb or mysql"; return; }
    is_ours=
    if [ "$address" ]; then
        guard_port || return
        set -- --protocol=tcp --host="$bare_host" --port="$port"
        # From 11.4 on, MariaDB's client verifies by default.
        case $tls:$(timeout 5 "$client" --no-defaults --version) in
        :*MariaDB*) set -- "$@" --skip-ssl-verify-server-cert ;;
        1:*MariaDB*) find_authorities && set -- "$@" --ssl --ssl-verify-server-cert --ssl-ca="$authorities" ;;
        1:*) find_authorities && set -- "$@" --ssl-mode=VERIFY_IDENTITY --ssl-ca="$authorities" ;;
        # Without TLS, Oracle's client needs this for the first login after a restart of the server.
        *) set -- "$@" --loose-get-server-public-key ;;
        esac
    else
        socket=$(readlink -f "$server") || socket=$server
        guard_socket "$socket" || return
        if would_wake "$socket"; then unread "is not read, because a connection would start $activated"; return; fi
        set -- --protocol=socket --socket="$socket"
        is_trusted "$socket" && is_ours=1
    fi
    # The login's option files have a password, which is not for a server that any user has started. It would also replace the secret.
    logins=${MYSQL_TEST_LOGIN_FILE:-~/.mylogin.cnf}
    if [ -z "$is_ours" ] || [ "$secret" ]; then logins=/nonexistent && set -- --no-defaults "$@"; fi
    set -- "$client" "$@" ${account:+"--user=$account"}
    credentials=~/.my.cnf
    repeat_refusal && return
    answer=$(ask "$@")
    code=$?
    case $code:$answer in 143:* | *'ERROR 1205'* | *'ERROR 1969'* | *'ERROR 3024'*) code=124 ;; esac
    # MariaDB's client repeats a statement that has failed.
    case $answer in *"${nl}Uptime$tab"*) ;; *ERROR*) answer=ERROR${answer#*ERROR} ;; esac
    case $answer in *Uptime*)
        ! wants_certificate || certificate
        printf '%s\n' "$answer" | awk -F '\t' -v code=$code -v own="server=\"$server\"" '
            function put(name, labels, value) { if (value ~ /^[0-9.]+$/) print "mysql_" name "{" own labels "} " value }
            function plain(text) { gsub(/[^A-Za-z0-9_.:-]/, "_", text); return text }
            /^ERROR/ && !/^ERROR 1064/ { is_cut_short = 1 }
            /^ERROR/ { next }
            /^[*<+|]/ { is_strange = 1 }
            /^(Variable_name|@@)/ || /_IO_Running\t/ {
                for (n = 0; n < NF; n++) { name = tolower($(n + 1)); sub(/replica/, "slave", name); sub(/source/, "master", name); head[n + 1] = name }
                next
            }
            head[1] == "variable_name" && NF == 2 && !/^(port|skip_networking|datadir|ssl_cert)\t/ {
                name = tolower($1)
                if (sub(/^com_/, "", name)) put("global_status_commands_total", ",command=\"" name "\"", $2)
                else put("global_status_" name, "", $2 == "ON" ? 1 : $2 == "OFF" ? 0 : $2)
            }
            head[1] ~ /^@@/ && NF == n { for (i = 1; i <= n; i++) put("global_variables_" substr(head[i], 3), "", $i) }
            NF > 30 && NF == n {
                for (i = 1; i <= n; i++) of[head[i]] = $i
                labels = ",master_host=\"" plain(of["master_host"]) "\",channel_name=\"" plain(of["channel_name"] of["connection_name"]) "\""
                if (seen[labels]++ || ++channels > 50) next
                put("slave_status_slave_io_running", labels, of["slave_io_running"] == "Yes")
                put("slave_status_slave_sql_running", labels, of["slave_sql_running"] == "Yes")
                put("slave_status_master_server_id", labels, of["master_server_id"])
                put("slave_status_seconds_behind_master", labels, of["seconds_behind_master"])
                put("slave_status_sql_delay", labels, of["sql_delay"])
                stopped += of["slave_io_running"] != "Yes" || of["slave_sql_running"] != "Yes"
                if (of["seconds_behind_master"] - of["sql_delay"] > lag) lag = of["seconds_behind_master"] - of["sql_delay"]
            }
            END {
                put("up", "", 1)
                if (is_cut_short || code == 124) exit
                if (is_strange || !n) exit 1
                put("replica_stopped_channels", "", stopped + 0)
                put("replica_lag_seconds", "", lag + 0)
            }' || { partial "answers in a form that is not understood. Remove the options for the output from ~/.my.cnf"; return; }
        ;;
    esac
    case $code:$answer in
    124:*) case $answer in *Uptime*) partial "is too slow to be read" ;; *) down "does not answer within $seconds s" ;; esac ;;
    *'ERROR 1227'*)
        if [ "$is_ours" ] && [ -z "$account" ]; then
            offer_grant
            partial "hides its replication. Root can allow that: rscaler services grant $this_host"
        else
            partial "hides its replication. Grant its user REPLICATION CLIENT, or in MariaDB from 10.5.9 on SLAVE MONITOR"
        fi ;;
    0:*Uptime* | *Uptime*'ERROR 1064'*) ;;
    *Uptime*) partial "is read in part: ${answer##*"$nl"}" ;;
    # MySQL 8.4 may answer an unknown user with 1524.
    *'ERROR 1045'* | *'ERROR 1698'* | *'ERROR 1524'*)
        if [ "$secret" ]; then refused "refuses the login of its entry: $answer"; elif [ "$address$account" ]; then
            refused "wants a login: $(naming "$server" "$with_login")"
        elif [ "$is_ours" ]; then
            offer_grant
            refused "refuses the login. Root can make an account: rscaler services grant $this_host. Or name one: $(naming "$server" "$with_login")"
        else
            refused "refuses the login, and gets no password because another user owns its socket. Give $(id -un) an account that logs in by the socket"
        fi ;;
    # The other problems of access: rights and syntax (42000), a host that is blocked or not allowed, a locked account, an expired password,
    # a demand for TLS, an unknown variable, and the client's own errors about TLS, plugins and the permissions of the socket.
    *'(42000)'* | *' 1129 '* | *' 1130 '* | *'ERROR 1251'* | *'ERROR 18'[26][02]* | *'ERROR 3118'* | *'ERROR 3159'* | *'ERROR 3955'* | *'ERROR 415'[01]* | \
        *'ERROR 1193'* | *'ERROR 2026'* | *'ERROR 2059'* | *'ERROR 2061'* | *'(13)'*) refused "can't be read: $answer" ;;
    *'ERROR '[0-9]*) down "does not answer: $answer" ;;
    # The client has not got as far as the server.
    *) unread "can't be read: $answer" ;;
    esac
}
