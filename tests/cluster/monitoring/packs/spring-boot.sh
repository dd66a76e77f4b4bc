# shellcheck shell=bash disable=SC2034,SC2154 # machine.sh comes first.
# A web server stands in for the application, with pages in the formats of Spring Boot 2 and of later ones.
expect '' '^# ABSENT$'
mkdir -p www/actuator www/shop/manage www/locked
echo '/locked:monitor:a"b' >httpd.conf
busybox httpd -f -p 127.0.0.1:8080 -h /srv/www -c /srv/httpd.conf &
soon curl -s 127.0.0.1:8080
app() { named 127.0.0.1:8080 '' '' "$@"; }
app expect '' 'INCOMPLETE .* has no .*micrometer-registry-prometheus.*exposure.include' '^spring_boot_up.* NaN$' '!REFUSED'
echo '<html>Please sign in</html>' >www/actuator/prometheus
app expect '' 'INCOMPLETE .* shows no metrics of Micrometer' '^spring_boot_up.* NaN$'
echo 'process_uptime_seconds 1.5' >www/actuator/prometheus
app expect '' '^spring_boot_up.* 1$' '!^http_' '!INCOMPLETE'

# Spring Boot 2 ends its labels with a comma.
comma=,
# timer URI OUTCOME STATUS COUNT SECONDS
timer() {
    local labels="{exception=\"None\",method=\"GET\",outcome=\"$2\",server=\"own\",status=\"$3\",uri=\"$1\"$comma}"
    printf 'http_server_requests_seconds_%s%s %s\n' count "$labels" "$4" sum "$labels" "$5" max "$labels" 0.25
}
# pool NAME ACTIVE PENDING
pool() {
    local labels="{pool=\"$1\"$comma}"
    printf 'hikaricp_connections_%s%s %s\n' active "$labels" "$2" pending "$labels" "$3" max "$labels" 10.0 timeout_total "$labels" 0.0
}
# page SUCCESSES SECONDS: with probes that fail, and the lines of its input.
page() {
    {
        echo '# TYPE http_server_requests_seconds summary'
        timer '/orders/{id}' SUCCESS 200 "$1" "$2"
        timer '/patients/{id}/health' SUCCESS 200 1.0E7 0
        for uri in /actuator/prometheus '/actuator/health/**' /readyz; do timer "$uri" SERVER_ERROR 503 "$1" "$2"; done
        echo 'jvm_memory_used_bytes{area="heap",id="G1 Old Gen"} 2.5E7'
        echo 'process_uptime_seconds 60.5'
        cat
    } >www/actuator/prometheus
}
pool main 1.0 0.0 | page 100.0 1.0
app expect '' '^http_server_requests_seconds_count\{server="127.0.0.1:8080",outcome="SUCCESS"\} 10000100$' \
    'count.*"SERVER_ERROR"} 0$' '^hikaricp_connections_max.*,pool="main"} 10$' '!^jvm_' '!INCOMPLETE'

comma=
timer /pay SERVER_ERROR 500 50 1 | page 200 2
app expect spring-boot-errors 'count.*"SERVER_ERROR"} 50$'
timer /pay SERVER_ERROR 500 50 1 | page 300 400
app expect spring-boot-latency 'sum.*"SUCCESS"} 400$'
# A restart is no error, and no slow request.
pool main 10.0 4.0 | page 300 3
app expect spring-boot-pool 'pending.* 4$' 'count.*"SERVER_ERROR"} 0$'
app expect spring-boot-pool 'timeout_total.* 0$'

# The series of a large page are as few.
awk 'BEGIN { for (uri = 0; uri < 500; uri++) for (le = 0; le <= 70; le++)
    printf "http_server_requests_seconds_%s{outcome=\"CLIENT_ERROR\",uri=\"/%d\"%s} 1\n", le ? "bucket" : "count", uri, le ? ",le=\"" le "\"" : "" }' | page 300 3
app expect '' 'count.*"CLIENT_ERROR"} 500$' '!bucket' '!uri='
for name in 'a\"b} 1' {1..32}; do pool "$name" 0 0; done | page 300 3
app expect '' 'INCOMPLETE .* more than 32 pools' 'max.*pool="a_"} 10$' '!pool="32"' '^spring_boot_up.* 1$'
truncate -s 33M www/actuator/prometheus
app expect '' 'INCOMPLETE .* more than 32 MiB' '!^http_'

{
    timer /manage/health SUCCESS 200 7 1
    timer /manage/orders SUCCESS 200 2 1
    echo 'http_server_requests_active_seconds_max{method="GET",outcome="SUCCESS",status="200",uri="UNKNOWN"} 12.5'
    printf 'jdbc_connections_%s{name="dataSource"} 8.0\n' active max
} | tee www/shop/manage/prometheus >www/locked/prometheus
named http://127.0.0.1:8080/shop/manage/prometheus '' '' expect spring-boot-pool 'count.*"SUCCESS"} 2$' 'active_seconds_max.* 12.5$'
locked=http://127.0.0.1:8080/locked/prometheus
named $locked '' '' expect '' 'INCOMPLETE .* wants a login .*--password-secret' '!REFUSED'
named $locked monitor wrong expect '' 'INCOMPLETE .* refuses the login' '^# REFUSED'
named $locked monitor 'a"b' expect spring-boot-pool '^spring_boot_up.* 1$' '!INCOMPLETE'

# A page may be slow, or fail, while the application works. The errors of a gateway say that it does not.
mkdir www/cgi-bin
cgi() { printf '#!/bin/sh\n%s\n' "$1" | install /dev/stdin www/cgi-bin/page; }
script() { named http://127.0.0.1:8080/cgi-bin/page '' '' "$@"; }
cgi 'sleep 4; printf "Content-Type: text/plain\r\n\r\nprocess_uptime_seconds 9\n"'
SCRIPT=${SCRIPT/page_seconds=3/page_seconds=03} with RSCALER_SERVER_TIMEOUT=50 script expect '' '^spring_boot_up.* 1$'
SCRIPT=${SCRIPT/page_seconds=3/page_seconds=01} with RSCALER_SERVER_TIMEOUT=1 script expect spring-boot-down 'does not answer'
cgi 'printf "HTTP/1.0 500 Error\r\n\r\n"'
script expect '' '^spring_boot_up.* NaN$' 'INCOMPLETE .*500'
cgi 'printf "HTTP/1.0 502 Bad Gateway\r\n\r\n"'
script expect spring-boot-down 'INCOMPLETE .*502'

stop $!
# Another user's application gets the password only if a unit of the system runs it.
mkdir bin
cp "$(command -v busybox)" bin/java
setpriv --reuid nobody bash -c 'exec -a httpd /srv/bin/java -f -p 127.0.0.1:8080 -h /srv/www -c /srv/httpd.conf' &
soon curl -s 127.0.0.1:8080
in_cgroup $! /user.slice/user-1000.slice/session-1.scope
named $locked monitor 'a"b' expect '' 'INCOMPLETE .*gets no password, because the user nobody listens'
in_cgroup $! /system.slice/shop.service
named $locked monitor 'a"b' expect spring-boot-pool '^spring_boot_up.* 1$' '!INCOMPLETE'

application=$!
make_certificate root 8443
cat tls.crt tls.key >both.pem
printf 'listen shop\n bind 127.0.0.1:8443 ssl crt /srv/both.pem\n server one 127.0.0.1:8080\n' >proxy.cfg
haproxy -q -db -f proxy.cfg &
trusting named https://127.0.0.1:8443/shop/manage/prometheus '' '' expect spring-boot-pool '^spring_boot_up.* 1$' '!INCOMPLETE' \
    '^ssl_cert_not_after\{port="8443",cn="db.test",.*,server="https://127.0.0.1:8443/shop/manage/prometheus"\}'

stop $! $application
app expect spring-boot-down '^spring_boot_up.* 0$' 'does not answer'
expect '' '^# ABSENT$'
