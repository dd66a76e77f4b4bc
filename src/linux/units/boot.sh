#!/bin/sh
# For tests: boots this machine's systemd in namespaces, with only the units in $1/etc/systemd/system and the journal.
# It sees /usr without the right to write, and no network. It ends when this script's input is closed.
set -eu
root=$1

case ${2-} in
'')
    exec unshare --mount sh "$0" "$root" outside
    ;;
outside)
    mkdir "$root/cgroups"
    mount -t cgroup2 none "$root/cgroups"
    group=$root/cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/rscaler-test-$$
    mkdir "$group"
    sh -c 'echo $$ >"$1/cgroup.procs"; shift; exec "$@"' - "$group" \
        unshare --cgroup --pid --mount --net --uts --ipc --kill-child sh "$0" "$root" inside &
    echo $!
    read -r _ || true
    kill -s KILL $!
    while grep -q 'populated 1' "$group/cgroup.events"; do sleep 0.1; done
    find "$group" -depth -type d -delete
    ;;
inside)
    mount --bind "$root" "$root"
    cd "$root"
    mkdir -p usr proc sys/fs/cgroup dev run tmp var/log old
    for folder in bin sbin lib lib64; do ln -s "usr/$folder" "$folder"; done
    mount --bind -o ro /usr usr
    mount -t proc proc proc
    mount --bind -o ro proc/sys proc/sys
    mount -t tmpfs sys sys
    mkdir -p sys/fs/cgroup
    mount -t cgroup2 none sys/fs/cgroup
    mount -o remount,ro sys
    mount -t tmpfs -o mode=755 dev dev
    for device in null zero random urandom; do cp -a "/dev/$device" dev; done
    cp -a /etc/alternatives /etc/passwd /etc/group etc
    tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
    printf '[Journal]\nReadKMsg=no\nAudit=\nRateLimitBurst=0\n' >etc/systemd/journald.conf
    printf '[Unit]\nDefaultDependencies=no\n[Socket]\nService=systemd-journald.service\nPassCredentials=yes\n%s\n%s\n' \
        ListenStream=/run/systemd/journal/stdout ListenDatagram=/run/systemd/journal/socket \
        >etc/systemd/system/systemd-journald.socket
    printf '[Unit]\nDefaultDependencies=no\n[Service]\nType=notify\nStandardOutput=null\nExecStart=%s\n' \
        /lib/systemd/systemd-journald >etc/systemd/system/systemd-journald.service
    printf '[Unit]\nDefaultDependencies=no\nWants=%s\nAfter=%s\n' systemd-journald.socket\ systemd-journald.service \
        systemd-journald.service >etc/systemd/system/sysinit.target
    printf '[Unit]\nWants=sysinit.target\n' >etc/systemd/system/multi-user.target
    pivot_root . old
    umount -l old
    exec env -i container=test SYSTEMD_UNIT_PATH=/etc/systemd/system \
        SYSTEMD_GENERATOR_PATH=/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/none \
        /lib/systemd/systemd --system --log-target=journal --unit=multi-user.target >/dev/null 2>&1
    ;;
esac
