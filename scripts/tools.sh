# shellcheck shell=bash
# Provides the tools of tests and checks. Only `install_packages` needs root or writes outside the cache.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler
system_path=$PATH:/usr/sbin:/sbin
PATH=$cache/bin:$system_path

# has PROGRAM-OR-FILE[|...]: whether this machine or the cache has one of them.
has() {
    case $1 in
    *'|'*) has "${1%%|*}" || has "${1#*|}" ;;
    /*) [ -e "$1" ] ;;
    *) type -P "$1" >/dev/null ;;
    esac
}

# locked COMMAND...: runs the command while no other script changes the cache.
locked() {
    mkdir -p "$cache/bin" && (flock 8 && "$@") 8>"$cache/lock" && hash -r
}

# launcher PROGRAM LINE...: writes a script with this name onto the path.
launcher() {
    local file=$cache/bin/$1
    printf '%s\n' '#!/bin/sh' "${@:2}" >"$file.new" && chmod +x "$file.new" && mv "$file.new" "$file"
}

# apt-get with the machine's sources, but with its own lists and without the machine's hooks.
private_apt() {
    mkdir -p "$cache/apt/lists/partial"
    cat >"$cache/apt/config" <<END
Dir::State::Lists "$cache/apt/lists";
Dir::Cache "$cache/apt";
Dir::Log "$cache/apt";
Debug::NoLocking "true";
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Acquire::Retries "3";
#clear APT::Update;
#clear APT::Install;
#clear AptCli::Hooks;
#clear DPkg;
END
    apt-get --config-file "$cache/apt/config" -qq "$@" </dev/null
}

# extract PACKAGE: unpacks a Debian package, and the dependencies that this machine lacks, into the cache.
extract() {
    local tree=$cache/debian/$1 archive
    [ -d "$tree" ] && return 0
    has apt-get || return 1
    echo "unpacking $1 into $cache"
    # One broken source fails the update, but the package may come from another.
    if [ -z "$(find "$cache/apt/updated" -mmin -60 2>/dev/null)" ] && private_apt update; then
        touch "$cache/apt/updated"
    fi
    rm -rf "$tree.new"
    mkdir -p "$tree.new/archives/partial"
    if ! private_apt install --download-only --reinstall --no-install-recommends \
        -o "Dir::Cache::Archives=$tree.new/archives" "$1"; then
        rm -f "$cache/apt/updated"
        return 1
    fi
    # The C library must match the machine's loader.
    rm -f "$tree.new"/archives/libc6_*
    for archive in "$tree.new"/archives/*.deb; do
        dpkg-deb --extract "$archive" "$tree.new" || return 1
    done
    rm -r "$tree.new/archives" && mv "$tree.new" "$tree"
}

# library_path TREE: the directories of the libraries that were unpacked with a package.
library_path() {
    find "$1/lib" "$1/usr/lib" -maxdepth 2 -name 'lib*.so.*' -printf '%h\n' 2>/dev/null |
        sort -u | paste -sd :
}

# from_debian PROGRAM PACKAGE: puts a program of a Debian package onto the path.
from_debian() {
    local tree=$cache/debian/$2 program libraries
    locked extract "$2" || return 1
    program=$(PATH=$tree/usr/bin:$tree/usr/sbin:$tree/bin:$tree/sbin type -P "$1") || return 1
    libraries=$(library_path "$tree")
    if [ -n "$libraries" ]; then
        locked launcher "$1" "LD_LIBRARY_PATH=${libraries@Q} exec ${program@Q} \"\$@\""
    else
        # BusyBox must see the name by which it was called.
        locked ln -sf "$program" "$cache/bin/$1"
    fi
}

# from_conda PROGRAM PACKAGE[=VERSION]: puts a program of conda-forge onto the path. It takes micromamba.
from_conda() {
    local prefix=$cache/conda/${2/=/-} settings
    has micromamba || return 1
    if [ ! -x "$prefix/bin/$1" ]; then
        echo "unpacking $2 into $cache"
        # It would register the environment in the home directory, so it gets another one.
        mkdir -p "$cache/conda"
        for settings in ~/.condarc ~/.mambarc; do
            [ ! -f "$settings" ] || ln -sf "$settings" "$cache/conda"
        done
        locked env -u XDG_CACHE_HOME HOME="$cache/conda" MAMBA_ROOT_PREFIX="$cache/conda/root" \
            micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
            "$2" >/dev/null || return 1
    fi
    [ -x "$prefix/bin/$1" ] && locked ln -sf "$prefix/bin/$1" "$cache/bin/$1"
}

# unpack PROGRAM DEBIAN-PACKAGE [CONDA-PACKAGE]: puts a program onto the path if it is missing.
unpack() {
    has "$1" || from_debian "$1" "$2" || { [ -n "${3:-}" ] && from_conda "$1" "$3"; }
}

# is_at_least VERSION COMMAND...: whether the command prints this version or a later one.
is_at_least() {
    local output
    output=$("${@:2}" 2>/dev/null) || return 1
    printf '%s\n' "$1" "$(grep -oE '[0-9]+(\.[0-9]+)+' <<<"$output" | head -n 1)" |
        sort --version-sort --check=quiet
}

# cargo_tool NAME VERSION: puts a cargo subcommand onto the path if it is missing or older.
cargo_tool() {
    is_at_least "$2" cargo "$1" --version && return 0
    from_conda "cargo-$1" "cargo-$1=$2" && return 0
    echo "building cargo-$1 into $cache (a few minutes, once)"
    # An optimized build would take much longer than it saves. Our lints are not for its code.
    env -u RUSTC_WORKSPACE_WRAPPER -u CARGO_TARGET_DIR \
        cargo install --debug --locked --quiet --force --root "$cache" "cargo-$1@$2"
}

provide_python() {
    unpack python3 python3 python
}

# python_environment DIRECTORY REQUIREMENTS: installs Python packages for DIRECTORY/bin/python.
python_environment() {
    [ -d "$1" ] || { provide_python && locked create_python_environment "$@"; }
}

create_python_environment() {
    local python pip=(-m pip)
    [ -d "$1" ] && return 0
    echo "installing $2 into $cache"
    python=$(PATH=/usr/bin:$PATH type -P python3)
    rm -rf "$1.new"
    if "$python" -c 'import ensurepip' 2>/dev/null; then
        "$python" -m venv "$1.new" || return 1
    else
        # Debian's Python comes without pip.
        extract python3-pip-whl && "$python" -m venv --without-pip "$1.new" || return 1
        pip=("$(find "$cache/debian/python3-pip-whl" -name 'pip-*.whl')/pip")
    fi
    if [ "$python" = "$cache/bin/python3" ] && [ ! -L "$python" ]; then
        # An unpacked Python needs its libraries here too.
        rm "$1.new/bin/python"
        sed "s| exec .*| exec \"\${0}3\" \"\$@\"|" "$python" >"$1.new/bin/python"
        chmod +x "$1.new/bin/python"
    fi
    "$1.new/bin/python" "${pip[@]}" install --quiet --no-input --no-cache-dir --disable-pip-version-check \
        --requirement "$2" && mv "$1.new" "$1"
}

# A local EC2 API.
provide_moto() {
    local requirements=tests/support/ec2/requirements.txt
    python_environment "$cache/moto-$(sed -n 's/^moto==//p' $requirements)" $requirements
}

# The machine's sshd or an unpacked one, behind a launcher that lets it run without being set up.
provide_sshd() {
    local tree=$cache/debian/openssh-server program libraries='' options=() helper
    unpack ssh-keygen openssh-client openssh || return 1
    if program=$(PATH=${system_path//"$cache/bin:"/} type -P sshd); then
        :
    elif locked extract openssh-server; then
        program=$tree/usr/sbin/sshd
        libraries=$(library_path "$tree")
        # Since OpenSSH 9.8, the server consists of several programs.
        for helper in session auth; do
            if [ -x "$tree/usr/lib/openssh/sshd-$helper" ]; then
                options+=("-oSshd${helper^}Path=$tree/usr/lib/openssh/sshd-$helper")
            fi
        done
    elif from_conda sshd openssh; then
        program=$(readlink "$cache/bin/sshd")
    else
        return 1
    fi
    local preload=$cache/sshd/sshd_preload.so
    install -d -m 755 "$cache/sshd/empty" &&
        cc -shared -fPIC -DEMPTY_DIRECTORY="\"$cache/sshd/empty\"" -o "$preload.$$" \
            tests/support/sshd_preload.c -ldl && mv "$preload.$$" "$preload" || return 1
    libraries=$cache/sshd${libraries:+:$libraries}
    locked launcher sshd "export LD_LIBRARY_PATH=${libraries@Q} LD_PRELOAD=sshd_preload.so" \
        "exec ${program@Q} ${options[*]@Q} \"\$@\""
}

# Debian's Alertmanager reads its templates from a fixed path. A path of the same length replaces that in the
# unpacked program, and leads to a directory that the launcher opens.
provide_alertmanager() {
    local name=prometheus-alertmanager
    local program=$cache/debian/$name/usr/bin/$name data=$cache/debian/$name/usr/share/prometheus
    has $name && return 0
    locked extract $name &&
        LC_ALL=C sed -i 's|/usr/share/prometheus/|/proc/self/fd/9/./././|g' "$program" &&
        locked launcher $name "exec ${program@Q} \"\$@\" 9<${data@Q}"
}

# `rclone serve s3` came with 1.65, which is newer than the rclone of Debian 12.
provide_rclone() {
    is_at_least 1.65 rclone version || from_conda rclone rclone ||
        { from_debian rclone rclone && is_at_least 1.65 rclone version; }
}

# install_packages PACKAGE...: installs Debian packages on this machine. It asks first, unless
# RSCALER_INSTALL_PACKAGES is `yes` or `no`. Without a terminal, the answer is no.
install_packages() {
    local answer=${RSCALER_INSTALL_PACKAGES:-} as_root=()
    has apt-get || return 1
    if [ "$(id -u)" != 0 ]; then
        has sudo || return 1
        as_root=(sudo)
    fi
    if [ -z "$answer" ] && [ -t 0 ]; then
        printf 'These system packages are missing: %s\nInstall them with apt-get, as root? [y/N] ' "$*" >&2
        read -r answer
    fi
    [[ ${answer,,} =~ ^y(es)?$ ]] || return 1
    echo "installing $*"
    "${as_root[@]}" bash -s -- "$@" <<'END'
# While this file exists, packages start no service.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
    trap 'rm -f $policy' EXIT
    printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy || exit
fi
apt_get() {
    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -qq "$@" </dev/null >/dev/null
}
apt_get update
apt_get install --no-install-recommends --no-remove "$@" && exit
# A package that this distribution lacks must not keep the others out.
status=0
for package; do
    apt_get install --no-install-recommends --no-remove "$package" || status=1
done
exit $status
END
}

# need PROGRAM DEBIAN-PACKAGE: offers to install the package if the program is missing.
need() {
    has "$1" || install_packages "$2" || {
        echo "$1 is missing: install the package $2" >&2
        return 1
    }
}
