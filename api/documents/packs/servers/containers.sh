# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
names='' has_engine='' has_engine_failed='' has_nameless=''
# Sets $names to lines `ID NAME`, for the containers whose names the login can learn.
list_containers() {
    [ -z "$names" ] || return 0
    names=$nl
    # Without its daemon, a question would start Docker.
    if [ -z "${only_look-}" ] && [ -e /run/docker.pid ] && [ -w /run/docker.sock ] && command -v docker >/dev/null; then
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
is_removed() {
    list_containers
    [ "$has_engine" ] && [ -z "$has_engine_failed" ] || return 1
    case $names in *" ${server#*/}$nl"*) return 1 ;; esac
}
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
# Like `locate`, for a process in a container. $address stays empty if this host can't reach it. $is_fleeting is set if its name
# would not outlast the container.
locate_contained() {
    id=$(grep -soE '[0-9a-f]{64}' "/proc/$pid/cgroup") id=${id##*"$nl"} is_fleeting=''
    # Any user can make namespaces, with any addresses in them. Only root's engines make cgroups outside the users' slices.
    is_roots=$id
    if grep -qs ':/user.slice/' "/proc/$pid/cgroup"; then is_roots=; fi
    [ -z "$is_roots" ] || container_uid=$(process_uid)
    if [ "${has_plain_port-}" ]; then
        wanted=$usual_port
        if option ' --port=' || option ' --port ' || option ' -p ' || option ' port=' || after : "${args#* }"; then
            case $value in *[!0-9]*) ;; *) wanted=$value ;; esac
        fi
        # shellcheck disable=SC3013 # dash, bash and BusyBox have -ef.
        if [ "/proc/$pid/net/tcp" -ef /proc/net/tcp ] && listens_on "$wanted"; then
            server=$listener address=$listener
            return
        fi
        [ -z "$is_roots" ] || find_bridge_address "$wanted"
    fi
    [ -z "$id" ] || list_containers
    case $names in
    *"$nl${id:-none} "*) name=${names#*"$nl$id "} server=container/${name%%[,"$nl"]*} ;;
    *) server=container/$(printf %.12s "${id:-$pid}") is_fleeting=1 has_nameless=1 ;;
    esac
}
# A container is often a private part of an application. So its server fails no check until it was named, or is remembered.
measure_contained() {
    [ "$entry" ] || is_known || is_optional=1
    if [ "${as_of-}" ] && [ -z "$entry" ]; then
        report unreadable 'runs in a container. After rscaler packs update, the pack reads it'
    elif [ -z "$address" ]; then
        unread "runs in a container. To read it, name its published port: $(naming "$address_example" "${needs_login:+$with_login}")"
    elif [ "${needs_login-}" ] && [ -z "$entry" ]; then
        [ -z "$is_fleeting" ] || set -- "$address_example"
        unread "runs in a container, and needs a login: $(naming "${1:-$server}" "$with_login")"
    else
        split_address "$address" && measure
    fi
}
# Reports the servers in containers that were not read, unless each has one of the named addresses in the arguments. The login can't
# see which container has published a port. So an address of this host that no other server has counts for one of them.
list_contained() {
    published='' left=$unread_contained
    for address; do
        if split_address "$address" && is_own "$host:$port"; then published="$published or $address" left=${left#*"$nl"}; fi
    done
    [ "$left" ] || return 0
    is_optional=1
    while read -r server reason; do
        [ -z "$server" ] || unread "${published:+is not read, unless it is ${published# or }. It }$reason"
    done <<END
$unread_contained
END
    is_optional=
}
