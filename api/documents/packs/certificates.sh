# shellcheck shell=sh
export LC_ALL=C SSL_CERT_FILE=/dev/null
# Prints `PORT ADDRESS` for each listener. It leaves out this SSH server, and ports that never have TLS, or print what they get.
listening() {
    cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v skipped=" 22 23 53 80 111 139 445 515 2049 5355 9100 ${SSH_CONNECTION##* } " '
        function number(hex, i, n) { for (i = 1; i <= length(hex); i++) n = 16 * n + index("123456789ABCDEF", substr(hex, i, 1)); return n + 0 }
        function v4(hex) { return number(substr(hex, 7, 2)) "." number(substr(hex, 5, 2)) "." number(substr(hex, 3, 2)) "." number(substr(hex, 1, 2)) }
        function v6(hex, i, text) {
            for (i = 1; i < 32; i += 8) text = text ":" substr(hex, i + 6, 2) substr(hex, i + 4, 2) ":" substr(hex, i + 2, 2) substr(hex, i, 2)
            return "[" substr(text, 2) "]"
        }
        $4 == "0A" {
            split($2, part, ":"); hex = part[1]; port = number(part[2]); sub(/^0000000000000000FFFF0000/, "", hex)
            if (!index(skipped, " " port " ") && !seen[port, hex ~ /^0+$/ ? "" : hex]++)
                print port, hex == "00000000" ? "127.0.0.1" : hex ~ /^0+$/ ? "[::1]" : length(hex) == 8 ? v4(hex) : v6(hex)
        }' | sort -n
}
# Prints `PORT|FIELD=...|...` for the certificate that a port shows for the name $3, or `PORT|slow`.
shake() {
    case $1 in 21) tls=ftp ;; 25 | 587) tls=smtp ;; 110) tls=pop3 ;; 143) tls=imap ;; 3306) tls=mysql ;; 5432) tls=postgres ;; *) tls= ;; esac
    shown=$(timeout 3 openssl s_client -connect "$2:$1" ${tls:+-starttls "$tls"} ${3:+-servername "$3"} 2>/dev/null </dev/null)
    case $?:$shown in
    *'BEGIN CERTIFICATE'*)
        printf '%s\n' "$1|$(printf '%s\n' "$shown" | openssl x509 -noout -enddate -subject -issuer -nameopt RFC2253 | tr '|\n' '_|')" ;;
    124:* | 143:*) echo "$1|slow" ;;
    esac
}
# Shakes hands for the lines of its input, 16 at once.
shake_all() {
    count=0
    while read -r port address name; do
        shake "$port" "$address" "$name" &
        [ $(((count += 1) % 16)) != 0 ] || wait
    done
    wait
}
# Prints a line with the name of each site. HAProxy has them only in its certificates, whose files are mostly secret, and named after them.
site_names() {
    grep -RhsiE '^[^#]*(server_name|ServerName)[[:space:]]' /etc/nginx/nginx.conf /etc/nginx/conf.d /etc/nginx/sites-enabled /etc/apache2/sites-enabled /etc/httpd/conf.d
    awk '{ sub(/#.*/, ""); for (i = 1; i < NF; i++) if ($i == "crt") print $(i + 1) }' /etc/haproxy/haproxy.cfg 2>/dev/null | while read -r path; do
        if [ -d "$path" ]; then printf '%s\n' "$path"/*; else printf '%s\n' "$path"; fi
    done | sed -n 's,.*/,,; s/\.pem$//p; s/\.crt$//p'
}

for tool in awk cat grep head sed sort timeout tr wc; do
    command -v $tool >/dev/null || { echo "certificates are looked for with $tool: install it" >&2 && exit 1; }
done
ports=$(listening)
[ "$ports" ] || { echo '# ABSENT' && exit; }
command -v openssl >/dev/null || { echo 'certificates are read with openssl: install it' >&2 && exit 1; }
found=$(echo "$ports" | head -n 48 | shake_all)
# A web server has a certificate for each of its sites, and may refuse those who name none.
sites=
case $ports in *'443 '*)
    sites=$(site_names |
        awk -v ports="$(echo "$ports" | tr '\n' ' ')" -v slow="|$(echo "$found" | sed -n 's/|slow$//p' | tr '\n' '|')" '
            { sub(/.*([Ss]erver_?[Nn]ame)[ \t]+/, ""); sub(/[ \t;:].*/, ""); sub(/^\*?\./, "www.") }
            /^[A-Za-z0-9][A-Za-z0-9.-]*$/ && !seen[$0]++ {
                for (i = split(ports, word, " ") - 1; i > 0; i -= 2) if (word[i] ~ /443$/ && !index(slow, "|" word[i] "|")) print word[i], word[i + 1], $0
            }')
    [ "$sites" ] && found="$found
$(echo "$sites" | head -n 64 | shake_all)" ;;
esac
printf '%s\n' "$found" | KNOWN=${RSCALER_SERVICES-} awk -F '|' -v ports="$(echo "$ports" | wc -l)" -v sites="$(echo "$sites" | wc -l)" '
    function common_name(text) {
        if (match(text, /CN=[^,]*/)) text = substr(text, RSTART + 3, RLENGTH - 3); else sub(/^[a-z]*= */, "", text)
        gsub(/[^A-Za-z0-9 *_.=,-]/, "_", text); return "\"" substr(text, 1, 100) "\""
    }
    function seconds(date, word, month, year) {
        split(date, word, /[= :]+/); month = (index("JanFebMarAprMayJunJulAugSepOctNovDec", word[2]) + 2) / 3; year = word[7] - (month < 3)
        date = 365 * year + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * ((month + 9) % 12) + 2) / 5) + word[3] - 719469
        return date * 86400 + word[4] * 3600 + word[5] * 60 + word[6]
    }
    $2 == "slow" { slow[$1] }
    $2 ~ /^notAfter=/ {
        labels = "port=\"" $1 "\",cn=" common_name($3) ",issuer_cn=" common_name($4); end = seconds($2)
        if (!(labels in ends) || end < ends[labels]) ends[labels] = end
        if (!($1 in first) || end < first[$1]) first[$1] = end
    }
    END {
        for (labels in ends) printf "ssl_cert_not_after{%s} %.0f\n", labels, ends[labels]
        for (port in first) { count++; printf "probe_ssl_earliest_cert_expiry{port=\"%s\"} %.0f\n", port, first[port] }
        for (port in slow) if (port in first || index(ENVIRON["KNOWN"], "port=\"" port "\"")) {
            count++; first[port]; failed[port]; print "# INCOMPLETE port " port " has not shown its certificate within 3 s"
        }
        for (port in first) print "service_info{port=\"" port "\"} 1\nssl_probe_success{port=\"" port "\"} " !(port in failed)
        if (ports > 48 || sites > 64) print "# INCOMPLETE only the lowest 48 listeners and 64 sites are read"
        else if (!count) print "# ABSENT"
    }'
