# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
export SSL_CERT_FILE=/dev/null
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
nl='
'
contains() { case $1 in *"$2"*) ;; *) return 1 ;; esac }
is_number() { case $1 in '' | *[!0-9]*) return 1 ;; esac }
is_plain() { case $1 in '' | *[!]A-Za-z0-9_./:@+[-]*) return 1 ;; esac }
# Any user can start a server, so its arguments and files are checked before they reach a client.
is_path() { case $1 in *[!A-Za-z0-9_./-]*) return 1 ;; /*) ;; *) return 1 ;; esac }
is_file() { [ -f "$1" ] && [ -s "$1" ] && [ -r "$1" ]; }
# The time limit is for a file that has just been replaced with a pipe.
text_of() { timeout 2 head -c 4194304 -- "$@" 2>/dev/null; }
process_uid() { while read -r key _ value _; do [ "$key" != Uid: ] || { echo "$value"; break; }; done 2>/dev/null <"/proc/$pid/status"; }
need() { for tool; do command -v "$tool" >/dev/null || { echo "$title is looked for with $tool: install it" >&2; exit 1; }; done; }
# Sets $rest_of_line to what follows $1 in the line of the text $2 that begins with it. It fails if there is no such line.
rest_of_line() {
    rest_of_line=
    contains "$nl$2" "$nl$1" || return
    rest_of_line=$nl$2
    rest_of_line=${rest_of_line#*"$nl$1"} rest_of_line=${rest_of_line%%"$nl"*}
}
# Sets $value to the word that follows $1 in the text $2.
after() {
    case $2 in *"$1"*) value=${2#*"$1"} value=${value%%[ \"]*} ;; *) value= ;; esac
    is_plain "$value"
}
# Like `after`, for the arguments of the process. It also succeeds if $value is not plain, and does not cut one that has a space.
option() { after "$1" "$(tr '\0 "\n' ' ???' 2>/dev/null <"/proc/$pid/cmdline")" || [ "$value" ]; }
# Sets $client to the first of $clients that is installed.
find_client() {
    for client in $clients; do command -v "$client" >/dev/null && return; done
    return 1
}
# Sets $authorities to a file with the certificates in the server's entry, or else with those that this host trusts.
find_authorities() {
    if [ "$own_ca" ]; then
        # The file is deleted at once and stays open, so that a reading that is killed leaves nothing behind.
        authorities=$(mktemp -p /dev/shm 2>/dev/null || mktemp) && exec 7<"$authorities" && printf '%s\n' "$own_ca" >"$authorities"
        rm -f -- "$authorities"
        authorities=/dev/fd/7
        return
    fi
    for authorities in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem; do
        [ -f "$authorities" ] && return
    done
}
