# shellcheck shell=sh disable=SC2154 # grants.rs sets $server and $login.
set -eu
case $(stat -Lc %U "$server") in root | mysql) ;; *) echo "neither root nor mysql owns $server" >&2; exit 1 ;; esac
client=$(command -v mariadb || command -v mysql)
# Nothing goes into the binary log: a replica may lack the plugin, and must get no transactions of its own.
sql() { HOME=/root "$client" --protocol=socket --socket="$server" -Ne "SET sql_log_bin = 0; $1"; }
version=$(sql 'SELECT version()')
case $version in
*MariaDB*) plugin=unix_socket right='REPLICATION CLIENT /*M!100509 , SLAVE MONITOR */' ;;
*) plugin=auth_socket right='REPLICATION CLIENT' ;;
esac
# A new account at localhost would take the local logins of one such as LOGIN@'%'.
hidden=$(sql "SELECT host FROM mysql.user WHERE user = '$login' AND ('localhost' LIKE host OR '127.0.0.1' LIKE host OR host IN ('', '::1'))
    ORDER BY host != 'localhost' LIMIT 1")
[ "${hidden:-localhost}" = localhost ] || { echo "a new account would lock out $login@$hidden: name a login with rscaler services add" >&2; exit 1; }
[ "$(sql "SELECT count(*) FROM information_schema.plugins WHERE plugin_name = '$plugin'")" != 0 ] || sql "INSTALL PLUGIN $plugin SONAME 'auth_socket.so'"
sql "CREATE USER IF NOT EXISTS '$login'@localhost IDENTIFIED WITH $plugin; GRANT $right ON *.* TO '$login'@localhost"
# The account may be older, and have a password. That stays, because an application may use it.
case $(sql "SHOW CREATE USER '$login'@localhost") in *"$plugin"*) exit ;; esac
[ -s "$(getent passwd "$login" | cut -d : -f 6)/.my.cnf" ] ||
    { echo "$login@localhost has the rights now, and needs its password: rscaler services add mysql $server --from HOST --user $login --password-secret SECRET" >&2; exit 1; }
