# shellcheck shell=sh
# It first collects facts about the listening ports, and connects only to those that `choose` takes. A fact is one of these lines:
#   listens PORT ADDRESS UID
#   named WORD...           a line of the file tls-ports
#   speaks PORT PROTOCOL    one with STARTTLS, or `tls`, or `direct` for TLS that is known to be no TCP proxy
#   forwards FROM TO        a proxy passes each connection on; both are ports, or names in its configuration
#   header PORT             it wants the header of the PROXY protocol, and logs an error without it
#   mysql PORT              MySQL blocks an address that often connects without a login
#   mysqld PORT             the same, and no proxy is in between
#   waits PORT              a connection would start or end a program
#   unsure PORT             it may wait
#   site NAME               a web server may show another certificate to those who ask for this name
#   crt PATH                HAProxy has certificates there
#   closed PATH             the login may not read this configuration of a server for TLS
export LC_ALL=C SSL_CERT_FILE=/dev/null
PATH=$PATH:/usr/sbin:/sbin
usual='21:ftp 25:smtp 110:pop3 143:imap 587:smtp 5432:postgres 443 465 636 853 990 993 995 2376 3269 4443 5061 5671 6443 8443 8883 9443'
# The programs whose configuration can name further ports with TLS.
servers='nginx openresty apache2 httpd haproxy stunnel stunnel4 master exim exim4 dovecot'

# Whether no port can have a certificate to read, as on most hosts. At the first doubt, it leaves the answer to the full search.
has_nothing() {
    [ -z "${RSCALER_SERVICES-}$has_port_file" ] && [ -r /proc/1/comm ] || return 1
    # For /proc/net/tcp, the kernel walks through its whole table of connections.
    listening=$(ss -tn state listening) || return 1
    # mawk starts in half the time.
    awk='awk'
    ! command -v mawk >/dev/null || awk=mawk
    # shellcheck disable=SC2016 # The program is that of awk.
    LISTENING=$listening $awk -v usual="$usual" -v servers=" $servers socat " -v ssh="${SSH_CONNECTION##* }" 'BEGIN {
        for (n = split(usual, word, " "); n; n--) common[word[n] + 0]
        for (n = split(ENVIRON["LISTENING"], line, "\n"); n > 1; n--) {
            split(line[n], word, " "); port = word[3]; sub(/.*:/, "", port)
            if (port in common || port !~ /^[0-9]+$/) exit 1
            others += port != ssh
        }
        for (n = 1; others && n < ARGC; n++) {
            if ((getline name <(file = ARGV[n] "/comm")) > 0 && index(servers, " " name " ")) exit 1
            close(file)
        }
    }' /proc/[0-9]*
}
fail() { printf '%s\n' "$1" >&2; exit 1; }
has_port_file=
for file in /etc/rscaler-host/tls-ports "${HOME-}/.rscaler/tls-ports"; do
    [ -e "$file" ] || continue
    [ -r "$file" ] || fail "ports are named in $file: let the login read it"
    has_port_file=1
done
if has_nothing 2>/dev/null; then echo '# ABSENT'; exit; fi

listeners() {
    cat /proc/net/if_inet6 /proc/net/tcp /proc/net/tcp6 | awk '
        $1 ~ /^0+1$/ { has_ipv6 = 1 }
        function number(hex, i, n) { for (i = 1; i <= length(hex); i++) n = 16 * n + index("123456789ABCDEF", substr(hex, i, 1)); return n + 0 }
        function v4(hex) { return number(substr(hex, 7, 2)) "." number(substr(hex, 5, 2)) "." number(substr(hex, 3, 2)) "." number(substr(hex, 1, 2)) }
        function v6(hex, i, text) {
            # A socket for both families still answers on IPv4 after IPv6 was turned off.
            if (hex ~ /^0+$/ && !has_ipv6) return "127.0.0.1"
            if (hex ~ /^0+(1000000)?$/) return "[::1]"
            for (i = 1; i < 32; i += 8) text = text ":" substr(hex, i + 6, 2) substr(hex, i + 4, 2) ":" substr(hex, i + 2, 2) substr(hex, i, 2)
            return "[" substr(text, 2) "]"
        }
        $4 == "0A" {
            split($2, part, ":"); hex = part[1]; port = number(part[2]); sub(/^0000000000000000FFFF0000/, "", hex)
            if (!seen[port, hex ~ /^0+$/ ? "" : hex]++)
                print "listens", port, hex == "00000000" ? "127.0.0.1" : length(hex) == 8 ? v4(hex) : v6(hex), $8
        }'
}

# Prints the name and the arguments of each process whose ports matter.
processes() {
    servers="$servers mysqld mariadbd inetd inetutils-inetd xinetd"
    # If /proc hides other users, any of them may run.
    [ -r /proc/1/comm ] || echo "$servers" | tr ' ' '\n'
    grep -lsxE "$(echo "$servers" | tr ' ' '|')|socat|ssh|docker-proxy|systemd-socket-|nc|nc\..*|ncat|netcat" /proc/[0-9]*/comm |
        while read -r file; do
            read -r name <"$file" && printf '\001%s ' "$name" && cat "${file%comm}cmdline"
        done | tr '\000\n\001' '  \n' | sort -u | head -n 500
}

# Prints the facts in the arguments and the configuration of these processes.
configured() {
    awk '
        function port_of(text) { sub(/.*[:@]/, "", text); return text in service ? service[text] : text }
        function option(name, otherwise, i, values) {
            for (i = 2; i < NF; i++) if ($i == name) values = values " " $(i + 1)
            return values ? values : otherwise
        }
        function folder_of(path) { sub(/\/[^\/]*$/, "", path); sub(/^ /, "", path); return path }
        # Any user can start a server, so the patterns are checked before they reach a shell, and a file may be a pipe.
        function load(kind, patterns, command, line, word, n) {
            if (patterns !~ /^[A-Za-z0-9_.\/*?@+ -]+$/ || loaded[kind, patterns]++ || ++loads[kind] > 200) return
            command = "for f in " patterns "; do for f in \"${f%/*}\" \"$f\"; do [ -r \"$f\" ] || [ ! -e \"$f\" ] || echo \"==> closed $f\"; done; "
            command = command "for f in \"$f\" \"$f\"/*; do [ -f \"$f\" ] && set -- \"$@\" \"$f\"; done; done; "
            command = command "timeout 2 head -c 4194304 -- /dev/null \"$@\""
            while ((command | getline line) > 0) {
                if (kind ~ /nginx|apache|haproxy|stunnel/ && line ~ /^==> closed [A-Za-z0-9_.\/@+-]+$/) { print substr(line, 5); closed[substr(line, 12)] }
                sub(/#.*|^==> .*/, "", line); gsub(/["\047\r]/, "", line)
                if (kind == "nginx") { nginx_line(line); continue }
                if (kind != "postfix") gsub(/=/, " ", line)
                if (!(n = split(line, word, " "))) continue
                if (kind == "apache") apache(word, n)
                if (kind == "haproxy") haproxy(word, n, line)
                if (kind == "stunnel") stunnel(word)
                if (kind == "postfix") postfix(word, line)
                if (kind == "exim") exim(word, n)
                if (kind == "dovecot") dovecot(word)
                if (kind == "mysql" && word[1] ~ /^((admin|extra)[-_])?port$/) print "mysql", word[2]
                if (kind == "inetd" && word[2] == "stream") print "waits", port_of(word[1])
                if (kind == "xinetd" && word[1] ~ /^(service|port)$/) print "waits", port_of(word[2])
                if (kind == "services" && sub(/\/tcp$/, "", word[2])) for (; n; n--) service[word[n]] = word[2]
            }
            close(command)
        }
        function load_included(kind, pattern) { load(kind, (pattern ~ /^\// ? "" : folder "/") pattern) }
        function site(name) { sub(/^[a-z]*:\/\//, "", name); sub(/:.*/, "", name); sub(/^\*?\./, "www.", name); return name ~ /^[A-Za-z0-9][A-Za-z0-9.-]*$/ ? name : "" }
        function nginx_line(line, text, end, word, i) {
            while (match(line, /[;{}]/)) {
                text = pending " " substr(line, 1, RSTART - 1); end = substr(line, RSTART, 1); line = substr(line, RSTART + 1); pending = ""
                split(text, word, " ")
                if (end == "{" && word[1] ~ /^(http|stream|mail)$/) module = word[1]
                if (word[1] == "server_name") for (i = 2; i in word; i++) if (site(word[i])) { print "site", site(word[i]); break }
                if (word[1] == "listen" && text ~ /[ \t]proxy_protocol/) print "header", port_of(word[2])
                if (end == "{") block = word[1] == "upstream" ? word[2] : "block" (++blocks)
                else if (word[1] == "include") load_included("nginx", word[2])
                else if (word[1] == "listen" && text ~ /[ \t]ssl([ \t]|$)/) print "speaks", port_of(word[2]), module == "http" ? "direct" : "tls"
                else if (module == "stream" && word[1] == "listen") print "forwards", port_of(word[2]), block
                else if (module == "stream" && word[1] ~ /^(proxy_pass|server)$/) print "forwards", block, port_of(word[2])
            }
            pending = substr(pending " " line, 1, 1000)
        }
        function apache(word, n, key) {
            key = tolower(word[1])
            if (key == "servername" && site(word[2])) print "site", site(word[2])
            if (key == "serverroot") folder = word[2]
            if (key == "listen" && word[3] == "https") print "speaks", port_of(word[2]), "direct"
            if (key == "<virtualhost") for (hosts = 0; n > 1; n--) host[++hosts] = port_of(word[n]) + 0
            if (key == "</virtualhost>") hosts = 0
            if (key == "sslcertificatefile" || key tolower(word[2]) == "sslengineon") for (n = hosts; n; n--) print "speaks", host[n], "direct"
            if (key ~ /^include/) load_included("apache", word[2])
        }
        function haproxy(word, n, line, address, i) {
            if (word[1] == "crt-base") crt_base = word[2] "/"
            for (i = 1; i < n; i++) if (word[i] == "crt") print "crt", (word[i + 1] ~ /^\// ? "" : crt_base) word[i + 1]
            if (word[1] ~ /^(defaults|frontend|backend|listen|peers)$/) {
                block = "proxy/" word[2]; section++
                if (word[1] == "defaults") defaults = section; else if (word[3] != "from") mode[section] = mode[defaults]
            }
            if (word[1] == "mode") mode[section] = word[2]
            if (word[1] ~ /^(default|use)_backend$/) print "forwards", block, "proxy/" word[2]
            if (word[1] ~ /^server(-template)?$/) print "forwards", block, port_of(word[word[1] == "server" ? 3 : 4])
            if (word[2] == "mysql-check") print "mysql", block
            if (word[1] == "bind") for (n = split(word[2], address, ","); n; n--) {
                if (line ~ /[ \t]accept-proxy/) print "header", port_of(address[n])
                if (line ~ /[ \t]ssl([ \t]|$)/) binds[port_of(address[n]), section]
                else print "forwards", port_of(address[n]), block
            }
        }
        # As a client, or with a `protocol`, stunnel connects to its target before any handshake.
        function stunnel(word) {
            if (word[1] ~ /^\[/) passes[tunnel = ++tunnels] = passes[0]
            if (word[1] == "accept") accepts[tunnel] = port_of(word[2])
            if (word[1] == "connect") connects[tunnel] = port_of(word[2])
            if (word[1] ~ /^(client|protocol)$/) passes[tunnel] = word[2] != "no"
        }
        function postfix(word, line) {
            if (line ~ /^[^ \t]/) block = word[2] == "inet" && word[8] == "smtpd" ? port_of(word[1]) : ""
            if (block && line ~ /smtpd_tls_wrappermode *= *yes/) print "speaks", block, "direct"
            if (block && line ~ /^[^ \t]/) print "speaks", block, "smtp"
        }
        function exim(word, n, i, list) {
            if (word[1] ~ /^(daemon_smtp|tls_on_connect)_ports?$/) for (; n > 1; n--) for (i = split(word[n], list, ":"); i; i--)
                print "speaks", port_of(list[i]), word[1] ~ /^tls/ ? "direct" : "smtp"
        }
        function dovecot(word) {
            if (word[1] ~ /^(inet_listener|})$/) block = word[2]
            if (word[2] ~ /^(imap|pop3)s$/) print "speaks", port_of(word[2]), "direct"
            if (word[1] == "port" && block ~ /^(imap|pop3|submission)s?$/)
                print "speaks", word[2], block ~ /s$/ ? "direct" : block == "submission" ? "smtp" : block
        }
        BEGIN { load("services", "/etc/services") }
        $1 ~ /^(nginx|openresty)$/ && !/(worker|manager|loader) process/ {
            n = split(option("-c", "/etc/nginx/nginx.conf /usr/local/nginx/conf/nginx.conf /usr/local/openresty/nginx/conf/nginx.conf"), files, " ")
            for (; n; n--) { folder = folder_of(files[n]); load("nginx", files[n]) }
            if ("/etc/nginx/nginx.conf" in closed) { module = "http"; load("nginx", "/etc/nginx/conf.d/*.conf /etc/nginx/sites-enabled/*") }
        }
        $1 == "apache2" { folder = "/etc/apache2"; load("apache", option("-f", folder "/apache2.conf")) }
        $1 == "httpd" { folder = "/etc/httpd"; load("apache", option("-f", folder "/conf/httpd.conf /etc/apache2/httpd.conf")) }
        $1 == "haproxy" { defaults = 0; load("haproxy", option("-f", "/etc/haproxy/haproxy.cfg")) }
        $1 ~ /^stunnel/ { tunnel = passes[0] = 0; load("stunnel", $3 ~ /^\// ? $3 : "/etc/stunnel/*.conf") }
        $1 == "master" { load("postfix", "/etc/postfix/master.cf") }
        $1 ~ /^exim/ { load("exim", "/var/lib/exim4/config.autogenerated /etc/exim4/exim4.conf /etc/exim/exim.conf") }
        $1 == "dovecot" { load("dovecot", "/etc/dovecot/dovecot.conf /etc/dovecot/conf.d/*.conf") }
        $1 ~ /^(inetutils-)?inetd$/ { load("inetd", "/etc/inetd.conf /etc/inetd.d") }
        $1 == "xinetd" { load("xinetd", "/etc/xinetd.conf /etc/xinetd.d") }
        $1 ~ /^(mysqld|mariadbd)$/ {
            gsub(/=/, " ")
            print "mysql", option("--port", option("-P", 3306))
            load("mysql", option("--defaults-file", "/etc/my.cnf /etc/my.cnf.d /etc/mysql/*.cnf /etc/mysql/*.d"))
        }
        $1 == "docker-proxy" { print "forwards", option("-host-port"), option("-container-port") }
        $1 == "ssh" { for (i = 3; i <= NF; i++) if ((n = split($i, part, ":")) > 2) { sub(/^-.*L/, "", part[1]); print "forwards", part[n - 2], part[n] } }
        $1 == "socat" && match($0 = tolower($0), /-l(isten)?:[0-9]+/) {
            from = port_of(substr($0, RSTART, RLENGTH))
            if (!/,fork/) print "waits", from
            else if (/ssl-l/) print "speaks", from, "tls"
            else print "forwards", from, port_of($NF) + 0
        }
        $1 ~ /^(nc|netcat)/ && / -[a-z-]*l/ || $2 ~ /systemd-socket-activate$/ {
            for (i = 3; i <= NF; i++) if (match($i, /[0-9]+$/)) print "waits", substr($i, RSTART)
        }
        END {
            for (i in binds) { split(i, part, SUBSEP); print "speaks", part[1], mode[part[2]] == "http" ? "direct" : "tls" }
            for (i in accepts) print passes[i] ? "forwards" : "speaks", accepts[i], passes[i] ? connects[i] : "tls"
        }'
}

# Every login sees the cgroup of a socket, and root also its process.
owners() {
    timeout 2 ss -ltnep | awk '
        { port = $4; sub(/.*:/, "", port) }
        /"(mysqld|mariadbd)"|\/(mysqld?|mariadb)(@[^ \/]*)?\.service/ { print "mysqld", port }
        /inetd("|\.service)|\/user@[^ ]*(\.socket|\/init\.scope)/ { print "waits", port }'
}

# A socket of systemd waits unless its service runs.
socket_units() {
    [ -d /run/systemd/system ] || return 0
    if ! sockets=$(timeout 2 systemctl show -p Listen -p ListenStream -p Triggers -p Accept '*.socket') ||
        ! running=$(timeout 2 systemctl list-units --full --plain --no-legend --type=service --state=running); then
        for folder in /etc/systemd/system /run/systemd/* /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system; do
            grep -hs '^ *ListenStream' "$folder"/*.socket "$folder"/*.socket.d/*.conf
        done | sed 's/.*[=:]/unsure /'
        return
    fi
    printf '%s\n' "$running" "$sockets" '' | awk '
        $4 == "running" { runs["Triggers=" $1] }
        /^Triggers=/ { unit = $1 }
        /^Accept=yes/ { is_started_anew = 1 }
        /^Listen.*Stream/ { sub(/.*[=:]/, "", $1); ports[++count] = $1 }
        !NF {
            for (; count; count--) {
                if (is_started_anew || !(unit in runs)) print "waits", ports[count]
                if (unit ~ /=(mysqld?|mariadb)[@.]/) print "mysqld", ports[count]
            }
            unit = is_started_anew = ""
        }'
}

# Turns the facts into `ask PORT ADDRESS PROTOCOL` for each handshake, and into lines for `report`.
choose() {
    KNOWN=${RSCALER_SERVICES-} awk -v usual="$usual" \
        -v ssh="${SSH_CONNECTION##* }" -v mysql_uid="$(id -u mysql 2>/dev/null)" '
        function was(port) { return index(ENVIRON["KNOWN"], "port=\"" port "\"") }
        function is_remembered(port) { return was(port) || index(ENVIRON["KNOWN"], "port=\"" port "/missed/") }
        # Gives a property also to each port from which a connection gets to a port that has it.
        function spread(set, i, has_grown) {
            do {
                has_grown = 0
                for (i = 1; i <= edges; i++) if (to[i] in set && !(from[i] in set)) has_grown = set[from[i]] = 1
            } while (has_grown)
        }
        function name_ports(text, n, word, part) {
            gsub(/[,\r]/, " ", text)
            for (n = split(text, word, " "); n; n--) {
                split(word[n], part, ":")
                if (word[n] ~ /^[1-9][0-9]*(:(tls|smtp|imap|pop3|ftp|ldap|postgres|off))?$/ && part[1] < 65536) named[part[1]] = part[2]
                else print "note|INCOMPLETE the file tls-ports has `" word[n] "`: write it as in 9200 2525:smtp 8443:off"
            }
        }
        # A certificate that is watched stays so, also without the pack mysql. A proxy would hide the harmless source address that `shake` uses.
        function is_harmless_mysql(port, uid) { return is_remembered(port) && !(port in proxy) && (port in mysqld || uid == mysql_uid) }
        function decide(port, address, uid, protocol, is_wanted) {
            protocol = port in speaks ? speaks[port] : port in common ? common[port] : "tls"
            if (port in named && named[port]) protocol = named[port]
            if (protocol == "off" || port == ssh) return
            if (was(port "/mysql")) print port "|mysql"
            is_wanted = port in named || is_remembered(port)
            if (!(is_wanted || port in speaks || port in common)) return
            # The sockets of system units belong to root.
            if (port in waits || port in unsure && (uid == 0 || port in proxy)) {
                if (was(port)) print port "|waits"
                if (port in waits) print "note|port " port " is left alone: a connection would start or end a program"
                else print "note|" (was(port) || port in named ? "INCOMPLETE " : "") "port " port " may start a service, and systemctl does not answer"
            } else if (port in mysql) {
                if (is_harmless_mysql(port, uid)) { print "ask", port, address, port == 3306 ? "mysql" : "galera"; return }
                print "note|" (port in named ? "INCOMPLETE " : "") "port " port " is left alone: it leads to MySQL, whose certificate the pack mysql reads"
            } else if (!is_wanted && port in header) {
                print "note|port " port " is left alone: it wants the PROXY protocol. Watch its certificate with a probe"
            } else if (!is_wanted && port in strange && !(port in speaks) && port != 443) {
                print "note|port " port " is left alone: it leads to a port of unknown kind. If that has TLS, write " port " into the file tls-ports"
            } else {
                if (port in named) print port "|named"
                print "ask", port, address, protocol
            }
        }
        BEGIN {
            for (n = split(usual, word, " "); n; n--) common[word[n] + 0] = split(word[n], part, ":") > 1 ? part[2] : "tls"
            mysql[3306]
        }
        $1 == "listens" { listener[++count] = $0; if ($4 == mysql_uid || was($2 "/mysql")) mysql[$2] }
        $1 == "speaks" && NF == 3 && ($3 == "tls" || speaks[$2] !~ /tls|direct/) { speaks[$2] = $3 }
        $1 == "forwards" { from[++edges] = $2; to[edges] = $3; proxy[$2] }
        $1 ~ /^mysql/ { mysql[$2] }
        $1 == "mysqld" { mysqld[$2] }
        $1 == "named" { name_ports(substr($0, 7)) }
        $1 == "header" { header[$2] }
        $1 ~ /^(site|crt|closed)$/ && NF == 2 && !/[|]/ { print }
        $1 == "waits" { waits[$2] }
        $1 == "unsure" { unsure[$2] }
        END {
            for (i = 1; i <= edges; i++) if (to[i] ~ /^[0-9]+$/ && !(to[i] in common || to[i] in speaks)) strange[to[i]]
            for (port in named) if (named[port] == "off") print port "|off"
            spread(strange); spread(mysql); spread(waits); spread(unsure)
            for (i = 1; i <= count; i++) { split(listener[i], word, " "); decide(word[2], word[3], word[4]) }
        }'
}

# Before version 3, openssl shows the certificate of an unfinished handshake only among the bytes of its messages.
first_certificate() {
    awk '
        function number(hex, i, n) { for (i = 1; i <= length(hex); i++) n = 16 * n + index("123456789abcdef", substr(hex, i, 1)); return n + 0 }
        function digit(n) { return substr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", n + 1, 1) }
        /^-----BEGIN CERT/, /^-----END CERT/ { pem = pem $0 "\n" }
        !/^ / { is_wanted = /^<<<.*, Certificate$/; if (is_wanted) start = /TLS 1\.3/ ? 23 : 21; next }
        is_wanted { gsub(/ /, ""); bytes = bytes $0 }
        END {
            if (!start) { print pem; exit }
            bytes = substr(bytes, start, 2 * number(substr(bytes, start - 6, 6)))
            for (; length(bytes) % 6; bytes = bytes "00") padding = padding "="
            for (i = 0; i < length(bytes); i += 3) { n = number(substr(bytes, i + 1, 3)); text = text (i % 96 ? "" : "\n") digit(int(n / 64)) digit(n % 64) }
            print "-----BEGIN CERTIFICATE-----" substr(text, 1, length(text) - length(padding)) padding "\n-----END CERTIFICATE-----"
        }'
}

# shake PORT ADDRESS PROTOCOL [SITE] prints `PORT|FIELD=...|...` for the certificate, or `PORT|slow`, or `PORT|mysql`.
shake() {
    case $3 in
    direct | galera) options= ;;
    # A proxy that ends TLS connects to its backend after the handshake. No certificate was valid in 1970, so this one stops early.
    tls) options='-attime 1 -verify_return_error' ;;
    *) options="-starttls $3" ;;
    esac
    # MySQL counts no errors for these two source addresses, on whichever address it listens.
    case $3:$2 in
    mysql:\[* | galera:\[*) options="$options -bind [::1]:0" ;;
    mysql:* | galera:*) options="$options -bind 127.0.0.1:0" ;;
    esac
    # shellcheck disable=SC2086 # These are several options.
    shown=$(timeout 3 openssl s_client -connect "$2:$1" -msg -showcerts $options ${4:+-servername "$4"} 2>/dev/null </dev/null)
    case $?:$shown in
    *', Certificate'* | *'BEGIN CERTIFICATE'*)
        fields=$(printf '%s\n' "$shown" | first_certificate | openssl x509 -noout -enddate -subject -issuer -startdate -nameopt RFC2253 | tr '|\n' '_|')
        printf '%s\n' "$1|$fields" ;;
    124:* | 143:*) echo "$1|slow" ;;
    # MySQL's greeting or refusal, from behind a proxy that is not known here.
    *'[length 0005]'?'    '??' 00 00 00 '[0f][af]*) echo "$1|mysql" ;;
    esac
}

# Shakes hands for the lines of its input, 16 at once.
shake_all() {
    count=0
    while read -r port address protocol name; do
        [ "$port" ] || continue
        shake "$port" "$address" "$protocol" "$name" &
        [ $(((count += 1) % 16)) != 0 ] || wait
    done
    wait
}

# Prints the name of each site. HAProxy has them only in its certificates, whose files are mostly secret, and named after them.
site_names() {
    printf '%s\n' "$chosen" | sed -n 's/^site //p'
    printf '%s\n' "$chosen" | sed -n 's/^crt //p' | while read -r path; do
        if [ -d "$path" ]; then printf '%s\n' "$path"/*; else printf '%s\n' "$path"; fi
    done | sed -n 's,.*/,,; s/^\*\{0,1\}\./www./; s/\.pem$//p; s/\.crt$//p'
}

# A web server has a certificate for each of its sites, and may refuse those who name none.
site_handshakes() {
    case $ports in *'443 '*) ;; *) return ;; esac
    site_names | awk -v ports="$(echo "$ports" | tr '\n' ' ')" -v skipped="|$(echo "$found" | sed -n 's/|[a-z][a-z]*$//p' | tr '\n' '|')" '
        /^[A-Za-z0-9][A-Za-z0-9.-]*$/ && !seen[$0]++ {
            for (i = split(ports, word, " ") - 2; i > 0; i -= 3)
                if (word[i] ~ /443$/ && !index(skipped, "|" word[i] "|")) print word[i], word[i + 1], word[i + 2], $0
        }'
}

report() {
    KNOWN=${RSCALER_SERVICES-} awk -F '|' -v today=$(($(date +%s) / 86400)) -v doubt="$doubt" \
        -v ports="$(echo "$ports" | wc -l)" -v sites="$(echo "$sites" | wc -l)" '
        function common_name(text) {
            if (match(text, /CN=[^,]*/)) text = substr(text, RSTART + 3, RLENGTH - 3); else sub(/^[a-z]*= */, "", text)
            gsub(/[^A-Za-z0-9 *_.=,-]/, "_", text); return "\"" substr(text, 1, 100) "\""
        }
        function seconds(date, word, month, year) {
            split(date, word, /[= :]+/); month = (index("JanFebMarAprMayJunJulAugSepOctNovDec", word[2]) + 2) / 3; year = word[7] - (month < 3)
            date = 365 * year + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * ((month + 9) % 12) + 2) / 5) + word[3] - 719469
            return date * 86400 + word[4] * 3600 + word[5] * 60 + word[6]
        }
        function fail(port, why) { kept[port]; success[port] = 0; print "# INCOMPLETE port " port " " why }
        # A server may be stopped, or still starting. So its port is kept as PORT/missed/DAY/TRIES, for 30 days or 3 tries in vain.
        function keep_missed(n, i, text, part, port, since, tries, missed) {
            n = split(ENVIRON["KNOWN"], text, /port="/)
            for (i = 2; i <= n; i++) {
                sub(/".*/, "", text[i]); split(text[i], part, "/"); port = part[1]
                if (part[2] == "mysql" || port in kept || (port "/mysql") in kept || port in off) continue
                since = part[2] ? part[3] : today
                tries = part[4] + (port in asked)
                if (today - since <= 30 && tries < 3 && ++missed <= 48) kept[port "/missed/" since "/" tries]
            }
        }
        /^ask / { split($0, word, " "); asked[word[2]] }
        $2 == "off" { off[$1] }
        $1 == "note" { if (!noted[$0]++) print "# " substr($0, 6); count += $2 ~ /^INCOMPLETE/ }
        $2 == "named" { named[$1] }
        $2 == "slow" { slow[$1] }
        $2 == "waits" { kept[$1] }
        $2 == "mysql" { kept[$1 "/mysql"] }
        # An Exim without a certificate keeps making itself new ones, for an hour or two.
        $4 ~ /O=Exim Developers/ { delete named[$1]; next }
        $2 ~ /^notAfter=/ {
            labels = "port=\"" $1 "\",cn=" common_name($3) ",issuer_cn=" common_name($4); end = seconds($2)
            if (!(labels in ends) || end < ends[labels]) { ends[labels] = end; starts[labels] = seconds($5) }
            if (!($1 in first) || end < first[$1]) first[$1] = end
            kept[$1]; success[$1] = 1
        }
        END {
            for (labels in ends) printf "ssl_cert_not_after{%s} %.0f\n", labels, ends[labels]
            for (labels in ends) printf "ssl_cert_not_before{%s} %.0f\n", labels, starts[labels]
            for (port in first) printf "probe_ssl_earliest_cert_expiry{port=\"%s\"} %.0f\n", port, first[port]
            for (port in slow) if (port in first || index(ENVIRON["KNOWN"], "port=\"" port "\"")) fail(port, "has not shown its certificate within 3 s")
            for (port in named) if (!(port in success)) { fail(port, "is in the file tls-ports, but shows no certificate"); delete kept[port] }
            keep_missed()
            for (port in kept) { count++; print "service_info{port=\"" port "\"} 1" }
            for (port in success) { count++; print "ssl_probe_success{port=\"" port "\"} " success[port] }
            if (ports > 48 || sites > 64) print "# INCOMPLETE only the lowest 48 listeners and 64 sites are read"
            else if (!count) print doubt ? "# INCOMPLETE " doubt : "# ABSENT"
        }'
}

for tool in awk cat date grep head id sed sort timeout tr wc; do
    command -v $tool >/dev/null || fail "certificates are looked for with $tool: install it"
done
[ -r /proc/net/tcp ] || fail 'ports are looked for in /proc/net/tcp: let the login read it'
chosen=$({
    listeners
    grep -hs . /etc/rscaler-host/tls-ports "${HOME-}/.rscaler/tls-ports" | sed 's/#.*//; s/^/named /; 200q'
    processes | configured
    [ "${only_look-}" ] || { owners; socket_units; }
} 2>/dev/null | choose)
ports=$(printf '%s\n' "$chosen" | sed -n 's/^ask //p' | sort -n)
[ -z "$ports" ] || command -v openssl >/dev/null || fail 'certificates are read with openssl: install it'
# Why to find nothing would prove nothing. A person who has named the ports has said which there are.
doubt=
[ "$has_port_file" ] || doubt=$(printf '%s\n' "$chosen" |
    sed -n '/^closed /{s,^closed \(.*\),the ports in \1 are not known: let the login read it\, or name those with TLS in ~/.rscaler/tls-ports\, which may be empty,p;q;}')
if [ "${only_look-}" ]; then
    [ "$ports$doubt" ] || echo '# ABSENT'
    exit 0
fi
found=$(echo "$ports" | head -n 48 | shake_all)
sites=$(site_handshakes)
{
    printf '%s\n' "$chosen" "$found"
    echo "$sites" | head -n 64 | shake_all
} | report
