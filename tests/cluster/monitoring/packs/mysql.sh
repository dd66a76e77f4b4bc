# shellcheck shell=bash disable=SC2034,SC2154 # machine.sh comes first.
small=(--user=mysql --tmpdir=/run/mysqld --innodb-log-file-size=4M --innodb-buffer-pool-size=16M --innodb-use-native-aio=0 --max-connections=10)
install -d -o mysql /run/mysqld /srv/one
mariadb-install-db --datadir=/srv/one --skip-test-db "${small[@]}" >/dev/null
cp -a /srv/one /srv/two
sql() { mariadb -S "/run/mysqld/$1.sock" -e "$2"; }
# has_sessions COUNT CONDITION: counts the other sessions of the first server.
has_sessions() { [ "$(mariadb -Ne "SELECT count(*) FROM information_schema.processlist WHERE id != connection_id() AND $2")" = "$1" ]; }
# hold SERVER STATEMENT: runs it in a session that then stays idle. Adds the client to $held.
hold() {
    rm -f answer
    mariadb -S "/run/mysqld/$1.sock" --unbuffered < <(echo "$2; SELECT 'done';" && exec sleep infinity) >answer &
    held+=($!)
    soon grep 'done' answer
}
release() {
    stop "${held[@]}"
    held=()
}

expect '' '^# ABSENT$'
make_certificate mysql 3306
# Like Debian's unit, this names no socket.
/usr/sbin/mariadbd --datadir=/srv/one --log-bin=log --server-id=1 --ssl-cert=/srv/tls.crt --ssl-key=/srv/tls.key "${small[@]}" 2>/dev/null &
soon sql mysqld 'DO 1'
# The server counts a refused login only after it has answered the client.
aborted() { soon has_sessions 0 true && sql mysqld "SHOW GLOBAL STATUS LIKE 'Aborted%'"; }
keeps aborted search '^# FOUND /run/mysqld/mysqld.sock$' '^# TLS$'
expect '' 'INCOMPLETE MySQL /run/mysqld/mysqld.sock refuses the login' '^mysql_up.* NaN$'
keeps aborted paused expect '' 'INCOMPLETE .* refuses the login' '^mysql_up.* NaN$'
user=root expect '' '^mysql_up.* 1$' '!INCOMPLETE'
look
# An account at localhost would take the logins of this one.
sql mysqld "CREATE USER 'packs-ops'@'%' IDENTIFIED BY 'own'"
if grant mysql; then false; fi
mariadb -u packs-ops -pown -e 'DO 1'
# One with a password keeps it, so the grant can't let the login in, and says so.
sql mysqld "RENAME USER 'packs-ops'@'%' TO 'packs-ops'@localhost"
if grant mysql; then false; fi
mariadb -u packs-ops -pown -e 'DO 1'
sql mysqld "DROP USER 'packs-ops'@localhost"
grant mysql
expect '' '^mysql_up.* 1$' 'threads_connected' 'commands_total.*"select"' 'variables_max_connections.* 10$' '!INCOMPLETE'
keeps aborted expect '' "$ends" "$begins" '!status_port'
chown mysql tls.crt
chmod 600 tls.crt
expect '' "^ssl_cert_not_after.*cn=\"tls.crt\".* ${ends##* }"
sql mysqld "CREATE USER monitor@'127.0.0.1' IDENTIFIED BY 'a \"b'; GRANT SLAVE MONITOR ON *.* TO monitor@'127.0.0.1'"
named 127.0.0.1 monitor 'a "b' expect '' '^mysql_up.*"127.0.0.1"} 1$' '!INCOMPLETE'
user=root trusting named 127.0.0.1 monitor 'a "b' expect '' '^mysql_up.*"127.0.0.1"} 1$' '^ssl_cert_not_after' '!server="/run/mysqld/mysqld.sock'
named 127.0.0.1 monitor wrong expect '' 'INCOMPLETE MySQL 127.0.0.1 refuses the login of its entry' '!wrong'
with rscaler_tls_0=1 named 127.0.0.1 monitor 'a "b' expect '' 'INCOMPLETE MySQL 127.0.0.1 .*ERROR 2026'
named 127.0.0.1:1 monitor '' expect mysql-down "INCOMPLETE MySQL 127.0.0.1:1 does not answer"
sql mysqld "ALTER USER 'packs-ops'@localhost ACCOUNT LOCK"
expect '' '^# REFUSED .*account is locked'
sql mysqld "ALTER USER 'packs-ops'@localhost ACCOUNT UNLOCK"

disk_tables() { sql mysqld "SHOW GLOBAL STATUS LIKE 'Created_tmp_disk_tables'"; }
keeps disk_tables expect '' '^mysql_up.* 1$'

for _ in {1..9}; do hold mysqld 'DO 1'; done
expect mysql-connections 'threads_connected.* 10$'
for _ in 1 2; do mariadb -e 'DO sleep(600)' &>/dev/null & done
expect mysql-down '^# SERVER .* down .*Too many connections' '!REFUSED'
pkill -f 'DO sleep' -P $$
release
soon has_sessions 0 true

# Like the units of instances, this names only a group of options.
printf '[mariadbd.two]\nsocket = /run/mysqld/two.sock\n' >/etc/mysql/mariadb.conf.d/99-two.cnf
/usr/sbin/mariadbd --defaults-group-suffix=.two --datadir=/srv/two --pid-file=/run/mysqld/two.pid --port=3307 --server-id=2 "${small[@]}" 2>/dev/null &
replica=$!
in_cgroup $replica /system.slice/system-mariadb.slice/mariadb@two.service
soon sql two "CREATE USER 'packs-ops'@localhost IDENTIFIED BY 'secret'"
printf '[client]\npassword=secret\n' >/srv/ops/.my.cnf
expect '' 'INCOMPLETE .*two.sock hides its replication' '^service_info.*two.sock.*mariadb@two' '!replica_stopped.*two' 'threads_connected.*mysqld.sock.* 1$'
grant mysql
sql mysqld "CREATE USER copier@'127.0.0.1'; GRANT REPLICATION SLAVE ON *.* TO copier@'127.0.0.1'; RESET MASTER; CREATE DATABASE shop; CREATE TABLE shop.t (a int)"
sql two "CHANGE MASTER TO master_host='127.0.0.1', master_user='copier'; START SLAVE"
expect '' 'slave_io_running.*two.* 1$' 'seconds_behind_master.* 0$' '!INCOMPLETE'
soon sql two 'DO (SELECT count(*) FROM shop.t)'
hold two 'LOCK TABLES shop.t READ'
sql mysqld 'INSERT INTO shop.t VALUES (1)'
expect mysql-replica-lag 'replica_lag_seconds.*two.* [1-9][0-9]*$'
release
sql two 'STOP SLAVE'
expect mysql-replica-stopped 'slave_sql_running.* 0$'
# The login's options for the looks of the output don't matter, and an answer that is not understood gives no zeros.
printf '[mysql]\nauto-vertical-output\ntable\nskip-column-names\n' >>/srv/ops/.my.cnf
expect mysql-replica-stopped 'slave_sql_running.* 0$' '!INCOMPLETE'
SCRIPT=${SCRIPT/ALL SLAVES STATUS \*\/;/ALL SLAVES STATUS *\/\\\\G} expect '' 'INCOMPLETE .*two.sock .*not understood' '!replica_stopped.*two'
stop $replica
expect mysql-down '^mysql_up.*two.* 0$' '^mysql_up.*mysqld.sock.* 1$'

# The stuck statements come last, because MariaDB can take seconds to kill one that sleeps.
reading=
# Another slow statement of the account does not matter.
setpriv --reuid packs-ops mariadb -e 'SHOW GLOBAL STATUS WHERE sleep(600)' &>/dev/null &
soon has_sessions 1 "state = 'User sleep' AND time > 3"
expect '' '^mysql_up.* 1$' '!INCOMPLETE'
# No reading queues up behind an earlier one that still waits. From here on, a statement counts as stuck at once.
SCRIPT=${SCRIPT/\$6 > 3/\$6 >= 0}
patient=${SCRIPT/max_statement_time = 5/max_statement_time = 0}
patient=${patient/timeout 5/timeout 600}
SCRIPT=${patient/SHOW ALL SLAVES STATUS/DO sleep(600)} look &
soon has_sessions 2 "state = 'User sleep'"
expect '' '^mysql_up.* 1$' 'is too slow to be read' '!replica_lag'
SCRIPT=${patient/STATUS WHERE/STATUS WHERE sleep(600) OR} look &
soon has_sessions 3 "state = 'User sleep'"
expect mysql-down 'does not answer'
