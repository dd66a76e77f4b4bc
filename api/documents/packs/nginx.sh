# shellcheck shell=sh disable=SC2034,SC2154 # servers/main.sh says how this is used.
pack=nginx title=nginx prefix=nginx label=server clients='nginx openresty'
usual_port=80 address_example=http://127.0.0.1:PORT/stub_status

is_server() { [ "$args" != "${args#'nginx: master process'}" ]; }

# The server is its configuration file.
locate() {
    if after ' -c ' "$args" || [ "$value" ]; then server=$value; else
        for server in /etc/nginx/nginx.conf /usr/local/nginx/conf/nginx.conf /usr/local/openresty/nginx/conf/nginx.conf; do
            [ -f "$server" ] && break
        done
    fi
    case $server in /*) ;; *) after ' -p ' "$args" && server=${value%/}/$server ;; esac
    resolve
}

has_address() {
    text_of "$server" "${server%nginx.conf}"conf.d/*.conf "${server%nginx.conf}"sites-enabled/* |
        grep -qE "^([^#]*[{;])?[[:space:]]*listen[[:space:]]+((\*|0\.0\.0\.0|$bare_host):)?${port}[[:space:];]"
}

# Prints `page NAME URL` for each location with stub_status in these files, and `include PATTERN NAME ORIGIN PATH` for each include.
# `places` has those last three words for each file, because a snippet belongs to the block that includes it.
search() {
    text_of "$@" | awk -v folder="${server%/*}" -v places="$places" '
        function begin(name, origin, location) { host[++block] = name; at[block] = origin; path = location; listens = 0 }
        function statement(text, end, n, word) {
            gsub(/["\047]/, "", text); n = split(text, word, " ")
            if (word[1] == "server" && end == "{") begin("localhost", "http://127.0.0.1", "/")
            if (word[1] == "location") { path = word[n]; gsub(/^\^|\$$/, "", path) }
            if (word[1] == "server_name" && word[2] ~ /^[A-Za-z0-9]/) host[block] = word[2]
            if (word[1] == "include" && word[2] !~ /(mime.types|_params)$/ && ++uses[word[2]] <= 3) {
                pattern[++includes] = (word[2] ~ /^\// ? "" : folder "/") word[2]; below[includes] = path
                # A snippet of many sites is also sought on the default site.
                within[includes] = uses[word[2]] < 3 ? block : 0
            }
            if (word[1] == "stub_status") page[block] = path
            # A status page usually allows 127.0.0.1, so IPv6 is the last choice.
            if (word[1] == "listen" && word[2] !~ /^unix:/ && (!listens++ || word[2] ~ /^127\./ || at[block] ~ /\[/ && word[2] !~ /\[/)) {
                address = word[2]; sub(/^(\*|0\.0\.0\.0):/, "", address); sub(/^\[::\]/, "[::1]", address)
                at[block] = (text ~ /[ \t]ssl/ ? "https://" : "http://") (address ~ /^[0-9]+$/ ? "127.0.0.1:" : "") address
            }
        }
        BEGIN { split(places, place, " "); host[0] = "localhost"; at[0] = "http://127.0.0.1" }
        NR == 1 || /^==> .* <==$/ { begin(place[taken + 1], place[taken + 2], place[taken + 3]); taken += 3 }
        /^==> .* <==$/ { rest = ""; next }
        { sub(/#.*/, ""); rest = rest " " $0 }
        { while (match(rest, /[;{}]/)) { cut = RSTART; statement(substr(rest, 1, cut - 1), substr(rest, cut, 1)); rest = substr(rest, cut + 1) } }
        END {
            for (i = 1; i <= block; i++) if (i in page) print "page", host[i], at[i] page[i]
            for (i = 1; i <= includes; i++) print "include", pattern[i], host[within[i]], at[within[i]], below[i]
        }'
}

# Prints the servers in the files of the ready-made action for balancers, which puts each host's name in a comment.
upstreams() {
    for file in "${server%/*}"/conf.d/upstream-*.conf; do
        upstream=${file##*/upstream-}
        if ! is_file "$file" || ! is_plain "$upstream"; then continue; fi
        text_of "$file" | awk -v own="{server=\"$server\",upstream=\"${upstream%.conf}\"" '
            $1 == "server" && !/^[^#]*[ \t]down[ \t;]/ {
                member = $(NF - 1) == "#" ? $NF : $2; gsub(/[^A-Za-z0-9_.:-]/, "", member)
                if (!seen[member]++ && ++count <= 1000) print "nginx_upstream_member_info" own ",member=\"" member "\"} 1"
            }
            END { if (NR && count <= 1000) print "nginx_upstream_members" own "} " count + 0 }'
    done
}

print_status() {
    contains "$answer" 'Active connections:' || return
    printf '%s\n' "$answer" | awk -v own="{server=\"$server\"} " '
        function put(name, value) { if (value ~ /^[0-9]+$/) print "nginx_" name own value }
        /^Active/ && !pages++ { put("up", 1); put("connections_active", $3) }
        /^ [0-9]/ { put("connections_accepted", $1); put("connections_handled", $2); put("http_requests_total", $3) }
        /^Reading/ { put("connections_reading", $2); put("connections_writing", $4); put("connections_waiting", $6); exit }'
}

# Behind a balancer, nginx may drop each client that does not begin with the PROXY protocol. It logs that, so the pack remembers it.
fetch_status() {
    if ! is_paused "plain,$key"; then
        fetch "$url" 999 "${page%%=*}"
        case $code in 4 | 35 | 52 | 55 | 56) ;; *) return ;; esac
    fi
    answer=$(with_proxy_protocol=1 && http_get "$url" 999 "${page%%=*}")
    code=$?
    case $code in 0 | 22) echo "# REFUSED plain,$key" ;; esac
}

measure() {
    if [ "$address" ]; then
        guard_port || return
        repeat_refusal && return
        find_url /stub_status
        fetch "$url" 999
        print_status || report_fetch "shows no status at $url. Name the URL of a location with stub_status"
        page_certificate
        return
    fi
    [ -f "$server" ] || { unread "can't be read: $(id -un) finds no such file, or its path has a space"; return; }
    upstreams
    found="include $server" pages='' hidden='' foreign=''
    for depth in 1 2 3 4 last; do
        set --
        places=
        while read -r kind first second third fourth; do
            if [ "$kind" = page ]; then
                ! is_plain "$first$second" || pages="$pages $first=$second"
                continue
            fi
            is_plain "$fourth" || fourth=/
            is_plain "$second" || second=localhost
            is_plain "$third" || third=http://127.0.0.1
            for file in $first; do
                if is_file "$file"; then
                    set -- "$@" "$file"
                    # An argument has at most 128 KiB. So many files are sites, which have their own addresses.
                    [ $# -gt 500 ] || places="$places $second $third $fourth"
                elif [ -f "$file" ] && [ ! -r "$file" ]; then hidden=$file; fi
            done
        done <<END
$found
END
        if [ $# = 0 ] || [ $depth = last ]; then break; fi
        found=$(search "$@")
    done
    answer='' tried=0
    for page in $pages; do
        url=${page#*=} authority=${page#*://}
        is_own "${authority%%/*}" || { foreign=$url; continue; }
        tried=$((tried + 1))
        # A reload starts new workers, and so ends a pause.
        workers=
        read -r workers _ 2>/dev/null <"/proc/$pid/task/$pid/children"
        key=$page,$pid,$workers
        if is_paused "$key"; then
            answer=$note code=0
        else
            split_address "$url" && guard_port || return
            fetch_status
        fi
        print_status && return
        case $answer in
        # nginx logs each of these as an error.
        *'error: 40'[134]* | *'ERROR 40'[34]* | *'Authentication Failed'*) printf '# REFUSED %s %s\n' "$key" "${answer##*"$nl"}" ;;
        esac
        [ $tried -lt 3 ] || break
    done
    case $tried:${code-}:$answer in
    0:*) if [ "$hidden" ]; then unread "has no status page that can be seen: let $(id -un) read $hidden"; elif [ "$foreign" ]; then
        unread "is not read at $foreign, which is no IP address of this host. Let its status page listen on 127.0.0.1"
    else
        [ "$server" != /etc/nginx/nginx.conf ] || offer_grant
        unread "has no status page. Add this to its http block, such as in conf.d/status.conf, and reload: server { listen 127.0.0.1:10001; access_log off; location = /stub_status { stub_status; } }"
    fi ;;
    ?:127:*) unread "can't be read: install curl" ;;
    # nginx has answered with something else, or does not listen there until its next reload, or the client has a problem with TLS.
    ?:[0-35-8]:* | ?:22:* | ?:63:* | *'Connection refused'* | *certificate* | *'wrong version'* | *' alert '*)
        case $secret:$answer in
        :*'error: 401'* | :*'Authentication Failed'*) unread "wants a login at $url: $(naming "$server" "$with_login")"; return ;;
        esac
        split_address "$url"
        unread "shows no status at $url. Reload it, or allow $bare_host there: ${answer%%<*}" ;;
    *) down "does not answer at $url" ;;
    esac
}
