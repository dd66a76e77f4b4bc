# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=postgresql title=PostgreSQL prefix=pg label=server clients=psql
owners=postgres usual_port=5432 has_plain_port=1 needs_login=1 address_example=127.0.0.1:PORT

is_server() { case $args in postgres:* | *" -C "* | *" -V "* | *--version* | *--boot* | *--single* | *--check*) return 1 ;; esac }

is_listening() {
    [ -S "/var/run/postgresql/.s.PGSQL.$1" ] || grep -qsE "PGSQL\.$1\$|:$(printf %04X "$1") 0+:0000 0A" /proc/net/unix /proc/net/tcp /proc/net/tcp6
}

# The server is its port. Only root and its owner can read the file with the port in the data directory.
locate() {
    expected=5432
    if is_file "/proc/$pid/cwd/postmaster.pid"; then
        server=$(text_of "/proc/$pid/cwd/postmaster.pid" | awk 'NR == 4')
    elif after ' -p ' "$args" || after 'port=' "$args"; then
        server=$value
    elif option config_file= && is_file "$value"; then
        server=$(text_of "$value" | awk -F "[ \t='#]+" '$1 == "port" { port = $2 } END { print port }')
        # ALTER SYSTEM may have set another port, or the file was edited after the start.
        if is_number "$server" && ! is_listening "$server"; then expected=$server server=; fi
    fi
    if [ -z "$server" ] && [ "$1" = others ]; then
        while read -r path; do
            port=${path##*.}
            if is_number "$port" && ! was_visited "$port" && [ "$port" -lt "${server:-65536}" ] && may_own "$path"; then server=$port; fi
        done <<END
$(awk '$4 == "00010000" && /\.s\.PGSQL\./ { print substr($0, index($0, " " $8) + 1) }' /proc/net/unix)
END
        server=${server:-$expected}
    fi
    [ "$server" ] || return 1
    is_number "$server" || unknown "its port is not a number"
}

has_address() { listens_at_address; }

has_tls() {
    case $args in *' -l '* | *ssl=on*) return 0 ;; esac
    option config_file= || value=/proc/$pid/cwd/postgresql.conf
    text_of "$value" "${value%/*}"/conf.d/*.conf "/proc/$pid/cwd/postgresql.auto.conf" | grep -qiE "^[[:space:]]*ssl[[:space:]=']+(on|true|yes|1)"
}

# Whether the title of a child of the server matches $1.
has_child() {
    [ "$pid" ] && { [ "$round" != others ] || [ "$pids" = " $pid" ]; } || return 1
    for file in $files; do set -- "$@" "${file%status}cmdline"; done
    # shellcheck disable=SC2013 # These paths have no spaces.
    for file in $(grep -lsE "$@"); do
        grep -qsx "PPid:.$pid" "${file%cmdline}status" && return
    done
    return 1
}

# The owner of a server chooses its answer, so only lines about that server pass.
own_lines() { printf '%s\n' "$answer" | grep "^pg_[a-z_]*{server=\"$server\"[,}]"; }

# Sets $host and $port for a server of this host, and $is_ours unless any user could have started it.
find_socket() {
    host=/var/run/postgresql port=$server
    [ -S "$host/.s.PGSQL.$port" ] ||
        host=$(awk -v name="/.s.PGSQL.$port" '(at = index($8, name)) && substr($8, at) == name { print substr($8, 1, at - 1); exit }' /proc/net/unix)
    socket=$host/.s.PGSQL.$port
    # psql would take a comma for the start of another host.
    if is_path "$host" && [ -S "$socket" ]; then
        if [ "$round" = named ] || may_own "$socket"; then
            is_trusted "$socket" || is_ours=
            bare_host=$host
            guard_socket "$socket"
            return
        fi
    elif listens_on "$port"; then
        is_trusted "/proc/$pid" || is_ours=
        # A line of ~/.pgpass names this host as `localhost`.
        [ "$secret" ] || { host=localhost bare_host=localhost && return; }
        split_address "$listener" && guard_port
        return
    fi
    unread "can't be read: $(id -un) finds no socket of its process"
    return 1
}

# A role is made on the primary, and reaches a standby from there.
advise() {
    if [ "$address$account" ]; then
        advice="As an administrator of the server, run: GRANT pg_monitor TO \"${account:-$(id -un)}\""
    elif has_child '^postgres: (.*: )?(startup|walreceiver)'; then
        advice="It is a standby, so run this on its primary: $1"
    else
        [ "$host" != /var/run/postgresql ] || [ -z "$is_ours" ] || offer_grant
        advice="Run: sudo -u postgres psql -p $port -c '$1'"
    fi
}

measure() {
    is_ours=1 database=postgres role=''
    if [ "$address" ]; then
        guard_port || return
        [ "$secret" ] || is_trusted_port || is_ours=
        database=${path#/} database=${database:-postgres}
    else
        find_socket || return
    fi
    # The login's password is not for a server that any user has started.
    passwords=${PGPASSFILE:-~/.pgpass}
    credentials=$passwords
    [ "$is_ours" ] || passwords=/nonexistent
    repeat_refusal && return
    # A session that waits for a locked catalog while it starts has no time limit yet, and does not notice that its client is gone.
    if has_child "^postgres: .* $database [^ ]+ (startup|authentication) waiting"; then down "does not answer: a login waits for a lock"; return; fi
    # Debian's /usr/bin/psql is a Perl program that costs more than the rest of the reading.
    for psql in /usr/lib/postgresql/*/bin/psql /usr/pgsql-*/bin/psql /usr/local/pgsql/bin/psql psql; do [ -x "$psql" ] && break; done
    set -- "$psql" -XAtqw -h "$bare_host" -p "$port" -d "$database" -v ON_ERROR_STOP=1 -v VERBOSITY=verbose ${account:+"--username=$account"}
    if [ "${USER-}" = root ] && [ -z "$address$account$secret" ] && [ ! -e "$passwords" ] && command -v setpriv >/dev/null; then
        owner=$(stat -c %u:%g "/proc/$pid")
        passwords=/nonexistent
        set -- setpriv --no-new-privs --reuid="${owner%:*}" --regid="${owner#*:}" --clear-groups "$@"
    fi
    # `timeout` ends only the client, so the server gets a limit of its own. Behind a pooler, other clients get this session next.
    answer=$(
        [ -z "$secret" ] || export PGPASSWORD="$secret"
        if [ "$tls" ]; then
            export PGSSLMODE=verify-full
            [ -z "$own_ca" ] && [ -e ~/.postgresql/root.crt ] || { find_authorities && export PGSSLROOTCERT="$authorities"; }
        fi
        cd / && PGAPPNAME=rscaler PGPASSFILE=$passwords timeout "$seconds" "$@" -v labels="server=\"$server\"" \
            -v milliseconds=$((seconds * 1000 - 500)) 2>&1 <<'END'
BEGIN;
SET LOCAL statement_timeout = :milliseconds;
SET LOCAL search_path = pg_catalog;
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
    WHEN EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay') THEN 0
    ELSE greatest(0, extract(epoch FROM now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time())
      - coalesce(current_setting('recovery_min_apply_delay', true), '0')::interval))::bigint END
  UNION ALL (SELECT 'replication_slots_active', ',slot_name="' || slot_name || '"', active::int FROM pg_replication_slots LIMIT 50)
  UNION ALL SELECT 'replication_slots_unused_bytes', '',
    greatest(0, max(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn))
    FROM pg_replication_slots WHERE NOT active
)
SELECT 'pg_' || name || '{' || :'labels' || l || '} ' || value FROM m WHERE value IS NOT NULL;
SELECT 'has TLS' WHERE current_setting('ssl')::bool;
SELECT 'lacks pg_monitor' WHERE NOT pg_has_role('pg_monitor', 'usage');
COMMIT;
END
    )
    code=$?
    case $code:$answer in 0:*"${nl}has TLS"*) ! wants_certificate || shake_hands "$server" -starttls postgres ;; esac
    [ $code != 2 ] || role=${account:-$(id -un)}
    # A message may end with the name of a database.
    case "$code:$answer " in
    0:*'lacks pg_monitor ')
        own_lines
        advise "GRANT pg_monitor TO \"$(id -un)\""
        partial "hides the sessions of others. $advice" ;;
    0:*) own_lines ;;
    124:* | 143:* | 3:*' 57014: '*) down "does not answer within $seconds s" ;;
    127:*) unread "can't be read: install psql" ;;
    *'database "'*'" does not exist'*) refused "has no database $database. Name another one, as in HOST:PORT/DATABASE" ;;
    *'role "'*'" does not exist'*)
        if [ "$address$account" ]; then refused "has no role ${account:-$(id -un)}: $(naming "$server" "$with_login")"; else
            advise "CREATE ROLE \"$(id -un)\" LOGIN IN ROLE pg_monitor"
            refused "has no role for this login. $advice"
        fi ;;
    *password* | *authentication* | *pg_hba.conf*)
        if [ "$account" ] && [ "$answer" != "${answer#*Peer authentication}" ]; then
            refused "takes no password at its socket. Name its address: $(naming "127.0.0.1:$port" "$with_login")"
        elif [ "$secret" ]; then refused "refuses the login of its entry: ${answer##*FATAL:  }"; elif [ "$address" ]; then
            refused "wants a login: $(naming "$server" "$with_login")"
        else
            refused "refuses the login. Put 'local postgres $(id -un) peer' first in pg_hba.conf${is_ours:+, or run $(naming "$server" "$with_login")}. It says: ${answer##*failed: }"
        fi ;;
    *'not accepting connections'*'ot standby mode is disabled'*) refused "can't be read: set hot_standby = on" ;;
    # A refusal names the role or the database, in whichever language the server speaks.
    2:*[!A-Za-z0-9_/.]"$role"[!A-Za-z0-9_/.]* | 2:*[!A-Za-z0-9_/.]"$database"[!A-Za-z0-9_/.]* | 2:*'no such user'* | \
        2:*certificate* | 2:*'support SSL'* | 2:*'SSL required'* | 2:*'failed: Permission denied'* | 2:*'server: Permission denied'*)
        refused "can't be read: ${answer##*failed: }" ;;
    # The server has understood the query, and does not allow or support it.
    3:*' 42'???': '* | 3:*' 0A000: '*) refused "can't be read: $answer" ;;
    [23]:*) down "does not answer: ${answer##*failed: }" ;;
    # The client has not got as far as the server.
    *) unread "can't be read: $answer" ;;
    esac
}
