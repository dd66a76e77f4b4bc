# shellcheck shell=sh disable=SC2034,SC2154 # One part of a script; see main.sh.
# Sets $link to the file by which systemd starts the unit $1.
find_link() {
    for link in /etc/systemd/system/*.wants/"$1" /run/systemd/generator*/*.wants/"$1"; do
        is_plain "$link" && [ -e "$link" ] && return
    done
    link=
    return 1
}
is_known() { contains "${RSCALER_SERVICES-}" "$label=\"$server\""; }
was_named() { contains "${RSCALER_SERVICES-}" "found=\"$server\""; }
# Sets $start to the second after the boot at which the process $1 began.
find_start() {
    read -r start 2>/dev/null <"/proc/$1/stat" || return
    # shellcheck disable=SC2086 # Each field becomes an argument.
    set -- ${start##*) }
    start=$((${20} / 100))
}
has_timer() {
    for folder in /etc/systemd/system /run/systemd/transient /usr/lib/systemd/system /lib/systemd/system /etc/systemd/system/*.wants; do
        [ -e "$folder/${1%.service}.timer" ] && return
    done
    grep -qsxF "Unit=$1" /etc/systemd/system/*.wants/*.timer
}
# Sets $unit from the cgroup of the process. For a server that a job of a timer or of cron has started, it also sets $is_optional.
find_origin() {
    unit='' is_optional='' is_of_cron=''
    while read -r line; do
        case $line in
        */ssh.service | */sshd.service) ;;
        */cron.service | */crond.service | */atd.service) is_of_cron=1 ;;
        *:/system.slice/*.service) is_plain "${line##*/}" && unit=${line##*/} ;;
        esac
    done 2>/dev/null <"/proc/$pid/cgroup"
    if [ "$entry" ] || is_known; then return 0; fi
    # Cron also starts lasting servers, with @reboot.
    if [ "$is_of_cron" ] && find_start "$pid" && [ "$start" -gt 300 ]; then is_optional=1; fi
    if [ "$unit" ] && has_timer "$unit"; then is_optional=1; fi
}
# Whether the process has run for an hour, or already ran when the pack was added.
has_lasted() {
    find_start self && now=$start && find_start "$pid" || return
    [ $((now - start)) -ge 3600 ] || [ $((now - start)) -ge "${RSCALER_PACK_AGE:-0}" ]
}
# Prints the series `service_info` that $server had in the last reading.
repeat_memory() {
    is_known || return
    printf '%s\n' "$RSCALER_SERVICES" | awk -v own="$label=\"$server\"" 'index($0, own) { print $0, 1; exit }'
}
# If the server is to be missed when it stops, notes what will then tell whether it is gone for good.
remember() {
    program='' link=''
    # If the process has just ended, only the last reading knows its unit.
    read -r name <"/proc/$pid/comm" || { repeat_memory; return; }
    [ "$unit" ] && find_link "$unit"
    if ! is_known; then
        [ "$entry" ] || was_named || { [ -z "$is_optional" ] && { [ "$link" ] || has_lasted; }; } || return 0
        new_units="$new_units$unit "
    fi
    if [ -z "$is_contained" ]; then
        case " $args" in *" /"*"/$name "*) after " /" " $args" && program=/$value ;; *) program=$(command -v "$name") ;; esac
        is_plain "$program" && [ -e "$program" ] || program=
    fi
    echo "service_info{$label=\"$server\",name=\"$unit\",program=\"$program\",link=\"$link\"${container:+,container=\"$container\"}} 1"
}
# For a server that was never found. It is missed only as long as it has an entry.
remember_named() {
    memory=$(repeat_memory)
    # If no process was ever found for it, the last reading knows nothing that this one does not.
    case $memory in *'found="'*) ;; *'named="true"'*) memory= ;; esac
    if [ "$memory" ]; then echo "$memory"; else echo "service_info{$label=\"$server\",named=\"true\"${container:+,container=\"$container\"}} 1"; fi
}
# Whether the server of the series $1 was uninstalled, disabled, masked, moved or removed.
is_gone() {
    case $1 in *'named="true"'*) return 0 ;; esac
    case $server in container/*) is_removed && return ;; esac
    after 'program="' "$1" && [ ! -e "$value" ] && return
    if after 'link="' "$1"; then
        [ -e "$value" ] || return 0
        # Debian's postgresql.service starts the units of all clusters.
        case $value in *.service.wants/*) value=${value%.wants/*}; find_link "${value##*/}" || return 0 ;; esac
    fi
    after 'name="' "$1" || return
    # The unit has another port now, or is masked.
    case $new_units in *" $value "*) return ;; esac
    [ -c "/etc/systemd/system/$value" ]
}
