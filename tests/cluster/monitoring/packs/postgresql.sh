# shellcheck shell=bash disable=SC2034,SC2154 # machine.sh comes first.
for folder in /etc/postgresql /var/lib/postgresql; do mount -t tmpfs -o "mode=755,uid=$(id -u postgres)" none $folder; done
for version in /usr/lib/postgresql/*; do bin=$version/bin version=${version##*/}; done
data=/var/lib/postgresql/$version
as_postgres() { setpriv --reuid postgres --regid postgres --init-groups "$@"; }
sql() { as_postgres "$bin/psql" -Xq -p "${port:-5433}" -c "$1" >/dev/null; }

expect '' '^# ABSENT$'
make_certificate postgres 5433
pg_createcluster "$version" main -p 5433 -o max_connections=13 -o fsync=off -o log_connections=on \
    -o ssl=on -o ssl_cert_file=/srv/tls.crt -o ssl_key_file=/srv/tls.key --start -- --no-sync >/dev/null
log=/var/log/postgresql/postgresql-$version-main.log
connections() { grep -c 'connection received' "$log"; }
complaints() { grep -cE 'FATAL|could not|incomplete' "$log"; }
keeps connections search '^# FOUND 5433$' '^# TLS$'
expect '' 'INCOMPLETE PostgreSQL 5433 has no role' '^pg_up.* NaN$'
keeps connections paused expect '' 'INCOMPLETE PostgreSQL 5433 has no role' '^pg_up.* NaN$' '^# REFUSED 5433,'
user=root expect '' '^pg_up.*5433.* 1$' '!INCOMPLETE'
look
grant postgresql
expect '' '^pg_up.*5433.* 1$' '^pg_stat_database_xact_commit.*datname="postgres"' '!INCOMPLETE'
keeps complaints expect '' "$ends" "$begins"

# A locked view keeps no session of the pack. A locked catalog stops a login before it has a time limit, and keeps only that one.
has_sessions() { [ "$(pgrep -cf '^postgres: .*packs-ops')" = "$1" ]; }
lock() {
    as_postgres "$bin/psql" -p 5433 -c BEGIN -c "LOCK $1" -c 'SELECT pg_sleep(600)' &>/dev/null &
    soon pgrep -f '^postgres: .*postgres postgres .*SELECT'
    holder=$(pgrep -f '^postgres: .*postgres postgres .*SELECT')
}
unlock() { kill "$holder" && soon are_gone "$holder"; }
lock pg_locks
SCRIPT=${SCRIPT/4500ms/200ms} expect postgresql-down 'does not answer'
soon has_sessions 0
unlock
lock pg_class
look &
soon pgrep -f '^postgres: .*packs-ops.* waiting'
expect postgresql-down 'a login waits for a lock'
has_sessions 1
unlock
wait $!
sql 'REVOKE pg_monitor FROM "packs-ops"'
expect '' 'INCOMPLETE .*GRANT pg_monitor'
follow_advice
# A server at an address, with a password that a shell would not like.
sql "CREATE ROLE monitor LOGIN PASSWORD 'a \"\$(b)' IN ROLE pg_monitor"
# shellcheck disable=SC2016 # It is text.
named 127.0.0.1:5433 monitor 'a "$(b)' expect '' '^pg_up.*"127.0.0.1:5433"} 1$' '!server="5433"' '!INCOMPLETE'
# shellcheck disable=SC2016
trusting named 127.0.0.1:5433 monitor 'a "$(b)' expect '' '^pg_up.*"127.0.0.1:5433"} 1$' '^ssl_cert_not_after' '!INCOMPLETE'
named 127.0.0.1:5433 monitor wrong expect '' 'INCOMPLETE PostgreSQL 127.0.0.1:5433 refuses the login of its entry' '!wrong'
# shellcheck disable=SC2016
named 127.0.0.1:5433/nowhere monitor 'a "$(b)' expect '' 'INCOMPLETE .*has no database nowhere'
# shellcheck disable=SC2016
with rscaler_tls_0=1 named localhost:5433 monitor 'a "$(b)' expect '' 'INCOMPLETE PostgreSQL localhost:5433 .*certificate' '^pg_up.*localhost.* NaN$'
named 5433 monitor wrong expect '' 'INCOMPLETE .*takes no password at its socket.*add postgresql 127.0.0.1:5433'
# A pooler gives the session to another client next, which must not inherit its settings.
sql "ALTER ROLE monitor PASSWORD 'plain'; ALTER ROLE monitor SET search_path = shop"
SCRIPT=${SCRIPT/COMMIT;/COMMIT; SELECT \'pg_\' || current_setting(\'search_path\') || chr(123) || :\'labels\' || chr(125) || \' 1\';} \
    named 127.0.0.1:5433 monitor plain expect '' '^pg_shop.*127.0.0.1:5433'
named 127.0.0.1:5434 monitor '' expect postgresql-down "INCOMPLETE PostgreSQL 127.0.0.1:5434 does not answer"
expect '' '!127.0.0.1'
sql 'CREATE DATABASE "a""b\c"'
expect '' 'datname="a\\"b\\\\c"' '!INCOMPLETE'

# The owner of a server chooses what it answers, but can't speak for another.
sql "SET allow_system_table_mods = on; ALTER VIEW pg_locks RENAME TO real_locks;
    CREATE VIEW pg_catalog.pg_locks AS SELECT E'a\"} 1\\npg_up{server=\"1\"} 0\\nforged{a=\"' AS mode; GRANT SELECT ON pg_locks TO public"
expect '' '^pg_locks_count.*mode="a"' '!server="1"' '!forged'
sql "SET allow_system_table_mods = on; DROP VIEW pg_locks; ALTER VIEW real_locks RENAME TO pg_locks"

for _ in {1..9}; do as_postgres "$bin/psql" -p 5433 -c 'SELECT pg_sleep(600)' &>/dev/null & done
expect 'postgresql-connections postgresql-long-transaction' 'activity_count.*"active"} 10$' 'max_tx_duration.* [1-9][0-9]*$'
sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'"

# A replica that has no configuration in /etc, and whose port the login can't read.
as_postgres "$bin/pg_basebackup" -p 5433 -D "$data/copy" -R -C -S copy -c fast --no-sync
printf 'port = 5444\nmax_connections = 13\n' >"$data/copy/postgresql.conf"
echo 'local all all peer' >"$data/copy/pg_hba.conf"
as_postgres "$bin/pg_ctl" -s -D "$data/copy" -l "$data/copy/log" start
expect '' 'is_replica.*5444.* 1$' 'lag_seconds.*5444.* 0$' 'slots_active.* 1$' '!max_tx_duration.* [1-9][0-9]*$'
port=5444 sql "SELECT pg_create_physical_replication_slot('below', true)"
sql 'CREATE TABLE early AS SELECT 1'
expect postgresql-unused-slot 'unused_bytes.*5444.* [1-9]' 'lag_seconds.*5444.* 0$' '!max_tx_duration.* [1-9][0-9]*$'
port=5444 sql "SELECT pg_drop_replication_slot('below')"

useradd packs-other
user=packs-other expect '' '^# SERVER 5444 unreadable - .*run this on its primary' '^# SERVER 5433 unreadable packs-other '

# A replica that is delayed on purpose is not behind.
delay() { port=5444 sql "ALTER SYSTEM SET recovery_min_apply_delay = '$1'" && port=5444 sql 'SELECT pg_reload_conf()'; }
delay 1h
is_delayed() {
    sql 'INSERT INTO early VALUES (2)'
    port=5444 sql "SELECT 1 / count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay' AND now() - pg_last_xact_replay_timestamp() > '1s'"
}
soon is_delayed
expect '' 'lag_seconds.*5444.* 0$' '!max_tx_duration.* [1-9][0-9]*$'
delay 0
port=5444 sql 'SELECT pg_wal_replay_pause()'
sql 'CREATE TABLE later AS SELECT 1'
expect postgresql-replica-lag 'lag_seconds.*5444.* [1-9][0-9]*$' '!max_tx_duration.* [1-9][0-9]*$'
as_postgres "$bin/pg_ctl" -s -D "$data/copy" stop
sql 'DROP TABLE later'
expect 'postgresql-down postgresql-unused-slot' '^pg_up.*5444.* 0$' '^pg_up.*5433.* 1$' 'unused_bytes.* [1-9]' '!max_tx_duration.* [1-9][0-9]*$'
sql "SELECT pg_drop_replication_slot('copy')"

# The login can't see a port that ALTER SYSTEM has set.
reading=
sql 'ALTER SYSTEM SET port = 5433'
sed -i 's/^port = 5433/port = 5439/' "/etc/postgresql/$version/main/postgresql.conf"
expect '' '^pg_up.*5433.* 1$' '!INCOMPLETE'
sed -i 's/^port = 5439/port = 5433/' "/etc/postgresql/$version/main/postgresql.conf"
sql 'ALTER SYSTEM RESET port'

# A server that can't open its files is down, and the pack does not pause.
chmod 0 "$data/main/global/pg_filenode.map"
expect postgresql-down '^# SERVER 5433 down .*could not open file' '!REFUSED'
chmod 600 "$data/main/global/pg_filenode.map"
# A refusal names the role, in whichever language.
sql 'ALTER ROLE "packs-ops" NOLOGIN'
expect '' '^pg_up.*5433.* NaN$' '^# REFUSED .*not permitted to log in'
sql 'ALTER ROLE "packs-ops" LOGIN'

# A server that hangs is down.
pid=$(head -n 1 "$data/main/postmaster.pid")
kill -STOP "$pid"
reading=
impatient expect postgresql-down '^pg_up.*5433.* 0$' 'does not answer'
kill -CONT "$pid"

pg_ctlcluster "$version" main stop
expect postgresql-down '^pg_up.*5433.* 0$' 'is not running'
as_postgres "$bin/pg_resetwal" -x $((1100 << 20)) "$data/main" >/dev/null
as_postgres truncate -s 256K "$data/main/pg_xact/044C"
pg_ctlcluster "$version" main start -o '-c autovacuum_naptime=1d -c autovacuum_freeze_max_age=2000000000 -c archive_mode=on -c archive_command=false'
expect postgresql-wraparound 'wraparound.* 11[0-9]{8}$' '!max_tx_duration.* [1-9][0-9]*$' 'archiver_failed_count.* 0$'
sql 'CHECKPOINT; SELECT pg_switch_wal()'
expect 'postgresql-archiving postgresql-wraparound' 'archiver_failed_count.* [1-9]' '!max_tx_duration.* [1-9][0-9]*$'

# Debian enables the unit of a cluster through postgresql.service.
unit=postgresql@$version-main.service
mkdir -p /etc/systemd/system/multi-user.target.wants /run/systemd/generator/postgresql.service.wants
touch /etc/systemd/system/multi-user.target.wants/postgresql.service "/run/systemd/generator/postgresql.service.wants/$unit"
echo "0::/system.slice/system-postgresql.slice/$unit" >cgroup
mount --bind cgroup "/proc/$(head -n 1 "$data/main/postmaster.pid")/cgroup"
look
pg_ctlcluster "$version" main stop -m immediate
expect postgresql-down "^service_info.*name=\"$unit\"" 'is not running'
rm /etc/systemd/system/multi-user.target.wants/postgresql.service
expect '' '^# ABSENT$'
