# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
names='' has_engine='' has_engine_failed='' has_nameless=''
# Without its daemon, a question would start Docker.
may_ask_docker() { [ -z "${only_look-}" ] && [ -e /run/docker.pid ] && [ -w /run/docker.sock ] && command -v docker >/dev/null; }
# Sets $names to lines `ID NAME`, for the containers whose names the login can learn.
list_containers() {
    [ -z "$names" ] || return 0
    names=$nl
    if may_ask_docker; then
        has_engine=1
        names=$nl$(timeout 4 docker -H unix:///run/docker.sock ps -a --no-trunc --format '{{.ID}} {{.Names}}' 2>/dev/null)$nl ||
            has_engine_failed=1
    fi
    # Podman's own program would write files.
    for list in /var/lib/containers/storage/*-containers/*containers.json ~/.local/share/containers/storage/*-containers/*containers.json; do
        [ -r "$list" ] || continue
        has_engine=1
        names=$names$(grep -oE '"id":"[0-9a-f]{64}","names":\["[^"]+' "$list" | awk -F '"' '{ print $4, $8 }')$nl
    done
}
# Sets $obstacle if the list of containers can't show that a server has stopped.
find_list_obstacle() {
    list_containers
    if [ "$has_engine_failed" ]; then
        obstacle='Docker does not answer'
    elif [ "$has_nameless" ] && [ -z "$has_engine" ]; then
        obstacle="$(id -un) may not list containers. Name its published port: $(naming "$address_example")"
    fi
}
is_removed() {
    list_containers
    [ "$has_engine" ] && [ -z "$has_engine_failed" ] && ! contains "$names" " ${server#*/}$nl"
}
# shellcheck disable=SC3013 # dash, bash and BusyBox have -ef.
has_host_network() { [ "/proc/$pid/net/tcp" -ef /proc/net/tcp ]; }
# Sets $address to the port $1 of the container's own address, if that is on a bridge of this host.
find_bridge_address() {
    # shellcheck disable=SC2046 # These are its gateway and its address.
    set -- "$1" $(cat "/proc/$pid/net/route" "/proc/$pid/net/fib_trie" 2>/dev/null | awk '
        function byte(at) { return 16 * index("123456789ABCDEF", substr($3, at, 1)) + index("123456789ABCDEF", substr($3, at + 1, 1)) }
        NF == 11 && $2 == "00000000" && !subnet { subnet = byte(7) "." byte(5) "."; print subnet byte(3) "." byte(1) }
        /32 host LOCAL/ && subnet && index(last, subnet) == 1 { print last; exit }
        { last = $2 }')
    [ $# = 3 ] && is_own "$2" && ! is_own "$3" && address=$(listeners "$3" | grep -xFm 1 "$3:$1")
}
# Sets $container to the name of the container $id, if the login can learn it.
name_container() {
    [ -z "$id" ] || list_containers
    case $names in *"$nl${id:-none} "*) container=${names#*"$nl$id "} container=${container%%[!A-Za-z0-9_.-]*} ;; esac
}
# Sets $container to the container that has the ID or publishes the address $1, if the pack `containers` knows one.
find_watched() { after " $1=" "${RSCALER_CONTAINERS-}" && container=$value; }
# Like `locate`, for a process in a container. $address stays empty if this host can't reach it. $is_fleeting is set if its name
# would not outlast the container.
locate_contained() {
    id=$(grep -soE '[0-9a-f]{64}' "/proc/$pid/cgroup") id=${id##*"$nl"} is_fleeting=''
    # Any user can make namespaces, with any addresses in them. Only root's engines make cgroups outside the users' slices.
    is_roots=
    if [ "$id" ] && ! grep -qs ':/user.slice/' "/proc/$pid/cgroup"; then is_roots=1 container_uid=$(process_uid); fi
    if [ "${has_plain_port-}" ]; then
        wanted=$usual_port
        if option ' --port=' || option ' --port ' || option ' -p ' || option ' port=' || after : "${args#* }"; then
            case $value in *[!0-9]*) ;; *) wanted=$value ;; esac
        fi
        if has_host_network && listens_on "$wanted"; then
            server=$listener address=$listener
            # To ask Docker costs as much as the rest of the reading.
            if after 'container="' "$(repeat_memory)"; then container=$value; else name_container; fi
            return
        fi
        [ -z "$is_roots" ] || find_bridge_address "$wanted"
    fi
    name_container
    server=container/$container
    [ "$container" ] || server=container/$(printf %.12s "${id:-$pid}") is_fleeting=1 has_nameless=1
}
# A container is often a private part of an application. So its server fails no check until it was named, or is remembered.
measure_contained() {
    [ "$entry" ] || is_known || is_optional=1
    if [ -z "$address" ]; then
        unread "runs in a container. To read it, name its published port: $(naming "$address_example" "${needs_login:+$with_login}")"
    elif [ "${needs_login-}" ] && [ -z "$entry" ]; then
        [ -z "$is_fleeting" ] || set -- "$address_example"
        unread "runs in a container, and needs a login: $(naming "${1:-$server}" "$with_login")"
    else
        split_address "$address" && measure
    fi
}
# Sets $monitor to the process of the engine that has started the container of $pid, and $monitor_uid to its user.
find_monitor() {
    monitor=$pid
    for _ in 1 2 3 4 5 6 7 8; do
        # shellcheck disable=SC2046 # These are its parent, its user, and its number of namespaces.
        set -- $(awk '/^(PPid|Uid):/ { print $2 } /^NSpid:/ { print NF - 1 }' "/proc/$monitor/status" 2>/dev/null)
        [ $# = 3 ] || return 1
        [ "$3" != 1 ] || { monitor_uid=$2; return; }
        monitor=$1
    done
    return 1
}
# Asks Podman for the ports of the container, as its owner. For a container that is not in the usual storage, it would create that.
ask_podman() {
    id=$(tr '\0' '\n' <"/proc/$monitor/cmdline" | grep -xEm 1 '[0-9a-f]{64}') || return
    IFS=: read -r _ _ _ gid _ home _ <<END
$(getent passwd "$monitor_uid")
END
    storage=$home/.local/share
    set -- env -i PATH="$PATH" HOME="$home"
    if [ "$monitor_uid" = 0 ]; then
        storage=/var/lib
    elif [ -d "/run/user/$monitor_uid" ]; then
        set -- "$@" XDG_RUNTIME_DIR="/run/user/$monitor_uid"
    fi
    case $(id -u) in "$monitor_uid") ;; 0) set -- setpriv --reuid "$monitor_uid" --regid "$gid" --init-groups "$@" ;; *) return 1 ;; esac
    # shellcheck disable=SC2016 # The owner's shell expands these.
    timeout 2 "$@" sh -c 'grep -qsF "$1" "$2"/containers/storage/*-containers/*containers.json && cd / && exec podman --remote=false port "$1"' \
        sh "$id" "$storage"
}
# Every user can see the arguments of Docker's proxies. It fails if none leads to the container, because Docker can do without them.
ask_proxies() {
    # shellcheck disable=SC2013 # These paths have no spaces.
    for file in $(grep -lsx docker-proxy /proc/[0-9]*/comm); do
        ! grep -qs "^Uid:.${monitor_uid}[^0-9]" "${file%comm}status" || { tr '\0\n' '  ' <"${file%comm}cmdline" && echo; }
    done | awk -v table="/proc/$pid/net/fib_trie" '
        BEGIN { while ((getline < table) > 0) { if (/32 host LOCAL/) own[last]; last = $2 } }
        { for (i = 2; i < NF; i++) of[$i] = $(i + 1) }
        of["-container-ip"] in own { is_found = 1; print of["-container-port"] "/" of["-proto"], "->", of["-host-ip"] ":" of["-host-port"] }
        END { exit !is_found }'
}
# Prints a line `PORT/tcp -> ADDRESS:PORT` for each way from this host into the container of $pid. It fails if the login can't tell.
list_published() {
    if has_host_network; then
        [ "$(held_sockets)" ] && listeners 0.0.0.0 | sed 's|.*:\(.*\)|\1/tcp -> &|'
    elif ! find_monitor; then
        return 1
    elif grep -qsx conmon "/proc/$monitor/comm"; then
        ask_podman
    else
        ask_proxies && return
        id=$(grep -soE '[0-9a-f]{64}' "/proc/$pid/cgroup") && may_ask_docker && timeout 2 docker -H unix:///run/docker.sock port "${id##*"$nl"}"
    fi
}
