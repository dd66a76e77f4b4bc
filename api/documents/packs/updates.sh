# shellcheck shell=sh
# It reads the lists of packages that the host has, and downloads nothing. With $only_names it prints the security updates instead of series.
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin
fail() { printf '%s\n' "$1" >&2; exit 1; }
newest() { stat -c "$@" 2>/dev/null | sort -n | tail -n 1; }
has() { command -v "$1" >/dev/null; }
incomplete() { printf '# INCOMPLETE %s\n' "$1"; }
# After these, a count of 0 means nothing, and is left out.
misses_security() { incomplete "$1"; security_min=1; }
misses_updates() { misses_security "$1"; updates_min=1; }
# apt and dnf pass over such a file with a warning.
need_readable() {
    for file; do
        if [ -e "$file" ] && [ ! -r "$file" ]; then misses_updates "the updates from $file are not known: let the login read it"; fi
    done
}
lines() { printf '%s' "$1" | grep -c .; }

# Prints a source for which apt has no list, without its password.
source_without_list() {
    # apt builds its cache for this question too. Without packages, that takes no time.
    # shellcheck disable=SC2016 # apt fills these in.
    timeout 5 apt-get -o Dir::State::lists=/nonexistent -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= \
        indextargets --no-release-info --format '$(FILENAME) $(METAKEY) $(REPO_URI) $(RELEASE)' 'Identifier: Packages' 2>/dev/null |
        awk '{ for (n = split($2, part, "/"); n; n--) sub(/_[^_]*$/, "", $1); sub(/\/\/.*@/, "//", $3) } !seen[$1]++ { print $1, $3, $4 }' |
        while read -r prefix source; do
            set -- "/var/lib/apt/lists/${prefix##*/}"_*
            [ -e "$1" ] || { printf '%s\n' "$source"; break; }
        done
}

# Prints those of the packages "$1", each as NAME=[VERSION], for which an archive for security has a newer version.
# To ask apt-cache could mean to build its whole cache again.
with_fixes() {
    /usr/lib/apt/apt-helper cat-file /var/lib/apt/lists/*[Ss]ecurity*_Packages* 2>/dev/null | grep -E '^(Package|Version): ' | awk -v packages="$1" '
        BEGIN { for (n = split(packages, word, " "); n; n--) { split(word[n], part, /=?[][]/); sub(/:.*/, "", part[1]); installed[part[1]] = part[2] } }
        $1 == "Package:" { name = $2; next }
        name in installed && $2 "" != installed[name] "" { print name, $2, installed[name] }' |
        while read -r name fixed version; do
            if dpkg --compare-versions "$fixed" gt "$version"; then printf '%s ' "$name"; fi
        done
}

# Each of these sets $updates and $security to a line for each update, $by_origin to series, and $refreshed to the time of the lists.
ask_apt() {
    set -- /var/lib/apt/lists/*_Packages*
    [ -e "$1" ] || fail "apt has no lists of packages that the login may read: run apt-get update daily, such as with APT::Periodic::Update-Package-Lists"
    # A list has the time of its mirror, but its change time is that of the download.
    refreshed=$(newest %Z /var/lib/apt/lists/*Release /var/lib/apt/periodic/update-success-stamp "$1")
    need_readable /etc/apt/sources.list /etc/apt/sources.list.d /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources "$@"
    source=$(source_without_list)
    [ -z "$source" ] || misses_updates "the updates from $source are not known: run apt-get update, or remove that source"
    grep -qsiE '^(Label|Suite|Codename|Origin):.*security' /var/lib/apt/lists/*Release ||
        misses_security "security updates are not known: no source of apt is an archive for security"
    # As root, even a simulation would overwrite the log of the last real plan.
    plan=$(timeout 50 apt-get -s -o Debug::NoLocking=1 -o Dir::Log::Planner= dist-upgrade 2>&1) ||
        fail "apt-get -s dist-upgrade fails or is too slow: ${plan##*E: }"
    # The columns are the name, both versions, the architecture and the origins.
    updates=$(printf '%s\n' "$plan" | awk '$1 == "Inst" && $3 ~ /^\[/ {
        origin = $0; sub(/^[^(]*\([^ ]* /, "", origin); arch = origin
        sub(/ ?\[.*/, "", origin); sub(/^[^[]*\[/, "", arch); sub(/\].*/, "", arch); gsub(/[ "\\]/, "", origin)
        print $2, $3, substr($4, 2), arch, origin
    }')
    # An ordinary update may have replaced a fix that was never installed.
    replaced=$(printf '%s' "$updates" | awk '$5 !~ /[Ss]ecurity/ { printf "%s=%s ", $1, $2 }')
    [ -z "$replaced" ] || replaced=$(with_fixes "$replaced")
    security=$(printf '%s' "$updates" | awk -v replaced=" $replaced" '
        { name = $1; sub(/:.*/, "", name) }
        $5 ~ /[Ss]ecurity/ || index(replaced, " " name " ") { print $1, $2, $3 }')
    by_origin=$(printf '%s' "$updates" | awk '{ pending["origin=\"" $5 "\",arch=\"" $4 "\""]++ } END {
        for (labels in pending) print "apt_upgrades_pending{" labels "} " pending[labels]
        if (!NR) print "apt_upgrades_pending 0" }')
}

# Sets $listed to the name, the version and the repository of each update, or to the complaint of $manager.
check_update() {
    # shellcheck disable=SC2086 # These are several options.
    listed=$(set -f && timeout 27 "$manager" -C $options check-update "$@" 2>&1)
    case $? in 0 | 100) ;; *) return 1 ;; esac
    # A long name stands on a line of its own.
    listed=$(printf '%s\n' "$listed" | awk '/^Obsoleting/ { exit } /^ / { $0 = name $0 } { name = NF < 3 ? $0 : "" } NF == 3 && $1 ~ /\./ && $2 ~ /[0-9]/')
}

# Whether the lists say which updates are for security. Those of CentOS don't, apart from EPEL's. yum needs them unpacked.
has_advisories() {
    for file in /var/cache/dnf/*/repodata/*updateinfo* /var/cache/libdnf5/*/repodata/*updateinfo* /var/cache/yum/*/*/*/gen/updateinfo.xml; do
        case $file in */epel*) ;; *) [ ! -r "$file" ] || return 0 ;; esac
    done
    return 1
}

ask_dnf_or_yum() {
    # These plugins would contact Red Hat.
    options=--disableplugin=subscription-manager,product-id
    refresh='systemctl enable --now dnf-makecache.timer'
    # Without root, yum and dnf 5 would copy the lists once, and read that copy for ever.
    if [ "$manager" = yum ]; then
        options="$options --setopt=usercache=0" refresh='yum makecache && yum updateinfo, daily'
        refreshed=$(newest %Y /var/cache/yum/*/*/*/repomd.xml /var/cache/yum/*/*/*/cachecookie)
    else
        if [ -d /var/cache/libdnf5 ] && timeout 3 dnf --version | grep -q dnf5; then options=--setopt=cachedir=/var/cache/libdnf5; fi
        options="-q $options"
        refreshed=$(newest %Y /var/cache/dnf/*/repodata/*primary* /var/cache/dnf/*/repodata/repomd.xml /var/cache/libdnf5/*/repodata/repomd.xml)
    fi
    [ "$refreshed" ] || fail "$manager has no lists of packages that the login may read. Run: $refresh"
    need_readable /etc/yum.repos.d /etc/yum.repos.d/*.repo
    # A repository without lists is often skipped in silence. Amazon Linux 2023 has its updates only in newer releases.
    whole='--setopt=*.skip_if_unavailable=0' lack="the updates of a repository without lists are not known. Run: $refresh"
    if [ "$manager" = dnf ] && grep -qsE '^ID="?amzn' /etc/os-release; then
        whole='--releasever=latest --setopt=amazonlinux.skip_if_unavailable=0'
        lack='the updates of newer releases are not known. Let root run daily: dnf --releasever=latest makecache'
    fi
    usual=$options options="$options $whole"
    if ! check_update; then
        options=$usual
        check_update || fail "$manager -C check-update fails. Keep its cache fresh with: $refresh. It says: $listed"
        misses_updates "$lack"
    fi
    updates=$listed
    [ -z "$updates" ] || check_update --security || fail "$manager -C check-update --security fails: $listed"
    security=$listed
    [ "$security" ] || [ -z "$updates" ] || has_advisories ||
        misses_security "security updates are not known: the lists of $manager have no advisories, as on CentOS"
    by_origin=$(printf '%s' "$updates" | awk '{ gsub(/["\\]/, ""); pending[$3]++ } END {
        for (origin in pending) print "yum_upgrades_pending{origin=\"" origin "\"} " pending[origin]
        if (!NR) print "yum_upgrades_pending 0" }')
}

# Prints when a kernel, or something else that needs a reboot, was last installed. It fails if that can't be seen.
installed_at() {
    if [ "$manager" != apt-get ] && has rpm; then
        times=$(rpm -q --qf '%{INSTALLTIME}\n' --whatprovides kernel kernel-core kernel-rt glibc systemd dbus dbus-broker linux-firmware microcode_ctl 2>&1)
        case $times in *error:*) return 1 ;; esac
        printf '%s\n' "$times" | grep -x '[0-9]*' | sort -n | tail -n 1
    elif [ ! -d /boot ] || [ -r /boot ]; then
        newest %Z /boot/vmlinuz-*
    else
        newest %Y /var/lib/dpkg/info/linux-image-[0-9]*.list | grep .
    fi
}

# Hosts with RPM can have an apt-get too.
for manager in apt-get dnf yum zypper apk pacman tdnf microdnf rpm-ostree emerge xbps-install ''; do
    if has "$manager" && { [ "$manager" != apt-get ] || [ -s /var/lib/dpkg/status ]; }; then break; fi
done
[ "$manager" ] || { echo '# ABSENT'; exit; }
[ -z "${only_look-}" ] || exit 0
for tool in awk grep sort stat tail timeout tr; do has $tool || fail "updates are looked for with $tool: install it"; done
updates='' security='' refreshed='' updates_min=0 security_min=0
case $manager in
apt-get) ask_apt ;;
dnf | yum) ask_dnf_or_yum ;;
*) misses_updates "the updates of $manager are not counted: this pack knows apt, dnf and yum" ;;
esac
[ -z "${only_names-}" ] || { printf '%s\n' "$security"; exit; }

count=$(lines "$updates")
[ "$count" -lt $updates_min ] || printf '%s\nnode_updates_pending %s\n' "$by_origin" "$count"
count=$(lines "$security")
[ "$count" -lt $security_min ] || echo "node_security_updates_pending $count"
[ "$manager" != apt-get ] || echo "apt_package_cache_timestamp_seconds $refreshed"
[ -z "$refreshed" ] || echo "node_package_lists_timestamp_seconds $refreshed"
boot=$(awk '$1 == "btime" { print $2 }' /proc/stat 2>/dev/null)
if [ -e /run/reboot-required ] || [ -e /run/reboot-needed ]; then
    echo 'node_reboot_required 1'
elif [ "$boot" ] && installed=$(installed_at); then
    echo "node_reboot_required $((${installed:-0} > boot))"
else
    incomplete 'whether it needs a reboot is not known: let the login read /proc/stat, /boot and the database of packages'
fi
