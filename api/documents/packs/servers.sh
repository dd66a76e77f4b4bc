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
# Any user can start a server, so its arguments and files are checked before they reach a client.
is_path() { case $1 in *[!A-Za-z0-9_./-]*) return 1 ;; /*) ;; *) return 1 ;; esac }
is_file() { [ -f "$1" ] && [ -s "$1" ] && [ -r "$1" ]; }
# The time limit is for a file that has just been replaced with a pipe.
text_of() { timeout 2 head -c 4194304 -- "$@" 2>/dev/null; }
# Whether root, the login or the user $2 owns the file $1.
is_trusted() { case $(stat -c %u:%U -- "$1" 2>/dev/null) in 0:* | "$(id -u)":* | *:"$2") ;; *) return 1 ;; esac }
# Whether ADDRESS or ADDRESS:PORT is on this host.
is_own() {
    case ${1##*:} in *[!0-9]*) address=$1 ;; *) address=${1%:*} ;; esac
    address=${address#\[} address=${address%\]}
    case $address in localhost | ::1) return 0 ;; '' | *[!0-9a-fA-F:.]* | 127.*[!0-9.]*) return 1 ;; 127.*) return 0 ;; esac
    cat /proc/net/if_inet6 /proc/net/fib_trie 2>/dev/null | awk -v address="$address" '
        BEGIN {
            n = split(tolower(address), group, ":")
            for (i = 1; i <= n; i++) written += group[i] != ""
            for (i = 1; i <= n; i++) if (group[i] != "") hex = hex substr("000" group[i], length(group[i])); else while (written++ < 8) hex = hex "0000"
        }
        NF == 6 && $1 == hex || /32 host LOCAL/ && last == address { is_found = 1; exit }
        { last = $2 }
        END { exit !is_found }'
}
# For a process whose server can't be named.
unknown() { count=$((count + 1)) server= && echo "# INCOMPLETE $title's process $pid is not read: $1"; }
# Makes the path $server absolute.
resolve() {
    case $server in /*) return 0 ;; esac
    if folder=$(readlink "/proc/$pid/cwd"); then server=${folder%/}/${server#./}; else unknown "start it with absolute paths"; fi
}
need() { for tool; do command -v "$tool" >/dev/null || { echo "$title is looked for with $tool: install it" >&2 && exit 1; }; done; }
# Sets $value to the word that follows $1 in the text $2.
after() {
    case $2 in *"$1"*) value=${2#*"$1"} value=${value%%[ \"]*} ;; *) value= ;; esac
    is_plain "$value"
}
# The same for the arguments of the process. It also succeeds if $value is not plain, and does not cut one that has a space.
option() { after "$1" "$(tr '\0 "\n' ' ???' 2>/dev/null <"/proc/$pid/cmdline")" || [ "$value" ]; }
# Sets $link to the file by which systemd starts the unit $1.
find_link() {
    for link in /etc/systemd/system/*.wants/"$1" /run/systemd/generator*/*.wants/"$1"; do
        is_plain "$link" && [ -e "$link" ] && return
    done
    link= && return 1
}
is_known() { case ${RSCALER_SERVICES-} in *"$label=\"$server\""*) ;; *) return 1 ;; esac }
has_run_an_hour() { awk 'NR == 1 { up = $1 } END { exit up - $22 / 100 < 3600 }' /proc/uptime "/proc/$pid/stat"; }
# Notes what will tell, after the server has stopped, whether it is gone for good.
remember() {
    unit='' program='' link=''
    while read -r line; do
        case $line in
        */ssh.service | */sshd.service | */cron.service | */crond.service) ;;
        # Somebody may only be trying it out in a shell.
        *:/user.slice/*.scope) is_known || has_run_an_hour || return 0 ;;
        *:/system.slice/*.service) is_plain "${line##*/}" && unit=${line##*/} ;;
        esac
    done <"/proc/$pid/cgroup"
    [ "$unit" ] && find_link "$unit"
    read -r name <"/proc/$pid/comm"
    case " $args" in *" /"*"/$name "*) after " /" " $args" && program=/$value ;; *) program=$(command -v "$name") ;; esac
    is_plain "$program" && [ -e "$program" ] || program=
    echo "service_info{$label=\"$server\",name=\"$unit\",program=\"$program\",link=\"$link\"} 1"
    is_known || new_units="$new_units$unit "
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

need grep
files=
# shellcheck disable=SC2013 # These paths have no spaces.
for file in $(grep -lsxE "$programs" /proc/[0-9]*/comm); do files="$files ${file%comm}status"; done
[ -z "$files" ] || need awk cat head id readlink stat timeout tr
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
        [ "$server" ] || continue
        is_plain "$server" || { unknown "its path or address may only have the characters A-Z a-z 0-9 _ . / : @ + -" && continue; }
        case $running in *" $server "*) continue ;; esac
        running="$running$server " count=$((count + 1))
        # A server that is starting may not show its address yet. So a guess is remembered only once something answers there.
        if [ "${is_guess-}" ] && [ $count -le 16 ]; then
            is_refused=
            measure
            [ -z "$is_refused" ] || is_known || continue
        fi
        # If it is not certain which process has the socket, its unit is not known.
        if [ $round = named ] || [ "$pids" = " $pid" ]; then remember 2>/dev/null; else
            echo "service_info{$label=\"$server\"} 1"
        fi
        if [ $count -gt 16 ]; then unread "is not read: the limit is 16 servers on a host"; elif [ -z "${is_guess-}" ]; then measure; fi
    done
    pids=$left
done
if [ $count = 0 ] && [ ! -d /proc/1 ] && { [ "${RSCALER_SERVICES-}" ] || command -v "$client" >/dev/null; }; then
    echo "/proc hides the processes of other users: mount it with gid=GROUP, add $(id -un) to that group, and run rscaler test-connection HOST" >&2
    exit 1
fi
while read -r known; do
    after "$label=\"" "$known" || continue
    server=$value
    case $running in *" $server "*) continue ;; esac
    is_gone "$known" && continue
    count=$((count + 1))
    printf '%s 1\n' "$known"
    remedy='run rscaler samples delete with --host and --counter'
    after 'name="' "$known" && remedy='disable or mask its unit'
    down "is not running. If it is gone for good, $remedy"
done <<END
${RSCALER_SERVICES-}
END
[ $count != 0 ] || echo '# ABSENT'
