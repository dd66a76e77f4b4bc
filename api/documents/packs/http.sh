# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see servers/main.sh.
page_seconds=3 with_proxy_protocol=''
# http_get URL BYTES_MAX [SITE]: prints a page, or why it has none, and ends like curl. It logs in with $account and $secret.
# The certificate is verified with $tls, and for other hosts.
http_get() {
    # Addresses are read all at once, so each may take most of the time of the reading.
    seconds=${RSCALER_SERVER_TIMEOUT:-0}
    [ "$address" ] && [ "$seconds" -gt $page_seconds ] || seconds=$page_seconds
    seconds=${own_seconds:-$seconds}
    set -- "$1" "$2" "${3:+Host: $3}" --insecure
    if [ "$tls" ] || { [ "$address" ] && ! is_own "$host:$port"; }; then find_authorities && set -- "$1" "$2" "$3" "$authorities"; fi
    if command -v curl >/dev/null; then
        if [ "$4" = --insecure ]; then set -- "$1" "$2" "$3" -k; else set -- "$1" "$2" "$3" --cacert "$4"; fi
        set -- -q -fsSg -m "$seconds" --max-filesize "$2" ${with_proxy_protocol:+--haproxy-protocol} --noproxy '*' ${3:+-H "$3"} "$4" ${5:+"$5"} --url "$1"
        if [ "$account$secret" ]; then
            echo "header = \"Authorization: Basic $(printf %s "$account:$secret" | base64 | tr -d '\n')\"" | curl "$@" -K - 2>&1
        else
            curl "$@" 2>&1
        fi
    # The wget of BusyBox would follow a redirect to any other host, and no wget can take a password unseen.
    elif [ -z "$account$secret" ] && wget --version 2>/dev/null | grep -q GNU; then
        if [ "$4" = --insecure ]; then set -- "$1" "$3" --no-check-certificate; else set -- "$1" "$3" "--ca-certificate=$4"; fi
        timeout "${seconds}s" wget -nv -O - -t 1 --max-redirect=0 --no-proxy "$3" ${2:+--header "$2"} "$1" 2>&1
    else
        return 127
    fi
}
# The same into $answer and $code.
fetch() {
    answer=$(http_get "$@")
    code=$?
}
# Sets $url for $address, with the path $1 if it has none.
find_url() {
    [ -z "$tls" ] || scheme=https
    url=${scheme:-http}://$host:$port${path:-$1}
}
# Reports why $url has not given the page. $1 is the advice for a page that is missing, or is another one.
report_fetch() {
    case $code:$answer in
    127:*) unread "can't be read: install curl" ;;
    *'error: 401'* | *'Authentication Failed'*) refused "refuses the login: $(naming "$server" "$with_login")" ;;
    *'error: 403'* | *'ERROR 403'*) refused "forbids $url. Allow this host or this user there" ;;
    *'error: 50'[234]* | *'ERROR 50'[234]*) down "is behind a gateway that gets no answer at $url: ${answer##*"$nl"}" ;;
    0:* | 63:* | *'error: 404'* | *'ERROR 404'*) refused "$1" ;;
    # The server has answered with another status or in another protocol, or the client has a problem with the URL or with TLS.
    [1-358]:* | 22:* | *certificate* | *'wrong version'* | *' alert '*) unread "can't be read at $url: ${answer%%<*}" ;;
    *) down "does not answer at $url${answer:+: }${answer##*"$nl"}" ;;
    esac
}
# Prints the series of the certificate of a named page that was just read.
page_certificate() { [ "$state" != up ] || ! wants_certificate || shake_hands "$port"; }
