# shellcheck shell=sh disable=SC2034,SC2154 # servers.sh follows.
title=nginx programs='nginx|openresty' client=nginx prefix=nginx label=server

# The server is its configuration file.
locate() {
    case $args in 'nginx: master process'*) ;; *) return 0 ;; esac
    if after ' -c ' "$args" || [ "$value" ]; then server=$value; else
        for server in /etc/nginx/nginx.conf /usr/local/nginx/conf/nginx.conf /usr/local/openresty/nginx/conf/nginx.conf; do
            [ -f "$server" ] && break
        done
    fi
    case $server in /*) ;; *) after ' -p ' "$args" && server=${value%/}/$server ;; esac
    resolve
}

# Prints `include PATTERN` for each include of these files, and `NAME URL` for each location with stub_status.
search() {
    text_of "$@" | awk -v folder="${server%/*}" '
        function statement(text, end, n, word) {
            gsub(/["\047]/, "", text); n = split(text, word, " ")
            if (word[1] == "server" && end == "{") { block++; path = "/" }
            if (word[1] == "location") path = word[n]
            if (word[1] == "server_name" && word[2] ~ /^[A-Za-z0-9]/) host[block] = word[2]
            if (word[1] == "include" && word[2] !~ /(mime.types|_params)$/) print "include", (word[2] ~ /^\// ? "" : folder "/") word[2]
            if (word[1] == "stub_status") { gsub(/^\^|\$$/, "", path); page[block] = path }
            if (word[1] == "listen" && word[2] !~ /^unix:/ && (!(block in at) || word[2] ~ /^127\./)) {
                address = word[2]; sub(/^(\*|0\.0\.0\.0):/, "", address); sub(/^\[::\]/, "[::1]", address)
                at[block] = (text ~ /[ \t]ssl/ ? "https://" : "http://") (address ~ /^[0-9]+$/ ? "127.0.0.1:" : "") address
            }
        }
        NR == 1 { block++ }
        /^==> .* <==$/ { block++; rest = ""; next }
        { sub(/#.*/, ""); rest = rest " " $0 }
        { while (match(rest, /[;{}]/)) { cut = RSTART; statement(substr(rest, 1, cut - 1), substr(rest, cut, 1)); rest = substr(rest, cut + 1) } }
        END { for (i = 1; i <= block; i++) if (i in page) print (i in host ? host[i] : "localhost"), (i in at ? at[i] : "http://127.0.0.1") page[i] }'
}

measure() {
    [ -f "$server" ] || { unread "can't be read: $(id -un) finds no such file, or its path has a space" && return; }
    patterns=$server pages='' hidden='' foreign=''
    for _ in 1 2 3; do
        set --
        for file in $patterns; do
            if is_file "$file"; then set -- "$@" "$file"; elif [ -f "$file" ] && [ ! -r "$file" ]; then hidden=$file; fi
        done
        [ $# != 0 ] || break
        found=$(search "$@") patterns=
        while read -r first second; do
            if [ "$first" = include ]; then patterns="$patterns $second"; elif is_plain "$first$second"; then pages="$pages $first=$second"; fi
        done <<END
$found
END
    done
    answer='' tried=0
    for page in $pages; do
        url=${page#*=} authority=${page#*://}
        is_own "${authority%%/*}" || { foreign=$url && continue; }
        tried=$((tried + 1))
        if command -v curl >/dev/null; then
            answer=$(curl -q -fsSgk -m 3 --max-filesize 999 --noproxy '*' -H "Host: ${page%%=*}" "$url" 2>&1)
        else
            answer=$(timeout 3 wget -nv -O - -t 1 --max-redirect=0 --no-proxy --no-check-certificate --header "Host: ${page%%=*}" "$url" 2>&1)
        fi
        code=$?
        case $answer in *'Active connections:'*)
            printf '%s\n' "$answer" | awk -v own="{server=\"$server\"} " '
                /^Active/ { print "nginx_up" own 1 "\nnginx_connections_active" own $3 }
                /^ [0-9]/ { print "nginx_connections_accepted" own $1 "\nnginx_connections_handled" own $2 "\nnginx_http_requests_total" own $3 }
                /^Reading/ { for (i = 1; i < 6; i += 2) print "nginx_connections_" tolower(substr($i, 1, 7)) own $(i + 1) }'
            return ;;
        esac
        [ $tried -lt 3 ] || break
    done
    case $tried:${code-} in
    0:*) if [ "$hidden" ]; then unread "has no status page that can be seen: let $(id -un) read $hidden"; elif [ "$foreign" ]; then
        unread "is not read at $foreign, which is no IP address of this host. Let its status page listen on 127.0.0.1"
    else
        unread "has no status page. Add this to its http block, such as in conf.d/status.conf, and reload: server { listen 127.0.0.1:8089; access_log off; location = /stub_status { stub_status; } }"
    fi ;;
    *:127) unread "can't be read: install curl or wget" ;;
    *:28 | *:124 | *:52 | *:56) down "does not answer at $url" ;;
    *) unread "shows no status at $url. Reload it, or allow 127.0.0.1 there: ${answer%%<*}" ;;
    esac
}
