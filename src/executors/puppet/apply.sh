# Applies a Puppet manifest to this host. Installs Puppet first if it is missing.
#
# Arguments: `noop` to only show what would change, `diff` to show the differences in files, `no-install` to fail if Puppet is missing.
# RSCALER_STDIN_BYTES is the size of stdin, a tar archive with
#   ruby/          the Ruby programs next to this script
#   manifest/NAME  the manifest; messages show it as NAME
#   project.tar.gz instead of that, a project; see ruby/environment.rb
#   modules/*      archives with modules (optional)
#   hiera/*        a YAML file with data, or an archive with a hiera.yaml (optional)
#   facts.json     facts to add (optional)
# The last line of the output is `rscaler-report: {...}`; see ruby/report.rb.
# Exit codes: 0 applied, 1 the manifest is wrong and nothing was changed, 3 Puppet could not be run, 5 it broke off, 4 and 6 some resources
# failed (6: others were changed), 75 stdin was cut off and the peer must send it again, 143 ended by a signal.
set -u
noop='' diff='' install=yes
for option in "$@"; do
    case $option in
    noop) noop=noop ;;
    diff) diff=diff ;;
    no-install) install='' ;;
    esac
done
dir='' child='' ended=''
trap '[ -z "$dir" ] || rm -rf "$dir"' EXIT
trap 'ended=yes; [ -z "$child" ] || kill -s TERM "$child"' HUP INT TERM
# If the connection is lost, the run goes on: half a run is worse than missing output.
trap : PIPE

# Ends the script. The message must not contain quotes or backslashes.
fail() {
    printf '%s\nrscaler-report: {"version":1,"status":"error","summary":"%s"}\n' "$1" "$1"
    exit "${2:-3}"
}

stop_if_ended() {
    [ -z "$ended" ] || exit 143
}

# Runs a command in the background, so that a signal reaches this shell at once. Returns when the command has ended.
run() {
    "$@" &
    child=$!
    while
        wait "$child"
        code=$?
        kill -s 0 "$child" 2>/dev/null
    do :; done
    child=''
    return "$code"
}

# Finds the Ruby that Puppet uses, from the first line of the `puppet` program.
find_ruby() {
    ruby=/opt/puppetlabs/puppet/bin/ruby
    [ ! -x "$ruby" ] || return 0
    program=$(command -v puppet) && read -r ruby <"$program" || return 1
    case $ruby in
    '#!'*ruby*) ruby=${ruby#??} ;;
    *) ruby=ruby ;;
    esac
}

# Runs a package manager until its lock is free. A signal does not end it, because that could leave half a package.
manage() {
    while
        LC_ALL=C setsid "$@" >"$dir/install.log" 2>&1 </dev/null &
        installer=$!
        while
            wait "$installer"
            code=$?
            stop_if_ended
            kill -s 0 "$installer" 2>/dev/null
        do :; done
        [ "$code" != 0 ] && grep -qi 'could not get lock\|unable to lock' "$dir/install.log"
    do
        [ -n "${waits-}" ] || echo "Waiting for another program that installs packages ..."
        waits=yes
        sleep 2
    done
    return "$code"
}

install_with_apt() {
    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=yes
    # This fails if any source of the host has a problem. The package may be available even so.
    manage apt-get -q update
    # The types cron, host, mount and so on are packages of their own on Debian.
    types=$(apt-cache search --names-only '^puppet-module-puppetlabs-.*-core$' | cut -d ' ' -f 1)
    for package in openvox-agent puppet-agent puppet; do
        if apt-cache policy "$package" | grep -q 'Candidate: [0-9]'; then
            # shellcheck disable=SC2086
            manage apt-get -q install -y --no-install-recommends "$package" $types
            return
        fi
    done
    echo "none of the host's package sources has Puppet" >"$dir/install.log"
}

install_with_dnf() {
    for package in openvox-agent puppet-agent puppet; do
        manage "$1" -q -y install "$package" && return
    done
    # shellcheck disable=SC1091
    system=$(. /etc/os-release && case $ID in
        fedora) echo "fedora-$VERSION_ID" ;;
        amzn) echo "amazon-$VERSION_ID" ;;
        *) echo "el-${VERSION_ID%%.*}" ;;
    esac)
    manage "$1" -q -y install "https://yum.voxpupuli.org/openvox8-release-$system.noarch.rpm" &&
        manage "$1" -q -y install openvox-agent
}

install_puppet() {
    [ -n "$install" ] || fail "Puppet is not installed on this host, and the action does not allow to install it"
    [ "$(id -u)" = 0 ] || fail "Puppet is not installed on this host, and only root can install it"
    for manager in apt-get dnf yum ''; do
        ! command -v "$manager" >/dev/null || break
    done
    [ -n "$manager" ] || fail "Puppet is not installed on this host, which has no apt-get, dnf or yum to install it with"
    echo "Installing Puppet with $manager. This happens once and can take some minutes ..."
    if [ "$manager" = apt-get ]; then install_with_apt; else install_with_dnf "$manager"; fi
    if ! find_ruby; then
        tail -n 20 "$dir/install.log"
        fail "Puppet could not be installed with $manager"
    fi
    # The agent would look for a Puppet server.
    ! command -v systemctl >/dev/null || systemctl -q disable --now puppet >/dev/null 2>&1
    echo "Puppet is installed"
}

# A run that was killed could not delete its directory. The name has the id of the run's process.
for old in /tmp/.rscaler-puppet.*.??????; do
    owner=${old#/tmp/.rscaler-puppet.}
    owner=${owner%.*}
    case $owner in '' | *[!0-9]*) continue ;; esac
    [ ! -O "$old" ] || kill -s 0 "$owner" 2>/dev/null || rm -rf "$old"
done
dir=$(mktemp -d "/tmp/.rscaler-puppet.$$.XXXXXX") || fail "no directory could be made in /tmp"
cat >"$dir/input.tar" || fail "the files for Puppet could not be written to /tmp"
stop_if_ended
if [ "$(wc -c <"$dir/input.tar")" -ne "$RSCALER_STDIN_BYTES" ]; then
    echo "only a part of the files for Puppet arrived" >&2
    exit 75
fi
tar -xof "$dir/input.tar" -C "$dir" || fail "the files for Puppet could not be unpacked in /tmp"
rm "$dir/input.tar"
PATH=$PATH:/usr/sbin:/sbin:/opt/puppetlabs/bin
find_ruby || install_puppet
stop_if_ended

# Puppet's own start script removes these variables, too.
unset GEM_HOME GEM_PATH RUBYLIB RUBYOPT
cd /
# shellcheck disable=SC2086
run $ruby "$dir/ruby/apply.rb" "$dir" $noop $diff
case $code in
0 | 1 | 3 | 4 | 6 | 143) exit "$code" ;;
137) fail "Puppet was killed, perhaps because the host has too little memory. Some resources may have been changed" 5 ;;
*) fail "Puppet broke off with exit code $code. Some resources may have been changed" 5 ;;
esac
