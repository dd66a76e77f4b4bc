# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# Prints the dates and the names of the certificate in its input.
certificate_fields() { openssl x509 -noout -dates -subject -issuer -nameopt RFC2253 2>/dev/null; }
# Turns these into the series of the pack `certificates`, for the port $1. Of two equal fields, the later one counts.
certificate_series() {
    # The same port may be that of several named servers, and of a server on this host.
    [ -z "$address" ] || is_own "$host:$port" || set -- "$host:$1"
    awk -F = -v port="$1" -v named="${address:+,server=\"$server\"}" '
        function name(text) {
            if (match(text, /CN=[^,]*/)) text = substr(text, RSTART + 3, RLENGTH - 3)
            gsub(/[^A-Za-z0-9 *_.=,-]/, "_", text); return "\"" substr(text, 1, 100) "\""
        }
        function put(metric, date, word, month, year, days) {
            if (split(date, word, /[ :]+/) < 6) return
            month = (index("JanFebMarAprMayJunJulAugSepOctNovDec", word[1]) + 2) / 3; year = word[6] - (month < 3)
            days = 365 * year + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * ((month + 9) % 12) + 2) / 5) + word[2] - 719469
            printf "%s{port=\"%s\",cn=%s,issuer_cn=%s%s} %.0f\n", metric, port, name(of["subject"]), name(of["issuer"]), named,
                days * 86400 + word[3] * 3600 + word[4] * 60 + word[5]
        }
        $2 != "" { field = $1; sub(/^[^=]*= */, ""); of[field] = $0 }
        END { put("ssl_cert_not_after", of["notAfter"]); put("ssl_cert_not_before", of["notBefore"]) }'
}
# Whether the reading includes the certificate. At an address, only the option `tls` asks for it.
wants_certificate() { [ -z "$address" ] || [ "$tls" ]; }
# Prints the series of the certificate at $address, or else of the process on the port $1. Further arguments are for `openssl s_client`.
shake_hands() {
    command -v openssl >/dev/null || return 0
    if [ "$address" ]; then listener=$host:$port; else listens_on "$1" || return 0; fi
    shift
    timeout 3 openssl s_client -connect "$listener" "$@" </dev/null 2>/dev/null | certificate_fields | certificate_series "${listener##*:}" |
        grep . || partial "has not shown its certificate at $listener"
}
