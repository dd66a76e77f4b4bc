# shellcheck shell=bash disable=SC2034 # machine.sh comes first.
openssl ecparam -genkey -name prime256v1 -out key
printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256\npolicy=any\n[any]\nO=optional\nCN=optional\n' >ca.conf
day() { date -u -d "$1 days" +%y%m%d%H%M%SZ; }
# site LISTEN NAME DAYS-LEFT [AGE]
site() {
    : >index
    openssl req -new -key key -subj "/O=A, B/CN=$2" -out request
    openssl ca -batch -notext -config ca.conf -create_serial -selfsign -keyfile key -in request -out "$2" \
        -startdate "$(day "-${4:-80}")" -enddate "$(day "$3")" 2>/dev/null
    echo "server { listen $1 ssl; server_name $2; ssl_certificate /srv/$2; ssl_certificate_key /srv/key; }" >"/etc/nginx/sites-enabled/$2"
}
end_of() { date -d "$(openssl x509 -noout -enddate -in "$1" | cut -d= -f2)" +%s; }

expect '' '^# ABSENT$'
# That takes no other programs.
mkdir few
cp -L /usr/bin/{awk,dash,ss} few
path=/srv/few expect '' '^# ABSENT$'
echo 'server { listen 8080; }' >/etc/nginx/sites-enabled/plain
rm /etc/nginx/sites-enabled/default
sed -i 's/^worker_processes.*/worker_processes 1;/' /etc/nginx/nginx.conf
nginx
expect '' '^# ABSENT$'
# Only the configuration tells of this port, and the login may not be allowed to read that.
site 127.0.0.2:9000 b.test 90
chmod 600 /etc/nginx/sites-enabled/b.test
reload_nginx
expect '' '^# INCOMPLETE the ports in /etc/nginx/sites-enabled/b.test are not known' '!ABSENT'
chmod 644 /etc/nginx/sites-enabled/b.test
expect '' 'port="9000",cn="b.test"'
site 443 a.test 400
reload_nginx
expect '' "port=\"443\",cn=\"a.test\",issuer_cn=\"a.test\"} $(end_of a.test)\$" "port=\"9000\".* $(end_of b.test)\$" '!8080'
# One port has two addresses, and another refuses those who name no site.
site 127.0.0.3:9000 d.test 90
site 8443 e.test 90
echo 'server { listen 8443 ssl default_server; ssl_reject_handshake on; }' >/etc/nginx/sites-enabled/strict
reload_nginx
expect '' 'port="9000",cn="b.test"' 'port="9000",cn="d.test"' 'port="8443",cn="e.test"' '!INCOMPLETE'
# The login can read only the names of HAProxy's files.
mkdir pem
for name in a.test b.test; do cat key $name >pem/$name.pem && chmod 600 pem/$name.pem; done
printf 'frontend sites\n bind :9443 ssl crt /srv/pem/\n' >/etc/haproxy/haproxy.cfg
haproxy -q -D -n 16 -p haproxy.pid -f /etc/haproxy/haproxy.cfg
mv /etc/nginx/sites-enabled/b.test site
expect '' 'port="9443",cn="a.test"' 'port="9443",cn="b.test"'
mv site /etc/nginx/sites-enabled/b.test
# This one is shown only to those who ask for its name.
site 443 c.test 6 0
reload_nginx
expect '' "c.test.* $(end_of c.test)\$"
site 443 c.test 5
# Its first name comes after a line break and a pattern, in a file that only an include leads to.
sed 's/server_name/&\n    ~^old\n   /' /etc/nginx/sites-enabled/c.test >c.conf
echo 'include /srv/c.conf;' >/etc/nginx/sites-enabled/c.test
reload_nginx
expect certificates-ending "earliest_cert_expiry.*443.* $(end_of c.test)\$"
site 443 c.test -1
reload_nginx
expect certificates-ended "c.test.* $(end_of c.test)\$"

# A socket for both families is read also if IPv6 is turned off.
site '[::]:4443 ipv6only=off' both.test 90
reload_nginx
echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6
look
grep -q '^ssl_cert_not_after{port="4443",cn="both.test"' <<<"$reading"
echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6

# A server that hangs has not renewed its certificate.
kill -STOP "$(nginx_workers)"
impatient expect '' 'INCOMPLETE port 443 ' 'ssl_probe_success.*443.* 0$' '!8080'

# The rest is about the ports that it must leave alone.
stop "$(cat /run/nginx.pid)" "$(nginx_workers)" "$(cat haproxy.pid)"
rm /etc/nginx/sites-enabled/*
reading=
expect '' '^# ABSENT$'
listens() { [ "$(ss -Hltn "sport = $1")" ]; }
# witness PORT [FILE]: notes each connection in the file `contacts`, and answers with FILE.
witness() {
    perl -MIO::Socket::INET -e '$server = IO::Socket::INET->new(LocalPort => $ARGV[0], Listen => 9, ReuseAddr => 1);
        while ($client = $server->accept) { syswrite STDOUT, "$ARGV[0] "; print $client qx(cat $ARGV[1]); sysread $client, $_, 9999; close $client }' \
        "$1" "${2:-/dev/null}" >>contacts &
    soon listens "$1"
}
contacted() { [ "$(cat contacts)" = "$1" ] || { echo "line ${BASH_LINENO[0]}: these ports were contacted: $(cat contacts)" && exit 1; }; }
# with SETTING ALERTS PATTERN...
with() { SCRIPT="$1; $SCRIPT" expect "${@:2}"; }
mkdir ops/.rscaler
# naming PORTS ALERTS PATTERN...
naming() {
    echo "$1" >ops/.rscaler/tls-ports
    expect "${@:2}"
    rm ops/.rscaler/tls-ports
}
remember() { reading=$(printf 'service_info{port="%s"} 1\n' "$@"); }

# An unknown port is read once a person names it, and from then on.
witness 4444
openssl s_server -quiet -tls1_2 -accept 9200 -key key -cert a.test -www 2>/dev/null &
soon listens 9200
expect '' '^# ABSENT$'
with only_look=1 '' '^# ABSENT$'
naming '9200 https' '' "port=\"9200\".* $(end_of a.test)\$" 'INCOMPLETE the file tls-ports has .https.'
expect '' 'not_before.port="9200"' '!INCOMPLETE'

# It is remembered while it is closed, but not for ever.
kill $!
wait $! || true
expect '' 'service_info.port="9200/missed' '!INCOMPLETE' '!^ssl_'
for _ in 1 2 3; do look; done
openssl s_server -quiet -accept 9200 -key key -cert a.test -www 2>/dev/null &
soon listens 9200
expect '' 'not_after.port="9200"' '!missed'
naming 9200:off '' '^# ABSENT$'
remember "9201/missed/$(($(date +%s) / 86400 - 31))/0"
expect '' '^# ABSENT$'
# Another program has taken a remembered port.
remember 4444
expect '' '^# ABSENT$'
contacted '4444 4444 4444 '
: >contacts

# Port 443 is read wherever it leads, but no port that wants the PROXY protocol.
cat >/etc/haproxy/haproxy.cfg <<END
listen ingress
    bind :443,:8443
    server one 127.0.0.1:9200
frontend balanced
    bind :9443 ssl crt /srv/pem/a.test.pem accept-proxy
END
haproxy -q -db -n 16 -f /etc/haproxy/haproxy.cfg &
proxy=$!
site '4443 proxy_protocol' f.test 90
nginx -g 'daemon off;' &
soon nginx_workers
soon listens 9443
expect '' 'not_after.port="443"' 'port 8443 .*unknown kind' 'port 4443 .*PROXY' 'port 9443 .*PROXY' '!INCOMPLETE'
kill $proxy $!
wait $proxy $! || true
if grep -a 'broken header' /var/log/nginx/error.log; then exit 1; fi
rm /etc/nginx/sites-enabled/f.test
reading=

# Exim's own certificate is passed over.
openssl req -x509 -key key -days 1 -subj '/C=UK/O=Exim Developers/CN=box' -out exim
openssl s_server -quiet -accept 465 -key key -cert exim -www 2>/dev/null &
soon listens 465
expect '' '^# ABSENT$'

# Nothing gets to MySQL or to a waiting socket, whether a port is usual, remembered or named.
witness 3306
database=$!
systemd-socket-activate -l 993 sh -c 'printf "993 " >>contacts' 2>/dev/null &
soon listens 993
cat >/etc/haproxy/haproxy.cfg <<END
frontend passes
    bind :443,:3307
    default_backend database
frontend ends-tls
    bind :3308 ssl crt /srv/pem/a.test.pem
    default_backend database
backend database
    server one 127.0.0.1:3306
listen wakes
    bind :995
    server one 127.0.0.1:993
listen unknown
    bind :9443
    server one 127.0.0.1:4444
END
haproxy -q -D -n 16 -f /etc/haproxy/haproxy.cfg
for user in root packs-ops; do
    remember 443 993 995 3306 3307
    expect '' 'not_after.port="3308"' 'service_info.port="993"' '!INCOMPLETE'
done
naming 993,3307 '' 'INCOMPLETE port 3307 .*MySQL'

# If systemd can't be asked, the files of its units count.
mkdir -p /run/systemd/system
printf '[Socket]\nListenStream=127.0.0.1:636\n' >/etc/systemd/system/directory.socket
witness 636
expect '' 'port 636 may start a service'

# Behind an unknown proxy, MySQL is recognised at the first contact.
printf 'J\0\0\0\n8.4.0\0' >greeting
witness 8443 greeting
with only_look=1 '' '!.'
contacted ''
expect '' 'port="8443/mysql"'
expect '' 'port="8443/mysql"'
contacted '8443 '
naming 4444 '' 'INCOMPLETE port 4444 .* shows no certificate'

# MySQL itself is still asked if its certificate is watched already, and holds that against no address.
kill $database
wait $database || true
chmod 644 key
install -d -o mysql /run/mysqld maria
small=(--user=mysql --datadir=/srv/maria --tmpdir=/run/mysqld --innodb-log-file-size=4M --innodb-buffer-pool-size=16M --innodb-use-native-aio=0)
mariadb-install-db --skip-test-db "${small[@]}" >/dev/null
ip address add 192.0.2.1/32 dev lo
for address in 127.0.0.1 192.0.2.1; do
    mariadbd "${small[@]}" --bind-address=$address --performance-schema --ssl-cert=/srv/a.test --ssl-key=/srv/key 2>/dev/null &
    soon mariadb -e 'DO 1'
    remember 3306 8443/mysql
    expect '' "not_after.port=\"3306\",cn=\"a.test\".* $(end_of a.test)\$" '!INCOMPLETE'
    [ "$(mariadb -Ne 'SELECT count(*) FROM performance_schema.host_cache')" = 0 ]
    kill $!
    wait $!
done

# The pack postgresql leaves out a server in a container. It logs nothing about a reading, with or without TLS.
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
as_postgres=(setpriv --reuid postgres --regid postgres --clear-groups)
install -d -o postgres /run/postgresql pg
"${as_postgres[@]}" initdb -N -A trust pg >/dev/null
install -o postgres -m 600 key pg/server.key
cp a.test pg/server.crt
unshare --pid --fork "${as_postgres[@]}" postgres -D /srv/pg 2>pg.log &
soon pg_isready
complaints() { grep -cE 'FATAL|could not|incomplete|invalid' pg.log || true; }
keeps complaints expect '' '!port="5432' '!INCOMPLETE'
psql -qU postgres -c 'ALTER SYSTEM SET ssl = on' -c 'SELECT pg_reload_conf()' >/dev/null
keeps complaints expect '' 'not_after.port="5432"' '!INCOMPLETE'
