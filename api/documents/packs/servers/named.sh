# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# Sets $entry to the number of the entry that names $server, or to `ignore`.
find_entry() {
    rest_of_line "$server " "${RSCALER_SERVERS-}"
    entry=$rest_of_line
}
is_ignored() { find_entry; [ "$entry" = ignore ]; }
# Sets the options of a server from $entry. A secret reaches a client only in its environment or through a pipe.
read_entry() {
    unset secret
    account='' secret='' tls='' own_ca='' own_owner='' own_seconds='' seconds=5
    is_number "$entry" || return 0
    eval "account=\${rscaler_user_$entry-} secret=\${rscaler_password_$entry-} tls=\${rscaler_tls_$entry-}"
    eval "own_ca=\${rscaler_ca_$entry-} own_owner=\${rscaler_owner_$entry-} own_seconds=\${rscaler_timeout_$entry-}"
    seconds=${own_seconds:-5}
}
# Sets $scheme, $host, $port and $path from [SCHEME://]HOST[:PORT][/PATH]. $host has the brackets of IPv6, and $bare_host does not.
split_address() {
    scheme='' host=$1 port=${usual_port-} path=''
    case $host in http://*) scheme=http port=80 ;; https://*) scheme=https port=443 ;; esac
    host=${host#*://}
    case $host in */*) path=/${host#*/} host=${host%%/*} ;; esac
    case $host in *\]) ;; \[*\]:*) port=${host##*:} host=${host%:*} ;; *:*:*) return 1 ;; *:*) port=${host#*:} host=${host%:*} ;; esac
    # Another user could listen on the same port of ::1.
    [ "$host" != localhost ] || [ "$tls" ] || host=127.0.0.1
    bare_host=${host#\[} bare_host=${bare_host%\]}
    case $port in '' | *[!0-9]* | 0* | ??????*) return 1 ;; esac
    [ "$bare_host" ]
}
# Whether the user with the number $1 and the name $2 is root, the login, one of $owners or $owner_uids, the owner in the entry, or runs
# the container in hand.
is_trusted_user() {
    [ "$1" ] || return 1
    case " 0 ${owner_uids-} $container_uid " in *" $1 "*) return 0 ;; esac
    case " ${owners-} $own_owner " in *" ${2:-#} "*) return 0 ;; esac
    # The id of BusyBox finds no name for a number.
    for owner_name in ${owners-} $own_owner; do [ "$1" != "$(id -u "$owner_name" 2>/dev/null)" ] || return 0; done
    [ "$1" = "$(id -u)" ]
}
# shellcheck disable=SC2046 # These are two words.
is_trusted() { is_trusted_user $(stat -c '%u %U' -- "$1" 2>/dev/null); }
# Whether $host may be this one. In doubt, it may.
may_be_own() {
    case $bare_host in
    0.0.0.0 | :: | *:*.*) return 0 ;;
    *:*) is_own "$host:$port"; return ;;
    *[!0-9.]* | 0* | *.0[0-9]*) ;;
    *.*.*.*) is_own "$host:$port"; return ;;
    esac
    command -v getent >/dev/null || return 0
    for resolved in $(timeout 3 getent ahosts "$host" | awk '!seen[$1]++ { print $1 }'); do
        if [ "$resolved" = 0.0.0.0 ] || is_own "[$resolved]:$port"; then return 0; fi
    done
    return 1
}
# Prints the number of each user who listens on $port.
port_owners() { listening /proc/net | awk -v port="$(printf :%04X "$port")" 'index($2, port) { print $8 }'; }
# Whether a password may go to $host and $port. On this host, any user can listen on a free port. Sets $why if somebody else does.
is_trusted_port() {
    may_be_own || return 0
    why='' uid=''
    for uid in $(port_owners); do
        owner=$(id -un "$uid" 2>/dev/null)
        is_trusted_user "$uid" "$owner" || { why="the user ${owner:-$uid} listens on its port"; return 1; }
    done
    [ "$uid" ]
}
# Fails, and reports why, unless there is no secret, nor a password $1, or it may go to $host and $port.
guard_port() {
    if [ -z "$secret${1-}" ] || is_trusted_port; then return 0; fi
    if [ "$why" ]; then
        unread "gets no password, because $why. If that is as it should be: $(naming "$server" " --owner ${owner:-USER}")"
    else
        down "is not running: nothing listens on port $port"
    fi
    return 1
}
# The same for the socket file $1.
guard_socket() {
    if [ -z "$secret" ] || is_trusted "$(readlink -f "$1")"; then return 0; fi
    owner=$(stat -Lc %U -- "$1" 2>/dev/null)
    unread "gets no password, because the user $owner owns its socket. If that is as it should be: $(naming "$server" " --owner $owner")"
    return 1
}
