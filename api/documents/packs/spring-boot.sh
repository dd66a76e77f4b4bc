# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=spring-boot title='Spring Boot' prefix=spring_boot label=server clients=curl
usual_port=8080 address_example=127.0.0.1:8080
page_bytes_max=33554432

# Reads a page of Micrometer, and then `# CODE` with the exit code of its client. Prints that code, and the series or else the last other line.
# Requests are added up by their outcome. So their series are few, and those of errors exist before the first error, which a rate would miss.
summarize() {
    path=$path awk -v own="server=\"$server\"" '
        function tag(name) {
            if (!match($0, "[{,]" name "=\"[^\"]*")) return ""
            return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3)
        }
        # The label `uri` lacks the context path, with which the path of the page may begin.
        function is_probe(uri, rest) {
            if (uri ~ /^\/actuator(\/|$)/ || uri == path) return 1
            for (rest = folder; index(uri, rest "/") != 1 && rest != ""; ) sub(/^\/[^\/]*/, "", rest)
            return substr(uri, length(rest) + 1) ~ /^\/(health|healthz|livez|readyz|info|metrics|prometheus)(\/(\*\*|liveness|readiness|[{].*[}]))?$/
        }
        function outcome(class) {
            if ((class = tag("outcome")) in is_outcome) return class
            class = substr(tag("status"), 1, 1)
            return class ~ /[1-5]/ ? outcomes[class] : "UNKNOWN"
        }
        function put(name, labels, value) { printf "%s{%s%s} %.15g\n", name, own, labels, value }
        BEGIN {
            split("INFORMATIONAL SUCCESS REDIRECTION CLIENT_ERROR SERVER_ERROR UNKNOWN", outcomes, " ")
            for (i in outcomes) is_outcome[outcomes[i]]
            folder = path = ENVIRON["path"]; sub(/\/[^\/]*$/, "", folder)
            timer = "http_server_requests_seconds_"; active = "http_server_requests_active_seconds_max"
        }
        /^# CODE [0-9]+$/ { code = $3; next }
        # This also passes over the buckets of histograms, which can be most of a page.
        !/^(http_server_requests_(seconds_(count|sum|max)|active_seconds_max)|(hikaricp|jdbc)_connections_(active|pending|max|timeout_total)|process_uptime_seconds)[{ ]/ {
            if ($0 != "") last = $0
            next
        }
        $NF !~ /^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$/ { next }
        { name = $1; sub(/[{].*/, "", name); value = $NF + 0; is_page = 1 }
        name == "process_uptime_seconds" { highest[name] = value; next }
        name ~ /^http/ {
            is_timed = 1
            if (name != active && is_probe(tag("uri"))) next
            if (name !~ /max$/) total[name, outcome()] += value
            else if (!(name in highest) || value > highest[name]) highest[name] = value
            next
        }
        {
            key = name ~ /^jdbc/ ? "name" : "pool"; pool = substr(tag(key), 1, 100); gsub(/[^A-Za-z0-9_.: -]/, "_", pool)
            if (!((key, pool) in rank)) rank[key, pool] = ++pools[key]
            if (rank[key, pool] <= 32) of_pools[name "{" own "," key "=\"" pool "\"}"] += value; else is_cut = 1
        }
        END {
            print code == "" ? 63 : code
            if (code != "0" || !is_page) { if (code != "0") print substr(last, 1, 300); exit }
            put("spring_boot_up", "", 1)
            # Without any timer, the application may not time its requests at all. Zeros would call it idle.
            if (is_timed) for (i = 1; i <= 6; i++) {
                put(timer "count", ",outcome=\"" outcomes[i] "\"", total[timer "count", outcomes[i]])
                put(timer "sum", ",outcome=\"" outcomes[i] "\"", total[timer "sum", outcomes[i]])
            }
            for (name in highest) put(name, "", highest[name])
            for (name in of_pools) printf "%s %.15g\n", name, of_pools[name]
            if (is_cut) print "# CUT"
        }'
}

# An application has no usual user. So this prints the users as whom units of the system run Java.
users_of_units() {
    # shellcheck disable=SC2013 # These are numbers.
    for pid in $(grep -lsx java /proc/[0-9]*/comm | tr -dc '0-9\n'); do
        find_origin
        [ -z "$unit" ] || printf '%s ' "$(process_uid)"
    done
}

measure() {
    [ -z "$secret" ] || owner_uids=$(users_of_units)
    guard_port || return
    repeat_refusal && return
    [ "${path#/}" ] || path=/actuator/prometheus
    find_url "$path"
    # A page that was cut off has no code. Its sums would look like a restart.
    answer=$({ http_get "$url" $page_bytes_max; printf '\n# CODE %s\n' $?; } | head -c $page_bytes_max | summarize)
    code=${answer%%"$nl"*} answer=${answer#"$code"} answer=${answer#"$nl"}
    case $code:$answer in
    0:*'# CUT') echo "${answer%"$nl"*}" && partial "has more than 32 pools of connections: the others are not read" ;;
    0:?*) echo "$answer" ;;
    0:) unread "shows no metrics of Micrometer at $url. Name the URL of its endpoint prometheus. If that redirects to a login, allow HTTP Basic there" ;;
    63:*) unread "has more than 32 MiB of metrics at $url. Turn off management.metrics.distribution.percentiles-histogram" ;;
    # No pause, because a restart mends this, and would not end one.
    *'error: 404'* | *'ERROR 404'*)
        unread "has no $url. It needs spring-boot-starter-actuator, micrometer-registry-prometheus, and prometheus in management.endpoints.web.exposure.include. If it has a management.server.port or another path, name that" ;;
    *'error: 400'* | *'ERROR 400'*) unread "rejects the request for $url. If that port has TLS: $(naming "$server" ' --tls')" ;;
    *'error: 401'* | *'Authentication Failed'*)
        if [ "$secret" ]; then report_fetch ''; else unread "wants a login at $url. Permit that endpoint in Spring Security, or run: $(naming "$server" "$with_login")"; fi ;;
    *) report_fetch '' ;;
    esac
    page_certificate
}
