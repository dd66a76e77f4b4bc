# shellcheck shell=sh disable=SC2034,SC2154 # servers.sh follows.
title=PostgreSQL programs='postgres|postmaster' client=psql prefix=pg label=server

is_listening() {
    [ -S "/var/run/postgresql/.s.PGSQL.$1" ] || grep -qsE "PGSQL\.$1\$|:$(printf %04X "$1") 0+:0000 0A" /proc/net/unix /proc/net/tcp /proc/net/tcp6
}

# The server is its port. Only root and its owner can read the file with the port in the data directory.
locate() {
    case $args in postgres:* | *" -C "* | *" -V "* | *--version* | *--boot* | *--single* | *--check*) return ;; esac
    expected=5432
    if is_file "/proc/$pid/cwd/postmaster.pid"; then
        server=$(text_of "/proc/$pid/cwd/postmaster.pid" | awk 'NR == 4')
    elif after ' -p ' "$args" || after 'port=' "$args"; then
        server=$value
    elif option config_file= && is_file "$value"; then
        server=$(text_of "$value" | awk -F "[ \t='#]+" '$1 == "port" { port = $2 } END { print port }')
        # ALTER SYSTEM may have set another port, or the file was edited after the start.
        case $server in '' | *[!0-9]*) ;; *) is_listening "$server" || expected=$server server= ;; esac
    fi
    if [ -z "$server" ] && [ "$1" = others ]; then
        server=$(awk -v taken="$running" -v expected="$expected" '$4 == "00010000" && sub(/.*\.s\.PGSQL\./, "") && !index(taken, " " $0 " ") {
            if (!port || $0 + 0 < port) port = $0 + 0 } END { print port ? port : expected }' /proc/net/unix)
    fi
    case $server in '') return 1 ;; *[!0-9]*) unknown "its port is not a number" ;; esac
}

# The owner of a server chooses its answer, so only lines about that server pass.
own_lines() { printf '%s\n' "$answer" | grep "^pg_[a-z_]*{server=\"$server\"[,}]"; }

measure() {
    host=/var/run/postgresql
    [ -S "$host/.s.PGSQL.$server" ] ||
        host=$(awk -v name="/.s.PGSQL.$server" '(at = index($8, name)) && substr($8, at) == name { print substr($8, 1, at - 1); exit }' /proc/net/unix)
    # psql would take a comma for the start of another host.
    owned=$host/.s.PGSQL.$server
    is_path "$host" && [ -S "$owned" ] || host=localhost owned=/proc/$pid
    # The login's password is not for a server that any user has started.
    passwords=${PGPASSFILE:-~/.pgpass} remedy=', or the password into ~/.pgpass'
    is_trusted "$owned" postgres || passwords=/nonexistent remedy=
    # Debian's /usr/bin/psql is a Perl program that costs more than the rest of the reading.
    for psql in /usr/lib/postgresql/*/bin/psql /usr/pgsql-*/bin/psql /usr/local/pgsql/bin/psql psql; do [ -x "$psql" ] && break; done
    set -- "$psql" -XAtqw -h "$host" -p "$server" -d postgres -v ON_ERROR_STOP=1
    if [ "${USER-}" = root ] && [ ! -e "$passwords" ] && command -v setpriv >/dev/null; then
        owner=$(stat -c %u:%g "/proc/$pid")
        passwords=/nonexistent
        set -- setpriv --no-new-privs --reuid="${owner%:*}" --regid="${owner#*:}" --clear-groups "$@"
    fi
    answer=$(cd / && PGAPPNAME=rscaler PGPASSFILE=$passwords timeout 5 "$@" -v labels="server=\"$server\"" 2>&1 <<'END'
SET search_path = pg_catalog;
WITH db AS (
  SELECT d.oid, age(datfrozenxid) AS xids, ',datname="' || regexp_replace(regexp_replace(datname, '(["\\])', '\\\1', 'g'), '\n', '\\n', 'g') || '"' AS l
  FROM pg_database d ORDER BY d.oid LIMIT 50
), m (name, l, value) AS (
  SELECT 'up', '', 1::numeric
  UNION ALL SELECT 'postmaster_start_time_seconds', '', extract(epoch FROM pg_postmaster_start_time())::bigint
  UNION ALL SELECT 'settings_' || n, '', current_setting(n)::numeric
    FROM unnest('{max_connections,superuser_reserved_connections,max_locks_per_transaction}'::text[]) n
  UNION ALL SELECT 'stat_database_' || key, ',datid="' || datid || '"' || l, value::numeric
    FROM pg_stat_database s JOIN db ON db.oid = datid, json_each_text(row_to_json(s))
    WHERE datname !~ '^template[01]$' AND key ~ '^(numbackends|xact_.*|blks_.*|tup_.*|deadlocks|temp_bytes)$'
  UNION ALL SELECT 'database_wraparound_age_datfrozenxid_seconds', coalesce(l, ''), max(age(datfrozenxid))
    FROM pg_database LEFT JOIN db USING (oid) GROUP BY l
  UNION ALL SELECT v.* FROM (
      SELECT coalesce(l, '') || ',state="' || coalesce(state, 'unknown') || '"' AS l, count(*) AS n, max(now() - xact_start) AS t
      FROM pg_stat_activity LEFT JOIN db ON db.oid = datid WHERE backend_type = 'client backend' GROUP BY 1) a,
    LATERAL (VALUES ('stat_activity_count', l, n), ('stat_activity_max_tx_duration', l, greatest(extract(epoch FROM t), 0)::bigint)) v
  UNION ALL SELECT 'locks_count', ',mode="' || lower(mode) || '"', count(*) FROM pg_locks GROUP BY mode
  UNION ALL SELECT 'stat_archiver_failed_count', '', failed_count FROM pg_stat_archiver
  UNION ALL SELECT 'replication_is_replica', '', pg_is_in_recovery()::int
  UNION ALL SELECT 'replication_lag_seconds', '', CASE
    WHEN NOT pg_is_in_recovery() OR pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn()
      AND EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming') THEN 0
    ELSE extract(epoch FROM now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time()))::bigint END
  UNION ALL (SELECT 'replication_slots_active', ',slot_name="' || slot_name || '"', active::int FROM pg_replication_slots LIMIT 50)
  UNION ALL SELECT 'replication_slots_unused_bytes', '', coalesce(max(pg_current_wal_lsn() - restart_lsn), 0)
    FROM pg_replication_slots WHERE NOT active AND NOT pg_is_in_recovery()
)
SELECT 'pg_' || name || '{' || :'labels' || l || '} ' || value FROM m WHERE value IS NOT NULL;
SELECT 'lacks pg_monitor' WHERE NOT pg_has_role('pg_monitor', 'usage');
END
    )
    case $?:$answer in
    0:*'lacks pg_monitor')
        own_lines
        incomplete "hides the sessions of others. Run: sudo -u postgres psql -p $server -c 'GRANT pg_monitor TO \"$(id -un)\"'" ;;
    0:*) own_lines ;;
    124:* | 143:*) down "does not answer within 5 s" ;;
    127:*) unread "can't be read: install psql" ;;
    *'role "'*'" does not exist'*)
        unread "has no role for this login. Run: sudo -u postgres psql -p $server -c 'CREATE ROLE \"$(id -un)\" LOGIN IN ROLE pg_monitor'" ;;
    *password* | *authentication* | *pg_hba.conf*)
        unread "refuses the login. Put 'local postgres $(id -un) peer' first in pg_hba.conf$remedy: ${answer##*failed: }" ;;
    *'not accepting connections'*'ot standby mode is disabled'*) unread "can't be read: set hot_standby = on" ;;
    *'too many clients'* | *'connection slots'* | *'the database system is'* | *'closed the connection'*)
        down "refuses connections: ${answer##*FATAL:  }" ;;
    *) unread "can't be read: $answer" ;;
    esac
}
