# shellcheck shell=bash disable=SC2034,SC2154 # server.sh comes first.
# A web server stands in for the application.
port=8080 page=/actuator/prometheus
serve() { exec busybox httpd -f -p 127.0.0.1:$port -h /srv/www -c /srv/httpd.conf; }

mkdir -p www/actuator www/cgi-bin
echo "/:monitor:$password" >httpd.conf
cat >www$page <<'END'
process_uptime_seconds 60.5
http_server_requests_seconds_count{outcome="SUCCESS",status="200",uri="/orders"} 100
http_server_requests_seconds_sum{outcome="SUCCESS",status="200",uri="/orders"} 1.5
END

# The application has served no request yet, and has its page at another path. The page takes longer than the 3 seconds that
# a detected server gets, but less than the counter's timeout.
unusual() {
    local page=/cgi-bin/prometheus
    install /dev/stdin www$page <<'END'
#!/bin/sh
sleep 4
printf 'Content-Type: text/plain\r\n\r\nprocess_uptime_seconds 9\n'
END
    SCRIPT=${SCRIPT/page_seconds=3/page_seconds=03} with RSCALER_SERVER_TIMEOUT=50 read_address
}

# Without a free file descriptor, the server accepts no connection. Its clients wait, as they do at Tomcat's max-connections.
out_of_connections() {
    prlimit --pid "$server" --nofile=0
    # The call that was already waiting for a client has reserved a descriptor.
    soon client_hangs
    briefly read_address
}
