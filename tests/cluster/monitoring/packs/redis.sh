# shellcheck shell=bash disable=SC2034,SC2154 # machine.sh comes first.
mkdir bin data
cp /usr/bin/redis-server bin/
start() { /srv/bin/redis-server --dir /srv/data --save '' --repl-diskless-sync-delay 0 "$@" >/dev/null & }
# As if systemd had started the last server with this unit, which is enabled.
as_unit() {
    mkdir -p /etc/systemd/system/multi-user.target.wants
    touch "/etc/systemd/system/multi-user.target.wants/$1"
    echo "0::/system.slice/$1" >"$1"
    mount --bind "$1" "/proc/$!/cgroup"
}

expect '' '^# ABSENT$'
# What can't be read is neither absent nor down.
shell=/usr/bin/dash path=/nowhere expect '' '^# exit: .*with grep: install it'
mkdir 'a b'
start --port 0 --unixsocket '/srv/a b/redis.sock'
expect '' 'INCOMPLETE .* may only have the characters' '!ABSENT' '!^redis_up'
stop $!
start --port 7003 --bind 127.0.0.2 --set-proc-title no
expect '' 'INCOMPLETE Redis 127.0.0.1:7003 is a guess' '^redis_up.* NaN$' '!service_info'
stop $!

# A guess must not reach another program.
perl -MIO::Socket::INET -e 'IO::Socket::INET->new(LocalAddr => "127.0.0.1:6379", Listen => 1)->accept' &
stranger=$!
soon grep -q :18EB /proc/net/tcp
printf 'port 7005\nset-proc-title no\n' | install -o redis -m 600 /dev/stdin hidden.conf
setpriv --reuid redis /srv/bin/redis-server /srv/hidden.conf >/dev/null &
expect '' 'INCOMPLETE .*6379 is a guess, and its process does not listen there'
stop $!
grep -q ':18EB 00000000:0000 0A' /proc/net/tcp
stop $stranger

# A server that has only TLS, and wants a client's certificate.
make_certificate packs-ops 7006
tls=(--tls-port 7006 --tls-cert-file /srv/tls.crt --tls-key-file /srv/tls.key --tls-ca-cert-file /srv/tls.crt --logfile /srv/log)
start --port 0 "${tls[@]}"
soon grep -q Ready log
complaints() { grep -c 'Error accepting' log || true; }
keeps complaints search '^# FOUND 127.0.0.1:7006$'
expect '' '^# REFUSED .*If it has TLS'
soon grep -q 'Error accepting' log
keeps complaints paused expect '' 'INCOMPLETE .*--tls'
mkdir /srv/ops/.redis
printf '\n--tls --cacert /srv/tls.crt\n' >/srv/ops/.redis/127.0.0.1:7006
for _ in {1..10}; do
    look
    grep -q '^redis_up.* NaN$' <<<"$reading"
done
printf '\n--tls --cacert /srv/tls.crt --cert /srv/tls.crt --key /srv/tls.key\n' >/srv/ops/.redis/127.0.0.1:7006
keeps complaints paused expect '' "$ends" "$begins" '!INCOMPLETE' '!REFUSED'
search '^# TLS$'
stop $!
reading=
# The same on a second port.
start --port 7007 "${tls[@]}"
keeps complaints expect '' "$ends" '^redis_up.*7007.* 1$'
cp tls.crt client.crt
chmod 600 tls.crt
keeps complaints expect '' 'INCOMPLETE .*hides the certificate of port 7006' '^redis_up.*7007.* 1$'
printf '\n--cert /srv/client.crt --key /srv/tls.key\n' >/srv/ops/.redis/127.0.0.1:7007
keeps complaints expect '' "$ends" '!INCOMPLETE'
rm /srv/ops/.redis/127.0.0.1:7007
redis-cli -p 7007 CONFIG SET tls-auth-clients no
keeps complaints expect '' "$ends"
redis-cli -p 7007 CONFIG SET requirepass secret
expect '' '^# REFUSED .*wants its password'
stop $!
paused expect redis-down '^redis_up.*7007.* 0$' '!REFUSED'
reading=

# A server that somebody tries out is missed only if it has run for long, or ran when the pack was added.
start --port 7004
later expect '' '^redis_up.*7004.* 1$' '^# SERVER 127.0.0.1:7004 up' '!service_info'
SCRIPT=${SCRIPT/-ge 3600/-ge 1} later expect '' '^service_info.*7004'
later expect '' '^service_info.*7004'
stop $!
expect redis-down '^redis_up.*7004.* 0$' 'If it is gone for good: rscaler services ignore HOST redis:127.0.0.1:7004$'
with "RSCALER_SERVERS='127.0.0.1:7004 ignore'" expect '' '!redis_up' '!SERVER'
expect redis-down '^redis_up.*7004.* 0$'
reading=
# An enabled unit is missed at once, unless a timer starts it. Then it does not even fail the check.
start --port 7004 --requirepass secret
as_unit restore.service
later expect '' '^service_info.*7004' 'INCOMPLETE .*wants its password'
reading=
touch /etc/systemd/system/restore.timer
expect '' '^# SERVER 127.0.0.1:7004 found' '!service_info' '!INCOMPLETE'
attempts() { REDISCLI_AUTH=secret redis-cli -p 7004 INFO errorstats; }
keeps attempts with "RSCALER_SERVERS='127.0.0.1:7004 ignore'" expect '' '^# ABSENT$'
stop $!

# A secret goes to no server that another user has started.
setpriv --reuid nobody /srv/bin/redis-server --port 7004 --requirepass secret >/dev/null &
soon attempts
named 127.0.0.1:7004 '' secret expect '' 'INCOMPLETE .*gets no password, because the user nobody listens' '^redis_up.* NaN$'
named localhost:7004 '' secret expect '' 'INCOMPLETE Redis localhost:7004 gets no password'
echo secret >/srv/ops/.redis/localhost:7004
named localhost:7004 '' '' expect '' 'INCOMPLETE Redis localhost:7004 gets no password'
rm /srv/ops/.redis/localhost:7004
stop $!
reading=
named 127.0.0.1:7004 '' secret expect redis-down 'INCOMPLETE .*nothing listens on port 7004'
expect '' '^# ABSENT$'
setpriv --reuid redis /srv/bin/redis-server --port 7004 --requirepass secret >/dev/null &
named 127.0.0.1:7004 '' secret expect '' '^redis_up.*7004.* 1$' '!secret'
named 127.0.0.1:7004 '' wrong expect '' 'INCOMPLETE .*refuses the user or the password of its entry' '!wrong'
stop $!
reading=

# A server at an address is down if it stops during a pause, or if only its proxy is left.
make_far_network
cp /usr/bin/redis-server bin/cache
for address in 127.0.0.1 10.9.0.2; do
    if [ $address = 127.0.0.1 ]; then place=(env); else place=(ip netns exec far); fi
    "${place[@]}" bin/cache --port 7009 --requirepass secret >/dev/null &
    named $address:7009 '' '' expect '' '^# REFUSED .*wants its password'
    refusals() { REDISCLI_AUTH=secret redis-cli -h "$address" -p 7009 INFO errorstats; }
    keeps refusals paused named $address:7009 '' '' expect '' '^# REFUSED .*wants its password'
    stop $!
    paused named $address:7009 '' '' expect redis-down '^redis_up.*7009.* 0$' '!REFUSED'
done
# The certificate of a server on another host is stored under its address.
ip netns exec far bin/cache --port 0 "${tls[@]}" --tls-auth-clients no --protected-mode no >/dev/null &
chmod 644 tls.crt
with rscaler_tls_0=1 named 10.9.0.2:7006 '' '' expect '' 'unreadable .*certificate verify failed'
with 'rscaler_tls_0=1 rscaler_ca_0=nonsense' named 10.9.0.2:7006 '' '' expect '' 'unreadable .*Invalid CA'
trusting named 10.9.0.2:7006 '' '' expect '' '^redis_up.*7006.* 1$' '!INCOMPLETE'
mount --bind tls.crt /etc/ssl/certs/ca-certificates.crt
with rscaler_tls_0=1 named 10.9.0.2:7006 '' '' expect '' '^ssl_cert_not_after\{port="10.9.0.2:7006",cn="db.test",.*,server="10.9.0.2:7006"\}' '!INCOMPLETE'
stop $!
printf 'listen cache\n bind 127.0.0.1:7010\n server one 127.0.0.1:7009\n retries 0\n' >proxy.cfg
haproxy -q -db -f proxy.cfg &
named 127.0.0.1:7010 '' '' expect redis-down '^redis_up.*7010.* 0$' '!REFUSED' '!Connection refused'
with rscaler_tls_0=1 named 127.0.0.1:7010 '' '' expect redis-down '^redis_up.*7010.* 0$' '!REFUSED'
stop $!
reading=

# A container with the host's network, and one on a bridge. Only root's engine is believed about the latter's address.
unshare --pid --kill-child /srv/bin/redis-server --port 7008 >/dev/null &
soon redis-cli -p 7008 PING
search '^# FOUND 127.0.0.1:7008$'
expect '' '^redis_up.*127.0.0.1:7008.* 1$' '^service_info.*7008'
stop $! "$(pgrep -P $!)"
expect redis-down 'INCOMPLETE Redis 127.0.0.1:7008 is not running'
reading=
ip netns exec far unshare --pid --kill-child /srv/bin/redis-server --protected-mode no >/dev/null &
soon redis-cli -h 10.9.0.2 PING
contained=$(pgrep -P $!) id=$(sha256sum <<<cache | cut -c 1-64)
in_cgroup "$contained" "/user.slice/user-1000.slice/libpod-$id.scope"
expect '' "^# SERVER container/${id:0:12} found .*name its published port" '!INCOMPLETE' '!ABSENT'
# Only an address that is known to lead to its port stands for it.
named 127.0.0.1:1 '' '' expect redis-down "^# SERVER container/${id:0:12} found .*unless it is 127.0.0.1:1"
cp /usr/bin/dash bin/docker-proxy
mkfifo never
proxy() { (bin/docker-proxy -c 'read -r _ <never' - -proto tcp -host-ip 0.0.0.0 -host-port "$1" -container-ip "$2" -container-port "$3" &); }
proxy 1 10.9.0.2 6379
proxy 2 10.9.0.3 6379
proxy 3 10.9.0.2 6432
named 127.0.0.1:1 '' '' expect redis-down '!(SERVER |server=")container/'
for other in 10.9.0.2:1 127.0.0.1:2 127.0.0.1:3 127.0.0.1:4; do
    named $other '' '' expect redis-down "^# SERVER container/${id:0:12} found" '!unless'
done
reading=
in_cgroup "$contained" "/machine.slice/libpod-$id.scope"
expect '' "^redis_up.*container/${id:0:12}.* 1$" '!service_info'
named container/cache '' '' expect '' 'INCOMPLETE .*may not list containers' '^redis_up.*container/cache.* NaN$'
mount -t tmpfs -o mode=755 none /var/lib
mkdir -p /var/lib/containers/storage/vfs-containers
echo "[{\"id\":\"$id\",\"names\":[\"cache\"]}]" >/var/lib/containers/storage/vfs-containers/containers.json
expect '' '^redis_up.*container/cache.* 1$' '^service_info.*container/cache.*container="cache"'
remembered=$reading
# An address that leads to it takes over its row, and knows its container.
for alias in 10.9.0.2:6379 localhost:1; do
    named $alias '' '' look
    grep -q "^service_info{server=\"$alias\".*container=\"cache\"" <<<"$reading"
    [[ $reading != *'server="container/'* ]]
done
reading=$remembered
# Addresses are read beside it, and each has its own reason.
with $'RSCALER_SERVERS="10.9.0.2 0\n10.9.0.2:1 1\n"' expect redis-down '^redis_up.*"10.9.0.2"} 1$' '^# SERVER 10.9.0.2:1 down .*refuses connections'
stop $! "$contained"
reading=$remembered
expect redis-down 'INCOMPLETE Redis container/cache is not running' '!10.9.0.2'
remembered=$reading reading=
# Podman tells the ports of a container to its owner.
cp /usr/bin/unshare bin/conmon
printf '#!/bin/sh\necho "6379/tcp -> 127.0.0.1:1"\n' | install /dev/stdin bin/podman
bin/conmon --pid --net --kill-child sh -c 'exec /srv/bin/redis-server' "$id" >/dev/null &
user=root path=/srv/bin:/usr/bin named 127.0.0.1:2 '' '' expect redis-down '^# SERVER container/.* found' '!unless'
user=root path=/srv/bin:/usr/bin named 127.0.0.1:1 '' '' expect redis-down '!(SERVER |server=")container/'
path=/srv/bin:/usr/bin named 127.0.0.1:1 '' '' expect redis-down '^# SERVER container/.* found .*unless'
stop $! "$(pgrep -P $!)"
reading=$remembered
echo '[]' >/var/lib/containers/storage/vfs-containers/containers.json
expect '' '^# ABSENT$'
umount /var/lib

start --port 7001 --maxclients 11
first=$!
expect '' '^redis_up.*127.0.0.1:7001.* 1$' 'instance_info.*role="master"' '!INCOMPLETE'
for shell in bash ash; do
    [ $shell = bash ] || { mkdir /srv/busybox && busybox --install -s /srv/busybox && path=/srv/busybox:/usr/bin; }
    expect '' '^redis_up.*7001.* 1$' 'memory_used_bytes' '!INCOMPLETE'
done
unset shell path

# A server has one row, under the name that a person has given it. Another address hides nothing, nor does one that was
# ignored from the start.
remembered=$reading
named localhost:7001 '' '' expect '' '^redis_up.*localhost:7001.* 1$' '!server="127.0.0.1:7001'
for _ in 1 2; do with "RSCALER_SERVERS='localhost:7001 ignore'" expect '' '!^redis_' '!ABSENT'; done
later expect '' '^redis_up.*127.0.0.1:7001.* 1$' '^service_info.*127.0.0.1:7001' '!localhost'
named 127.0.0.5:7001 '' '' expect '' '^redis_up.*127.0.0.5:7001.* 1$' '!server="127.0.0.1:7001'
named localhost:7011 '' '' expect redis-down '^redis_up.*127.0.0.1:7001.* 1$' '^redis_up.*localhost:7011.* 0$'
with "RSCALER_SERVERS='localhost:7001 ignore'" expect '' '^redis_up.*127.0.0.1:7001.* 1$'
kill -STOP $first
with rscaler_timeout_0=2 named localhost:7001 '' '' expect redis-down 'localhost:7001 does not answer within 2 s'
kill -CONT $first
reading=$remembered

# A proxy with a user of its own gets the password only if the entry names that user.
printf 'listen cache\n bind 127.0.0.1:7012\n server one 127.0.0.1:7001\n' >proxy.cfg
setpriv --reuid nobody --regid nogroup --clear-groups haproxy -q -db -f proxy.cfg &
named 127.0.0.1:7012 default any expect '' 'gets no password.* --owner nobody$' '^redis_up.*127.0.0.1:7001.* 1$'
with rscaler_owner_0=nobody named 127.0.0.1:7012 default any expect '' '^redis_up.*7012.* 1$' '^redis_up.*7001.* 1$'
stop $!

redis-cli -p 7001 SET a 1
redis-cli -p 7001 CONFIG SET maxmemory 1
expect redis-memory 'memory_max_bytes.* 1$' 'db_keys.*"db0"} 1$'
redis-cli -p 7001 CONFIG SET maxmemory-policy volatile-lru
expect redis-memory 'volatile-lru' 'errors_total.*"OOM"} 0$'
redis-cli -p 7001 CONFIG SET maxmemory-policy allkeys-lru
expect '' 'allkeys-lru'
redis-cli -p 7001 SET b 1
expect redis-memory 'errors_total.*"OOM"} 1$'
redis-cli -p 7001 CONFIG SET maxmemory 0
for _ in {1..9}; do redis-cli -p 7001 BLPOP queue 0 >/dev/null & done
expect redis-connections 'blocked_clients.* 9$'
redis-cli -p 7001 CLIENT KILL TYPE normal
mkdir data/dump.rdb
redis-cli -p 7001 BGSAVE
expect redis-save-fails 'bgsave_status.* 0$' 'connected_clients.* 1$'
rmdir data/dump.rdb
redis-cli -p 7001 SAVE

start --port 0 --unixsocket /run/copy.sock --unixsocketperm 777 --requirepass secret --replicaof 127.0.0.1 7001
copy=$!
as_unit copy.service
expect '' 'INCOMPLETE Redis /run/copy.sock wants its password: rscaler services add redis /run/copy.sock --from HOST' '^redis_up.*copy.* NaN$'
paused expect '' '^redis_up.*7001.* 1$' '^redis_up.*copy.* NaN$'
echo secret >/srv/ops/.redis/%run%copy.sock
expect '' 'master_link_up.* 1$' '!INCOMPLETE'
stop $first
expect 'redis-down redis-replica-cut-off' '^redis_up.*7001.* 0$' 'cut_off.*copy.* 1$'
remembered=$reading
named localhost:7001 '' '' expect 'redis-down redis-replica-cut-off' '^redis_up.*localhost:7001.* 0$' '!server="127.0.0.1:7001"'
reading=$remembered

# A unit that comes back on another port has moved. The server without a unit is still missed.
stop $copy
expect redis-down '^redis_up.*copy.* 0$'
start --port 7002
as_unit copy.service
moved=$!
soon redis-cli -p 7002 PING
expect redis-down '^redis_up.*7002.* 1$' '^redis_up.*7001.* 0$' '!copy.sock'

# A server that can't be seen is not taken for one that has stopped.
before=$reading
for mode in 1 2; do
    mount -o remount,hidepid=$mode /proc
    reading=$before expect '' "^# SERVER 127.0.0.1:7002 unreadable .*/proc hides" '^service_info.*7002'
    reading='' expect '' '^# exit: /proc hides'
done
mount -o remount,hidepid=0 /proc
reading=$before

# A server that ends in the middle of a reading keeps its unit.
mkfifo -m 666 gate
{ : >gate && kill -KILL $moved; } &
# shellcheck disable=SC2016 # The script expands it.
SCRIPT=${SCRIPT/'remember() {'/'remember() { : </srv/gate; while [ -e /proc/$pid ]; do sleep 0.1; done'} look
expect redis-down '^redis_up.*7002.* 0$' '^service_info.*7002.*copy.service'
rm /etc/systemd/system/multi-user.target.wants/copy.service
expect redis-down '!7002' '^redis_up.*7001.* 0$'
rm bin/redis-server
expect '' '^# ABSENT$'
