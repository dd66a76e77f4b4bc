# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # lab.sh comes first, and the hosts expand their own scripts.
# `before_PAGE` provides what the page's text says that the reader has. `after_PAGE` checks what the example has done outside rscaler.

before_first_fleet() {
    start_host web01 10.0.0.11
    # Later examples run scripts with sudo, so make sure that they can't change this machine.
    on web01 '[ ! -w / ] && [ ! -w /usr ]'
    replace https://ntfy.sh/TOPIC "$ntfy_url/phone"
}

after_first_fleet() {
    on web01 '! pgrep --exact yes'
    messages phone | grep 'Test message from rscaler'
    as_reader 'rscaler delete trigger runaway --yes'
}

before_hosts() {
    start_host web02 10.0.0.12
}

before_interfaces() {
    as_reader 'ssh-keygen -q -t ed25519 -N "" -f deploy-key'
    start_host stage01 10.0.0.31
}

after_interfaces() {
    soon grep 'Accepted publickey for deploy' /srv/hosts/stage01/log
}

before_jvms() {
    on web01 'cd /opt
        echo "class Shop { public static void main(String[] none) throws Exception { Thread.sleep(Long.MAX_VALUE); } }" >Shop.java
        javac Shop.java
        jar --create --file shop.jar --main-class Shop Shop.class
        setsid --fork setpriv --reuid ops --regid ops --init-groups java -Xmx32m -XX:+UseSerialGC \
            -Dcom.sun.management.jmxremote.{port=9010,authenticate=false,ssl=false} -jar shop.jar'
    soon on web01 'ss --listening --tcp --numeric | grep :9010'
}

before_packs() {
    start_host db01 10.0.0.41
    on db01 'mount -t tmpfs -o "uid=$(id -u mysql)" none /var/lib/mysql
        mariadb-install-db --user mysql --innodb-log-file-size 4M --skip-test-db
        install -d -o mysql /run/mysqld
        setsid --fork mariadbd --user mysql --innodb-log-file-size 4M
        redis-server --daemonize yes --dir /opt --bind 127.0.0.1 --requirepass secret'
    soon on db01 'redis-cli PING && mariadb --execute "GRANT PROCESS, SLAVE MONITOR ON *.* TO ops@localhost IDENTIFIED VIA unix_socket"'
}

before_notifications() {
    as_reader "echo $ntfy_url/slack | rscaler secrets set slack-url; echo secret | rscaler secrets set smtp"
}

after_notifications() {
    messages slack | grep 'Test message from rscaler'
}

serve_name='mkdir /opt/site; hostname | tee /opt/site/health >/opt/site/index.html; busybox httpd -p 8080 -h /opt/site'

before_releases() {
    local host
    for host in web01 web02; do
        on $host "program /opt/app/install 'echo \$1 >/opt/app/version'; $serve_name"
    done
}

after_releases() {
    on web01 'grep -x 1.4 /opt/app/version'
    on web02 'grep -x 1.4 /opt/app/version'
}

before_fabric_ansible_puppet() {
    as_reader 'mkdir shop && cd shop && git init --quiet && echo .env >.gitignore && touch .env app.conf'
    cat >"$reader_home/shop/fabfile.py" <<'END'
from fabric.api import run

def deploy():
    run("touch /tmp/fabric")
END
    echo 'file { "/tmp/puppet": ensure => file }' >"$reader_home/shop/site.pp"
    echo '- {hosts: all, gather_facts: false, tasks: [{raw: touch /tmp/ansible}]}' >"$reader_home/shop/site.yml"
    reader_folder=$reader_home/shop
}

after_fabric_ansible_puppet() {
    reader_folder=$reader_home
    on web01 'ls /tmp/fabric /tmp/puppet /tmp/ansible'
}

before_load_balancers() {
    on web01 'rm /opt/site/health'
    start_host lb 10.0.0.5
    on lb 'mount -t tmpfs none /etc/haproxy
        mkdir /etc/haproxy/conf.d
        echo "backend web" >/etc/haproxy/conf.d/web.cfg
        printf "frontend web\n bind :80\n default_backend web\n" >/etc/haproxy/haproxy.cfg
        haproxy -W -D -p /run/haproxy.pid -f /etc/haproxy/haproxy.cfg -f /etc/haproxy/conf.d'
}

after_load_balancers() {
    soon sh -c 'curl -fs http://10.0.0.5 | grep -x web02'
    on web01 'touch /opt/site/health'
    soon sh -c 'curl -fs http://10.0.0.5 | grep -x web01'
}

before_scaling() {
    local number
    for number in 1 2 3 4; do
        start_host spare$number 10.0.0.2$number
        on spare$number "program /usr/local/bin/apt-get 'touch /opt/set-up'; program /opt/app/install 'echo \$1 >/opt/app/version'; $serve_name"
    done
}

after_scaling() {
    soon sh -c 'curl -fs http://10.0.0.5 | grep spare'
}

before_aws() {
    local target_group
    "$MOTO_PYTHON" -m moto.server -H 127.0.0.1 -p 5000 &>/run/moto.log &
    soon curl -fs http://127.0.0.1:5000
    target_group=$(AWS_EC2_METADATA_DISABLED=true "$MOTO_PYTHON" "$REPOSITORY/tests/cluster/manual/tour/scaling_group.py")
    replace 'arn:aws:.*' "$target_group"
}

before_peers() {
    local number
    for number in 2 3; do
        ip address add 10.0.0.$number/24 dev lan
        as_reader 'rscaler peers token -o json' | python3 -c 'import json, sys; print(json.load(sys.stdin)["token"])' >/run/join-token-$number
        as-peer /usr/local/bin/rscaler server --name peer$number --data-dir /srv/peer$number --api 10.0.0.$number:7700 --peer 10.0.0.$number:7701 \
            --join 10.0.0.1:7701 --join-token-file /run/join-token-$number &>/run/peer$number.log &
        soon as_reader "rscaler peers list | grep 'peer$number *voter'"
    done
}

after_backups() {
    test -s "$reader_home/fleet.backup"
}
