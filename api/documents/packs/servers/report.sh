# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# report STATE TEXT. With $grant, the pack's grant would help. With $is_optional, nobody has asked for the server, so no check fails.
report() {
    state=$1
    [ -z "$is_optional" ] || state=found
    printf '# SERVER %s %s %s %s\n' "$server" "$state" "${grant:--}" "$title $server ${2%%"$nl"*}"
}
report_if_up() { [ "$state" != up ] || echo "# SERVER $server up -"; }
partial() { report partial "$1"; }
down() { echo "${prefix}_up{$label=\"$server\"} 0"; report down "$1"; }
# It runs, so it is not down, but nothing says that it works.
unread() { echo "${prefix}_up{$label=\"$server\"} NaN"; report unreadable "${doubt:+is not read, unless it is ${doubt# or }. It }$1"; }
this_host=${RSCALER_NODE:-HOST}
offer_grant() { grant=$(id -un); }
# Prints the command that names the server $1, with the options $2.
naming() { echo "rscaler services add $pack $1 --from $this_host${2-}"; }
with_login=' --user USER --password-secret SECRET'
# A restart of the server, or an edit of the file $credentials, makes a new key, and so ends a pause.
login_key() { echo "$server,$pid,$(stat -Lc %z%s -- "$credentials" 2>/dev/null | tr -dc 0-9)"; }
refused() { printf '# REFUSED %s %s %s\n' "$(login_key)" "${grant:--}" "${1%%"$nl"*}" && unread "$1"; }
# Whether the peer pauses the attempts with the key $1. Sets $note to the text of the refusal.
is_paused() {
    rest_of_line "$1 " "${RSCALER_PAUSED-}" && note=$rest_of_line
}
# Whether something still listens at $address. A server without an address has a process, which the reading has just found.
still_listens() {
    [ "$address" ] || return 0
    is_own "$host:$port" && { [ "$(port_owners)" ]; return; }
    # MySQL blocks a client after 100 connections without a login.
    [ "$pack" != mysql ] && command -v bash >/dev/null || return 0
    # shellcheck disable=SC2016 # Bash expands these.
    timeout 3 bash -c ': <"/dev/tcp/$0/$1"' "$bare_host" "$port" 2>/dev/null
}
repeat_refusal() { [ "${RSCALER_PAUSED-}" ] && is_paused "$(login_key)" && still_listens && grant=${note%% *} && refused "${note#* }"; }
# For a process whose server can't be named. All such processes count as one server.
unknown() {
    server=unknown
    if ! is_ignored; then
        count=$((count + 1))
        find_origin
        report unreadable "(process $pid) is not read: $1"
    fi
    server=
}
# Makes the path $server absolute.
resolve() {
    case $server in /*) return 0 ;; esac
    if folder=$(readlink "/proc/$pid/cwd"); then server=${folder%/}/${server#./}; else unknown "start it with absolute paths"; fi
}
