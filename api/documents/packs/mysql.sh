# shellcheck shell=sh disable=SC2034,SC2154 # servers.sh follows.
title=MySQL programs='mariadbd|mysqld' client=mysql prefix=mysql label=server

socket_in() {
    awk '/^\[/ { is_own = /^\[(mysqld|mariadbd?|server|client-server)\]/ }
        is_own && sub(/^[ \t]*socket[ \t]*=[ \t]*/, "") { sub(/#.*/, ""); sub(/[ \t\r]+$/, ""); gsub(/["\047]/, ""); path = $0 }
        END { print path }'
}

# The server is its socket.
locate() {
    case $args in *--bootstrap* | *--initialize* | *--help* | *--version* | *" -V "*) return ;; esac
    if option --socket=; then
        server=$value
    elif option --defaults-file= && is_file "$value"; then
        server=$(text_of "$value" | socket_in)
    fi
    if [ -z "$server" ] && [ "$1" = others ]; then
        server=$(awk -v taken="$running" '$4 == "00010000" && $8 ~ /^\/.*(mysql|maria)/ && $8 !~ /mysqlx/ && !index(taken, " " $8 " ") { print $8 (NF > 8 ? "?" : ""); exit }' /proc/net/unix)
        [ "$server" ] || server=$(cat /etc/my.cnf /etc/my.cnf.d/* /etc/mysql/my.cnf /etc/mysql/*/*.cnf 2>/dev/null | socket_in)
        [ "$server" ] || unknown "its socket is not known. Start it with --socket=PATH"
    fi
    [ "$server" ] && resolve
}

measure() {
    set -- mysql
    command -v mariadb >/dev/null && set -- mariadb
    # The login's password is not for a server that any user has started.
    socket=$(readlink -f "$server") || socket=$server
    logins=${MYSQL_TEST_LOGIN_FILE:-~/.mylogin.cnf}
    is_trusted "$socket" mysql || { logins=/nonexistent && set -- "$1" --no-defaults; }
    # Each version knows some of the last three statements.
    answer=$(MYSQL_TEST_LOGIN_FILE=$logins timeout 5 "$@" --protocol=socket --socket="$socket" --batch --force --local-infile=0 2>&1 <<'END'
SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^(Uptime|Threads_(connected|running)|Max_used_connections|Connections|Aborted_(clients|connects)|Questions|Queries|Slow_queries|Bytes_(sent|received)|Prepared_stmt_count|Open_files|Table_locks_waited|Created_tmp_disk_tables|Com_(select|insert|update|delete)|Innodb_(log_waits|num_open_files|row_lock_waits|buffer_pool_(reads|read_requests|bytes_data))|wsrep_(ready|cluster_size))$';
SELECT @@max_connections, @@max_prepared_stmt_count, @@open_files_limit, @@innodb_buffer_pool_size, @@innodb_force_recovery;
SHOW ALL SLAVES STATUS;
SHOW SLAVE STATUS;
SHOW REPLICA STATUS;
END
    )
    code=$?
    case $answer in *Uptime*)
        printf '%s\n' "$answer" | awk -F '\t' -v own="server=\"$server\"" '
            function put(name, labels, value) { if (value ~ /^[0-9.]+$/) print "mysql_" name "{" own labels "} " value }
            function plain(text) { gsub(/[^A-Za-z0-9_.:-]/, "_", text); return text }
            /^ERROR 1227/ { is_denied = 1 }
            /^ERROR/ { next }
            /^(Variable_name|@@)/ || /_IO_Running\t/ {
                for (n = 0; n < NF; n++) { name = tolower($(n + 1)); sub(/replica/, "slave", name); sub(/source/, "master", name); head[n + 1] = name }
                next
            }
            head[1] == "variable_name" && NF == 2 {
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
                if (is_denied) exit
                put("replica_stopped_channels", "", stopped + 0)
                put("replica_lag_seconds", "", lag + 0)
            }'
        ;;
    esac
    case $code:$answer in
    124:* | 143:*) case $answer in *Uptime*) incomplete "is too slow to be read" ;; *) down "does not answer within 5 s" ;; esac ;;
    127:*) unread "can't be read: install the client mariadb or mysql" ;;
    *'ERROR 1227'*) incomplete "hides its replication. Run: $(advice "$1" grant)" ;;
    *Uptime*) ;;
    *'ERROR 1045'* | *'ERROR 1698'*)
        if [ $# = 1 ]; then unread "refuses the login. Put a user and a password into ~/.my.cnf, or run: $(advice "$1" create)"; else
            unread "refuses the login, and gets no password because another user owns its socket. Run: $(advice "$1" create)"
        fi ;;
    *'ERROR 1040'* | *'ERROR 2013'* | *'ERROR 2002'*'(111)'* | *'ERROR 2002'*'(2)'*) down "refuses connections: $answer" ;;
    *) unread "can't be read: $answer" ;;
    esac
}

advice() {
    user="'$(id -un)'@localhost" plugin=auth_socket right='REPLICATION CLIENT' create=''
    [ "$1" = mariadb ] && plugin=unix_socket right='SLAVE MONITOR'
    [ "$2" = create ] && create="CREATE USER $user IDENTIFIED WITH $plugin; "
    echo "sudo $1 -S $server -e \"${create}GRANT $right ON *.* TO $user\""
}
