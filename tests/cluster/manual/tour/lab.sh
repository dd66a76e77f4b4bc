# shellcheck shell=bash
# Builds the network that the manual's examples assume: the reader's machine at 10.0.0.1, hosts with a real sshd, and an ntfy server as the
# phone. This is the first process in its own namespaces, so nothing here reaches the outside, and everything ends with it.
# $1 is an empty folder, through which the test exchanges files with the lab.
set -eEu
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
exchange=$1
test_path=$PATH
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin LC_ALL=C.UTF-8
reader_home=/srv/reader
# The folder in which the reader types.
reader_folder=$reader_home
ntfy_url=http://10.0.0.1:8025

# Repeats a command until it succeeds.
soon() {
    local deadline=$((SECONDS + 90))
    until "$@" &>/dev/null; do
        ((SECONDS < deadline)) || { "$@" && return; echo "line ${BASH_LINENO[0]} waits in vain for: $*" >&2 && return 1; }
        sleep 0.2
    done
}

# program PATH SCRIPT: writes a shell script.
program() {
    printf '#!/bin/sh\n%s\n' "$2" | install -D /dev/stdin "$1"
}

hide_this_machine() {
    local folder private=$exchange/private
    mkdir -p "$private" /var/cache/rscaler
    mount -t tmpfs none "$private"
    mkdir "$private/cache"
    mount --bind /var/cache/rscaler "$private/cache"
    for folder in etc var; do
        mkdir "$private/$folder" "$private/$folder.work"
        mount -t overlay none -o "lowerdir=/$folder,upperdir=$private/$folder,workdir=$private/$folder.work" "/$folder"
    done
    # The lab can't download Fabric and Ansible, so it shares the installations of the other tests.
    mount --bind "$private/cache" /var/cache/rscaler
    for folder in /run /srv /usr/local/bin /usr/local/sbin; do mount -t tmpfs -o mode=755 none $folder; done
    rm -rf /etc/rscaler /var/lib/rscaler /etc/hosts /etc/resolv.conf
    echo '127.0.0.1 localhost peer1' >/etc/hosts
    hostname peer1
}

make_network() {
    ip link set lo up
    ip link add lan type bridge
    ip address add 10.0.0.1/24 dev lan
    ip link set lan up
    ip route add default via 10.0.0.254
}

# The reader can use sudo, and has an SSH key of their own that every host accepts for the accounts `ops` and `deploy`.
make_accounts() {
    local account
    for account in reader ops deploy; do
        useradd --create-home --home-dir "/srv/$account" --password '*' --key MAIL_DIR=/srv $account 2>/dev/null
        echo "$account ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/$account
    done
    mkdir $reader_home/docs
    mount --bind --read-only "$REPOSITORY/docs" $reader_home/docs
    as_reader 'ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519 && echo "StrictHostKeyChecking accept-new" >~/.ssh/config'
}

# Stand-ins for apt and systemd, which start a real peer. `scripts/packaging/check` tries the real package under systemd.
make_package() {
    touch /usr/local/bin/rscaler
    mount --bind "$RSCALER" /usr/local/bin/rscaler
    program /usr/local/bin/apt "install -D -m 644 '$REPOSITORY/scripts/packaging/rscaler.yaml' /etc/rscaler/rscaler.yaml"
    program /usr/local/bin/journalctl 'tail /run/peer.log'
    program /usr/local/bin/as-peer "exec env PATH='$test_path' $HEARTBEAT AWS_EC2_METADATA_DISABLED=true \
        AWS_ENDPOINT_URL=http://127.0.0.1:5000 AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test \"\$@\""
    # shellcheck disable=SC2016 # The stand-in expands these.
    program /usr/local/bin/systemctl 'case $1:$4 in
show:LoadState) echo loaded ;;
show:Job) if [ -e /run/peer.runs ] && ! grep -q " runs$" /run/peer.log; then echo 1; fi ;;
show:ActiveState) if [ -e /run/peer.runs ]; then echo active; else echo failed; fi ;;
start: | restart:)
    set -a && . /run/rscaler-first-start
    touch /run/peer.runs /run/peer.log
    setsid --fork sh -c "as-peer /usr/local/bin/rscaler server --config /etc/rscaler/rscaler.yaml; rm /run/peer.runs" </dev/null >/run/peer.log 2>&1
    ;;
esac'
}

start_phone() {
    "$NTFY" serve --config /dev/null --listen-http 10.0.0.1:8025 --visitor-request-limit-exempt-hosts 10.0.0.1 &>/run/ntfy.log &
    soon curl -fs $ntfy_url/v1/health
}

# messages TOPIC: prints the title and the text of each message that ntfy has received.
messages() {
    curl -fs "$ntfy_url/$1/json?poll=1&since=all" |
        python3 -c 'import json, sys; [print(message.get("title", ""), message["message"], sep="\n") for message in map(json.loads, sys.stdin)]'
}

# Keeps /srv/stat up to date: the processor times of a host that is a fifth busy, however busy this machine is.
pretend_steady_load() {
    local times other_lines
    other_lines=$(grep -v ^cpu /proc/stat)
    while true; do
        times="$((SECONDS * 15)) 0 $((SECONDS * 5)) $((SECONDS * 80)) 0 0 0 0 0 0"
        printf 'cpu  %s\ncpu0 %s\n%s\n' "$times" "$times" "$other_lines" 1<>/srv/stat
        sleep 1
    done
}

# Examples run scripts with sudo, such as one that deletes files from a full disk. So a host can't write to this machine's file systems.
protect_this_machine() {
    local mount
    while read -r mount; do
        case $mount in
        /proc | /proc/* | /dev | /dev/* | /etc | /var) ;;
        *) ! mountpoint --quiet "$mount" || mount -o remount,bind,ro "$mount" ;;
        esac
    done <<<"$(findmnt --list --noheadings --output TARGET)"
}

# Runs as the first process of the host $1.
run_host() {
    local account folder manager own=/srv/hosts/$1
    hostname "$1"
    protect_this_machine
    for folder in /run /tmp /opt /srv/ops /srv/deploy /usr/local/bin /usr/local/sbin; do mount -t tmpfs -o mode=755 none $folder; done
    chmod 1777 /tmp
    mkdir /run/sshd
    for account in ops deploy; do
        install -D -m 644 "$own/authorized_keys" /srv/$account/.ssh/authorized_keys
        chown -R $account /srv/$account
    done
    mount --bind "$own/machine-id" /etc/machine-id
    # The pack `updates` would spend seconds on each package manager.
    for manager in /usr/bin/apt-get /usr/bin/dnf; do mount --bind /dev/null $manager; done
    # Other tests make the kernel kill processes for memory, which would raise an alert here.
    cat /proc/vmstat >/run/vmstat
    mount --bind /run/vmstat /proc/vmstat
    mount --bind /srv/stat /proc/stat
    "$SSHD" -D -e -f /dev/null -h "$own/key" -o UsePAM=no -o PidFile=none -o 'Subsystem sftp internal-sftp' &
    wait
}
export -f run_host protect_this_machine
declare -A host_pids

# start_host NAME ADDRESS: starts a host that accepts the keys which the reader has made so far.
start_host() {
    local name=$1 own=/srv/hosts/$1
    mkdir -p "$own"
    ssh-keygen -q -t ed25519 -N '' -f "$own/key"
    find $reader_home -xdev -name '*.pub' -exec cat {} + >"$own/authorized_keys"
    tr -d - </proc/sys/kernel/random/uuid >"$own/machine-id"
    touch /etc/machine-id
    echo "$2 $name" >>/etc/hosts
    ip netns add "$name"
    ip link add "$name" master lan up type veth peer name eth0 netns "$name"
    ip -netns "$name" address add "$2/24" dev eth0
    ip -netns "$name" link set eth0 up
    ip -netns "$name" link set lo up
    ip netns exec "$name" unshare --uts --pid --ipc --fork --mount-proc bash -ec "run_host $name" </dev/null &>"$own/log" &
    host_pids[$name]=$!
    soon ssh-keyscan "$2"
}

# on HOST SCRIPT: runs a script there as root. It can call `program`.
on() {
    local init
    init=$(pgrep --parent "${host_pids[$1]}")
    nsenter --all --target "$init" bash -ec "$(declare -f program); $2" </dev/null
}

as_reader() {
    (cd "$reader_folder" && setpriv --reuid reader --regid reader --init-groups \
        env -i PATH="$PATH" HOME=$reader_home USER=reader LANG=C.UTF-8 SHELL=/bin/bash NO_COLOR=1 bash -ec "$1")
}

# Types the command in the exchanged file `input` at the reader's terminal, and answers a question with yes.
type_input() {
    install -m 644 "$exchange/input" /run/input
    echo y | as_reader "timeout 240 script --quiet --return --echo never --command 'stty cols 250; bash -e /run/input' /dev/null"
}

# replace TEXT NEW-TEXT: the reader makes this change in each document from now on.
replace() {
    replacements+=(-e "s|$1|$2|")
}
replacements=()

# save_input NAME: saves the exchanged file `input` in the reader's folder.
save_input() {
    sed --in-place "${replacements[@]}" "$exchange/input"
    install -o reader -m 644 "$exchange/input" "$reader_folder/$1"
}

# hook NAME: calls this function of `chapters.sh`, if there is one.
hook() {
    if declare -F "$1" >/dev/null; then
        "$1"
        unset -f "$1"
    fi
}

# Prints the hooks that were never called, for example because their page was renamed.
unused_hooks() {
    compgen -A function | sed -n -E '/^(before|after)_/p'
}

# Runs each line from the test as a command, and replies with an empty line once the exchanged file `output` has what it printed.
# A command that fails ends the lab.
obey() {
    local command
    hide_this_machine
    make_network
    make_accounts
    make_package
    pretend_steady_load &
    start_phone
    while read -r command; do
        # A server that an earlier command has started may still write to the old file.
        rm -f "$exchange/output"
        eval "$command" </dev/null &>"$exchange/output"
        echo
    done
}
