# shellcheck shell=bash disable=SC2034 # machine.sh comes first.
openssl ecparam -genkey -name prime256v1 -out key
# site LISTEN NAME DAYS
site() {
    openssl req -new -key key -subj "/O=A, B/CN=$2" | openssl x509 -req -signkey key -days "$3" -out "$2" 2>/dev/null
    echo "server { listen $1 ssl; server_name $2; ssl_certificate /srv/$2; ssl_certificate_key /srv/key; }" >"/etc/nginx/sites-enabled/$2"
}
end_of() { date -d "$(openssl x509 -noout -enddate -in "$1" | cut -d= -f2)" +%s; }

expect '' '^# ABSENT$'
echo 'server { listen 8080; }' >/etc/nginx/sites-enabled/plain
rm /etc/nginx/sites-enabled/default
sed -i 's/^worker_processes.*/worker_processes 1;/' /etc/nginx/nginx.conf
nginx
expect '' '^# ABSENT$'
site 443 a.test 400
site 127.0.0.2:9000 b.test 90
nginx -s reload
expect '' "port=\"443\",cn=\"a.test\",issuer_cn=\"a.test\"} $(end_of a.test)\$" "port=\"9000\".* $(end_of b.test)\$" '!8080'
# One port has two addresses, and another refuses those who name no site.
site 127.0.0.3:9000 d.test 90
site 8443 e.test 90
echo 'server { listen 8443 ssl default_server; ssl_reject_handshake on; }' >/etc/nginx/sites-enabled/strict
nginx -s reload
expect '' 'port="9000",cn="b.test"' 'port="9000",cn="d.test"' 'port="8443",cn="e.test"' '!INCOMPLETE'
# The login can read only the names of HAProxy's files.
mkdir pem
for name in a.test b.test; do cat key $name >pem/$name.pem && chmod 600 pem/$name.pem; done
printf 'frontend sites\n bind :9443 ssl crt /srv/pem/\n' >/etc/haproxy/haproxy.cfg
haproxy -q -D -n 16 -f /etc/haproxy/haproxy.cfg
mv /etc/nginx/sites-enabled/b.test site
expect '' 'port="9443",cn="a.test"' 'port="9443",cn="b.test"'
mv site /etc/nginx/sites-enabled/b.test
# This one is shown only to those who ask for its name.
site 443 c.test 5
nginx -s reload
expect certificates-ending "earliest_cert_expiry.*443.* $(end_of c.test)\$"
site 443 c.test -1
nginx -s reload
expect certificates-ended "c.test.* $(end_of c.test)\$"

# A server that hangs has not renewed its certificate.
pid=$(cat /run/nginx.pid)
has_one_worker() { [ "$(pgrep -c -P "$pid")" = 1 ]; }
soon has_one_worker
kill -STOP "$(pgrep -P "$pid")"
expect '' 'INCOMPLETE port 443 ' 'ssl_probe_success.*443.* 0$' '!8080'
