# shellcheck shell=bash disable=SC2034 # machine.sh comes first.
# Only the packages of this test are known.
rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/* /var/lib/apt/lists/* /var/lib/apt/periodic /var/cache/apt/*.bin
printf 'Package: %s\nStatus: install ok installed\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n\n' one two >/var/lib/dpkg/status
expect '' '^# exit: apt has no lists'
SCRIPT="only_look=1; $SCRIPT" expect '' '!.'
for label in Debian Debian-Security; do
    mkdir $label
    touch $label/Packages
    echo "deb [trusted=yes] copy:/srv/$label ./" >>/etc/apt/sources.list
done
publish() {
    [ -z "$2" ] || printf 'Package: %s\nVersion: 2\nArchitecture: all\nFilename: ./a.deb\nSize: 1\n\n' "$2" >"$1/Packages"
    printf 'Label: %s\nSuite: stable\nDate: %s\nSHA256:\n %s %s Packages\n' "$1" "$(date -Ru)" \
        "$(sha256sum <"$1/Packages" | cut -c-64)" "$(stat -c %s "$1/Packages")" >"$1/Release"
    rm -rf /var/lib/apt/lists/*"${1}_"*
}
publish Debian one
publish Debian-Security ''
apt-get -qq update
# What the login can't see is not counted as 0.
mkdir lists
mv /var/lib/apt/lists/*Security* lists
expect '' '^# INCOMPLETE the updates from copy:/srv/Debian-Security' '^node_updates_pending 1$' '!security_updates_pending'
sed -i.all /Security/d /etc/apt/sources.list
expect '' '^# INCOMPLETE .*no source of apt is an archive for security' '!the updates from' '!security_updates_pending'
mv /etc/apt/sources.list.all /etc/apt/sources.list
mv lists/* /var/lib/apt/lists
chmod 600 /etc/apt/sources.list
expect '' '^# INCOMPLETE the updates from /etc/apt/sources.list' '!_pending'
chmod 644 /etc/apt/sources.list
expect '' '^apt_upgrades_pending\{origin="Debian:stable",arch="all"\} 1$' '^node_security_updates_pending 0$' 'reboot_required 0$'
publish Debian-Security two
apt-get -qq update
rm -f /var/log/apt/eipp.log.xz
user=root expect updates-security '^node_updates_pending 2$' '^node_security_updates_pending 1$'
[ ! -e /var/log/apt/eipp.log.xz ]
# A fix still counts when an ordinary update has replaced it, as on Ubuntu.
mkdir -p ubuntu/dists/noble-security/main/binary-all
mv Debian-Security/Packages ubuntu/dists/noble-security/main/binary-all
printf 'Package: two\nVersion: 3\nArchitecture: all\nFilename: ./a.deb\nSize: 1\n\n' >>Debian/Packages
rm Debian/Release /var/lib/apt/lists/*Debian*
printf 'deb [trusted=yes arch=all] copy:/srv/%s\n' 'Debian ./' 'ubuntu noble-security main' >/etc/apt/sources.list
apt-get -qq update 2>/dev/null
expect updates-security '^node_updates_pending 2$' '^node_security_updates_pending 1$'
with only_names=1 look
# shellcheck disable=SC2154 # `look` sets it.
grep -qx 'two \[1\] 3' <<<"$reading"
sed -i 's/^Version: 1/Version: 3/' /var/lib/dpkg/status
# apt knows a change only by the size of that file and the second of its time.
rm -f /var/cache/apt/*.bin
touch /run/reboot-required
expect updates-reboot '^apt_upgrades_pending 0$'
rm /run/reboot-required
touch /boot/vmlinuz-9
expect updates-reboot 'reboot_required 1$'
chmod 700 /boot
rm -f /var/lib/dpkg/info/linux-image-*
expect '' '^# INCOMPLETE whether it needs a reboot' '!reboot_required'
chmod 755 /boot

# The same machine with dnf.
mount --bind /dev/null /usr/bin/apt-get
mount -t tmpfs none /root
mkdir -p /etc/rpm /etc/yum.repos.d /etc/dnf/vars repo
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
echo 9 >/etc/dnf/vars/releasever
printf '[base]\nname=base\nbaseurl=file:///srv/repo\ngpgcheck=0\n' >/etc/yum.repos.d/base.repo
long='a-package-whose-name-is-so-long-that-it-stands-on-a-line-of-its-own-in-the-list'
for package in "kernel 1" "kernel 2" "$long 1" "$long 2"; do
    printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: a\nLicense: MIT\nBuildArch: noarch\n%%description\n%%files\n' "${package% *}" "${package#* }" >spec
    rpmbuild --quiet -bb -D '_rpmdir /srv/repo' -D '__spec_install_post %{nil}' spec &>/dev/null
done
rpm --quiet -i --justdb "repo/noarch/$long-1-1.noarch.rpm" 2>/dev/null
expect '' '^# exit: dnf has no lists'
createrepo_c -q repo
dnf -q makecache
expect '' '^yum_upgrades_pending\{origin="base"\} 1$' '^# INCOMPLETE .*no advisories' '!security_updates_pending' 'reboot_required 0$'
cat >updateinfo.xml <<END
<updates><update type="security"><id>A-1</id><title>a</title><pkglist><collection>
<package name="$long" version="2" release="1" epoch="0" arch="noarch"/></collection></pkglist></update></updates>
END
modifyrepo_c updateinfo.xml repo/repodata
rpm --quiet -i --justdb repo/noarch/kernel-2-1.noarch.rpm 2>/dev/null
dnf -q makecache --refresh
find /var/cache/dnf -path '*/repodata/*' -exec touch -d '-20 days' {} +
expect 'updates-reboot updates-security updates-unknown' '^node_security_updates_pending 1$'
printf '[extra]\nname=a\nbaseurl=file:///srv/none\nskip_if_unavailable=1\n' >/etc/yum.repos.d/extra.repo
expect 'updates-reboot updates-security updates-unknown' '^# INCOMPLETE .*repository without lists' '^node_security_updates_pending 1$'
rm /etc/yum.repos.d/extra.repo

# Amazon Linux has a repository for each release.
rm /etc/os-release
echo 'ID="amzn"' >/etc/os-release
ln -s repo latest
# shellcheck disable=SC2016 # dnf fills it in.
printf '[amazonlinux]\nname=a\nbaseurl=file:///srv/$releasever\nskip_if_unavailable=1\n' >/etc/yum.repos.d/base.repo
mkdir 9
createrepo_c -q 9
dnf -q makecache
expect updates-reboot '^# INCOMPLETE .*dnf --releasever=latest makecache' '!_pending'
rm /etc/dnf/vars/releasever
dnf -q --releasever=latest makecache
expect 'updates-reboot updates-security' 'origin="amazonlinux"\} 1$'
mount --bind /dev/null /usr/bin/dnf
expect '' '^# ABSENT$'

# Amazon Linux 2 has yum, which needs Python 2. This answers as its source says: without root, only `usercache=0` reads root's lists.
mkdir -p bin /var/cache/yum/x86_64/2/amzn2-core/gen
touch /var/cache/yum/x86_64/2/amzn2-core/{repomd.xml,gen/updateinfo.xml}
cat >bin/yum <<'END'
#!/bin/sh
echo 'Loaded plugins: extras_suggestions, langpacks, priorities'
case $* in *releasever*) exit 1 ;; -C*usercache=0*check-update*) ;; *) exit 0 ;; esac
printf '\nopenssl-libs.x86_64\n          1:1.0.2k-24.amzn2.0.13    amzn2-core\n'
case $* in *--security) ;; *) printf 'tzdata.noarch    2024a-1.amzn2    amzn2-core\nObsoleting Packages\ngrub2.x86_64 1:2.06 amzn2-core\n' ;; esac
exit 100
END
chmod +x bin/yum
path=/srv/bin:/usr/bin
expect 'updates-reboot updates-security' 'origin="amzn2-core"\} 2$' '^node_security_updates_pending 1$' '!^#'
mv bin/yum bin/zypper
expect updates-reboot '^# INCOMPLETE the updates of zypper are not counted' '!_pending'
