# shellcheck shell=sh disable=SC2154 # The pack's own lines come before these.
# The rest is the same in each pack. It calls `locate` and `measure` for each main process of $programs, with its $pid and $args.
export LC_ALL=C
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
nl='
'
running=' ' new_units=' ' count=0

incomplete() { printf '# INCOMPLETE %s\n' "$title $server ${1%%"$nl"*}"; }
down() { echo "${prefix}_up{$label=\"$server\"} 0" && incomplete "$1"; }
# It runs, so it is not down, but nothing says that it works.
unread() { echo "${prefix}_up{$label=\"$server\"} NaN" && incomplete "$1"; }
is_plain() { case $1 in '' | *[!]A-Za-z0-9_./:@+[-]*) return 1 ;; esac }
# Sets $value to the word that follows $1 in the text $2.
after() {
    case $2 in *"$1"*) value=${2#*"$1"} value=${value%%[ \"]*} ;; *) value= ;; esac
    is_plain "$value"
}
# Sets $link to the file by which systemd starts the unit $1.
find_link() {
    for link in /etc/systemd/system/*.wants/"$1" /run/systemd/generator*/*.wants/"$1"; do
        is_plain "$link" && [ -e "$link" ] && return
    done
    link= && return 1
}
# Notes what will tell, after the server has stopped, whether it is gone for good.
remember() {
    unit='' program='' link=''
    while read -r line; do
        case $line in
        */ssh.service | */sshd.service | */cron.service | */crond.service) ;;
        *:/system.slice/*.service) is_plain "${line##*/}" && unit=${line##*/} ;;
        esac
    done <"/proc/$pid/cgroup"
    [ "$unit" ] && find_link "$unit"
    read -r name <"/proc/$pid/comm"
    case " $args" in *" /"*"/$name "*) after " /" " $args" && program=/$value ;; *) program=$(command -v "$name") ;; esac
    is_plain "$program" && [ -e "$program" ] || program=
    echo "service_info{$label=\"$server\",name=\"$unit\",program=\"$program\",link=\"$link\"} 1"
    case ${RSCALER_SERVICES-} in *"$label=\"$server\""*) ;; *) new_units="$new_units$unit " ;; esac
}
is_gone() {
    after 'program="' "$1" && [ ! -e "$value" ] && return
    if after 'link="' "$1"; then
        [ -e "$value" ] || return 0
        # Debian's postgresql.service starts the units of all clusters.
        case $value in *.service.wants/*) value=${value%.wants/*} && ! find_link "${value##*/}" && return ;; esac
    fi
    after 'name="' "$1" || return
    # The unit has another port now, or is masked.
    case $new_units in *" $value "*) return ;; esac
    [ -c "/etc/systemd/system/$value" ]
}

files=
# shellcheck disable=SC2013 # These paths have no spaces.
for file in $(grep -lsxE "$programs" /proc/[0-9]*/comm); do files="$files ${file%comm}status"; done
# Leaves out the children of a server, and what runs in a container.
# shellcheck disable=SC2086 # There are several.
[ "$files" ] && pids=$(grep -HsE '^(State|PPid|NSpid):' $files | awk '
    { split($1, path, "/"); pid = path[3] }
    /State:.Z/ || /NSpid/ && NF > 2 { skipped[pid] }
    /PPid/ { parent[pid] = $2; order[++n] = pid }
    END { for (i = 1; i <= n; i++) if (!(parent[order[i]] in parent) && !(order[i] in skipped)) print order[i] }') || pids=
# In the second round, `locate` may choose among the sockets that no server has named.
for round in named others; do
    left=
    for pid in $pids; do
        args=$(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") server=
        if [ "$args" ] && ! locate "$round"; then left="$left $pid" && continue; fi
        is_plain "$server" || continue
        case $running in *" $server "*) continue ;; esac
        running="$running$server " count=$((count + 1))
        # If it is not certain which process has the socket, its unit is not known.
        if [ $round = named ] || [ "$pids" = " $pid" ]; then remember 2>/dev/null; else
            echo "service_info{$label=\"$server\"} 1"
        fi
        if [ $count -le 16 ]; then measure; else unread "is not read: the limit is 16 servers on a host"; fi
    done
    pids=$left
done
if [ $count = 0 ] && [ ! -d /proc/1 ] && { [ "${RSCALER_SERVICES-}" ] || command -v "$client" >/dev/null; }; then
    echo "/proc hides the processes of other users: mount it with gid=GROUP, and add $(id -un) to that group" >&2
    exit 1
fi
while read -r known; do
    after "$label=\"" "$known" || continue
    server=$value
    case $running in *" $server "*) continue ;; esac
    is_gone "$known" && continue
    count=$((count + 1))
    printf '%s 1\n' "$known"
    down "is not running"
done <<END
${RSCALER_SERVICES-}
END
[ $count != 0 ] || echo '# ABSENT'
