# shellcheck shell=sh
# Reaches the engines of containers, for readings and for evidence. It follows `sudo.sh`.
# Root's engines are named `docker` and `podman`, and those of other users as in `podman@alice`.
export LC_ALL=C
PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin:/snap/bin
# These could name another machine.
unset DOCKER_HOST DOCKER_CONTEXT DOCKER_TLS DOCKER_TLS_VERIFY CONTAINER_HOST CONTAINER_CONNECTION

# Sets $processes to a line `UID NAME PID` for each process of an engine, unless that engine is in a container itself.
find_processes() {
    processes=
    set --
    # shellcheck disable=SC2013 # These paths have no spaces.
    for file in $(grep -lsxE 'dockerd|containerd-shim|conmon|catatonit|podman pause' /proc/[0-9]*/comm); do set -- "$@" "${file%comm}status"; done
    [ $# = 0 ] || processes=$(grep -HsE '^(Name|State|Uid|NSpid):' "$@" | awk '
        { split($1, path, "/"); pid = path[3] }
        $1 ~ /Name:$/ { name[pid] = $2 ~ /catatonit|podman/ ? "pause" : $2 }
        $1 ~ /Uid:$/ { uid[pid] = $2 }
        /State:.Z/ || /NSpid/ && NF > 2 { skipped[pid] }
        END { for (pid in uid) if (!(pid in skipped)) print uid[pid], name[pid], pid }')
}

# having NAME TEXT: prints the files with the arguments of the owner's processes of that name, if they contain the text.
having() {
    # shellcheck disable=SC2046 # These paths have no spaces.
    grep -lsF -e "$2" /dev/null $(printf '%s\n' "$processes" | awk -v own="$uid $1" '$1 " " $2 == own { print "/proc/" $3 "/cmdline" }')
}

runs() { case $processes in "$uid $1 "* | *[!0-9]"$uid $1 "*) ;; *) return 1 ;; esac }

# Sets $engine, $kind and $title, and the $owner with its $uid, $gid and $home. It takes an engine's name, or KIND@UID.
choose() {
    kind=${1%%@*} owner=0
    [ "$kind" = "$1" ] || owner=${1#*@}
    case $kind in docker) title=Docker ;; podman) title=Podman ;; *) return 1 ;; esac
    [ "${login-}" ] || login=$(id -u)
    IFS=: read -r owner _ uid gid _ home _ <<END
$(getent passwd -- "$owner" 2>/dev/null || awk -F : -v who="$owner" '$1 == who || $3 == who' /etc/passwd)
END
    # A user without an account is known only by its number.
    [ "$uid" ] || case ${1#*@} in *[!0-9]*) return 1 ;; *) uid=${1#*@} ;; esac
    case $owner in '' | *[!A-Za-z0-9_.@-]*) owner=$uid ;; esac
    [ "$uid" != "$login" ] || home=$HOME
    engine=$kind socket=/run/docker.sock
    [ "$uid" = 0 ] || engine=$kind@$owner title="$title of $owner" socket=/run/user/$uid/docker.sock
}

# Whether a question would start nothing. systemd starts dockerd for a connection, also while that is still stopping.
# Without root, Podman's first command leaves a process behind.
is_awake() {
    case $kind:$uid in
    podman:0) runs conmon || { command -v podman >/dev/null && has_storage; } ;;
    podman:*) runs conmon || { runs pause && has_storage; } ;;
    *)
        runs dockerd || return 1
        [ -d /run/systemd/system ] || return 0
        scope=--user
        [ "$uid" != 0 ] || scope=--system
        [ "$(timeout 2 systemctl $scope is-active docker.service 2>/dev/null)" != deactivating ]
        ;;
    esac
}

# Sets $storage to Podman's folder.
find_storage() {
    storage=/var/lib/containers/storage key=graphroot
    [ "$uid" = 0 ] || storage=$home/.local/share/containers/storage key=rootless_storage_path
    for file in /etc/containers/storage.conf "$home/.config/containers/storage.conf"; do
        # shellcheck disable=SC2016 # Podman fills in these variables.
        [ -f "$file" ] && named=$(timeout 2 awk -F '"' -v key="$key" -v home="$home" -v user="$owner" -v uid="$uid" '
            $1 ~ "^[ \t]*" key "[ \t]*=" { sub(/\$\{?HOME\}?/, home, $2); sub(/\$\{?USER\}?/, user, $2); sub(/\$UID/, uid, $2); print $2; exit }' \
            "$file" 2>/dev/null) && storage=${named:-$storage}
        [ "$uid" != 0 ] || break
        key=graphroot
    done
}

# The login may be unable to look into the folder above it, and still reach it through sudo.
has_storage() {
    find_storage
    [ -d "$storage" ] || { [ -d "${storage%/*}" ] && [ ! -x "${storage%/*}" ]; }
}

# Sets $way to how the login reaches the engine. If there is none, it fails, and $obstacle says why. $needs_root is set if root has one.
# shellcheck disable=SC2034 # Only readings use $needs_root.
find_way() {
    way=self needs_root=''
    program=$(command -v "$kind") || { obstacle="install the command $kind"; return 1; }
    if [ "$kind" = docker ] && [ "$uid" = 0 ] && [ ! -S "$socket" ]; then obstacle="let it listen on $socket"; return 1; fi
    if [ "$uid" = "$login" ] || { [ "$engine" = docker ] && [ -w "$socket" ]; }; then
        :
    elif [ "$login" = 0 ] && [ "$gid" ]; then
        way=setpriv
    elif [ "$uid" = 0 ] && can_sudo "8 $program --version" timeout 8 "$program" ps; then
        way=sudo
    else
        needs_root=1
        case $engine in
        docker) obstacle="the login may not use $socket. Set the SSH profile's sudo_password, or join a group. It grants as much as root, and holds after rscaler test-connection HOST. Run: sudo usermod -aG docker $(id -un)" ;;
        podman) obstacle="they are root's. Set the SSH profile's sudo_password, or add this rule of sudo, which grants as much as root: $(id -un) ALL=(root) NOPASSWD: $(command -v timeout) 8 $program *" ;;
        *) obstacle="set the SSH profile's sudo_password, log in as $owner or as root, or run: rscaler services ignore HOST containers:$engine" ;;
        esac
        return 1
    fi
    # Podman would create it.
    [ "$kind" = docker ] || has_storage || { obstacle="their storage is not $storage. Name it in storage.conf"; return 1; }
}

# Runs a command of the engine. Its errors are part of the output.
ask() (
    if [ "$kind" = docker ]; then set -- -H "unix://$socket" "$@"; else set -- --remote=false "$@"; fi
    # The login could not end a command of root, so the time limit comes after sudo.
    set -- timeout 8 "$program" "$@"
    unset XDG_RUNTIME_DIR
    [ "$uid" = 0 ] || [ ! -d "/run/user/$uid" ] || export XDG_RUNTIME_DIR="/run/user/$uid"
    case $way in
    sudo) set -- sudo -n "$@" ;;
    setpriv) set -- setpriv --reuid "$uid" --regid "$gid" --init-groups env -i PATH="$PATH" HOME="$home" USER="$owner" \
        ${XDG_RUNTIME_DIR:+"XDG_RUNTIME_DIR=$XDG_RUNTIME_DIR"} "$@" ;;
    esac
    cd / && exec "$@" </dev/null 2>&1
)

# Prints the last lines of the alert's container, the newest first. It follows `journal.sh`.
show_container() {
    name=${RSCALER_LABEL_name-} unit=${RSCALER_LABEL_unit-}
    find_processes
    choose "${RSCALER_LABEL_engine-}" || return 0
    if ! is_awake; then
        echo "$title is not running."
        [ "$engine" != docker ] || journal --lines=20 --output=cat --unit=docker.service | newest 20
    elif ! find_way; then
        echo "The containers of $title are not read: $obstacle"
    elif state=$(ask container inspect --format '{{json .State}}' -- "$name"); then
        case $state in *'"Status":"unhealthy"'*)
            printf '%s\n' "${state##*\"Output\":\"}" | sed 's/\(\\n\)*"}\].*//; s/\\n/ /g; s/^/Health check: /' | cut -c 1-400 ;;
        esac
        printf '%s\n' "$state" | sed -n 's/.*"Error":"\([^"].*\)","StartedAt".*/Error: \1/p' | cut -c 1-400
        ask logs --tail 30 -- "$name" | newest 30
    elif [ "$unit" ]; then
        # The container was removed when it ended.
        case $uid in
        0) journal --lines=30 --output=cat "--unit=$unit" ;;
        "$login") timeout 8 journalctl --quiet --no-pager --lines=30 --output=cat "--user-unit=$unit" ;;
        *) journal --lines=30 --output=cat "_SYSTEMD_USER_UNIT=$unit" "_UID=$uid" ;;
        esac | newest 30
    else
        printf '%s\n' "$state" | newest 3
    fi
}
