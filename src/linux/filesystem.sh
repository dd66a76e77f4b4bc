# shellcheck shell=sh
# The end of the script: lists the mounts, and asks each for its size.
#
# A mount may never answer, and the `stat` that asks it may not even die of SIGKILL. So nothing waits for a `stat` for more than
# a second, none gets the script's own output, and a mount on which one is still stuck is not asked again. Only local file
# systems that have answered the last readings are asked without these guards. If one of them hangs, one reading is late or lost.
#
# Each record of the section `statfs` begins with `//`, which no mount point contains.

format='//size %S %b %f %a %c %d %n'
newline='
'

# Sets `path` to the mount point $1 without the kernel's escapes.
unescape() {
    path=
    rest=$1
    while :; do
        case $rest in *\\*) ;; *) break ;; esac
        path=$path${rest%%\\*}
        rest=${rest#*\\}
        case $rest in
        040*) path="$path " ;;
        011*) path="$path	" ;;
        012*) path=$path$newline ;;
        043*) path="$path#" ;;
        *) path=$path\\ ;;
        esac
        rest=${rest#???}
    done
    path=$path$rest
}

# Starts a `stat`. BusyBox could run it without a command line of its own, which `find_stuck` needs. Descriptor 9 is how a kept
# shell waits for the processes of a script.
ask() {
    ${BB_ASH_VERSION:+env} stat -f -c "$format" "$@" 9>&- &
}

# Sets `stuck` to the command lines of this user's `stat` processes that can't be interrupted.
find_stuck() {
    # shellcheck disable=SC2013 # These paths have no spaces.
    for process in $(set +f; grep -lx stat /proc/[0-9]*/comm); do
        process=${process%/comm}
        # shellcheck disable=SC3067 # dash, bash and BusyBox have -O.
        if [ -O "$process" ] && read -r _ _ state _ <"$process/stat" && [ "$state" = D ]; then
            stuck="$stuck$(tr '\0' ' ' <"$process/cmdline")//"
        fi
    done
}

# Starts one `stat` for all mounts.
ask_all() {
    for mount in $mounts; do
        unescape "$mount"
        set -- "$@" "$path"
    done
    ask "$@"
}

# Fails if that takes more than a second.
ask_all_in_time() {
    sleep 1 &
    timer=$!
    {
        ask_all
        trap 'kill -s KILL $!; exit' TERM
        wait
        kill -s KILL $timer
    } &
    if wait $timer; then
        kill $!
        wait
        return 1
    fi
    wait
}

# Finds out which mounts hang, with a process for each.
ask_each() {
    asked=
    for mount in $mounts; do
        unescape "$mount"
        case $stuck in
        *"$format $path //"*) printf '//hangs %s\n' "$mount" ;;
        *)
            ask "$path"
            asked="$asked $!:$mount"
            ;;
        esac
    done
    sleep 1
    for job in $asked; do
        kill -s KILL "${job%%:*}" && printf '//hangs %s\n' "${job#*:}"
    done
}

# What node_exporter leaves out by default. `excluded` has what the counter adds.
points='/(dev|proc|sys|run/credentials/[^ ]+|var/lib/docker/[^ ]+|var/lib/containers/storage/[^ ]+)[/ ]'
types='autofs|binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|erofs|fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay'
types="$types|proc|procfs|pstore|rpc_pipefs|securityfs|selinuxfs|squashfs|sysfs|tracefs"

section mounts
set -f
mounts=
may_hang=
IFS=$newline
# shellcheck disable=SC2013 # It splits at lines, and `read` would take a system call for each byte.
for line in $(exec grep -vE "^[^ ]* ($points${excluded-}|[^ ]+ ($types) )" proc/self/mounts); do
    IFS=' '
    # shellcheck disable=SC2086 # The device may be empty; the other fields are split.
    set -- "${line%% *}" ${line#* }
    case ,$4, in *,ro,* | *,emergency_ro,*) mode=ro ;; *) mode=rw ;; esac
    case $3 in ext[234] | xfs | btrfs | zfs | f2fs | vfat | tmpfs | ramfs | efivarfs) ;; *) may_hang=1 ;; esac
    printf '%s %s %s %s\n' "$1" "$2" "$3" $mode
    mounts="$mounts $2"
done
IFS=' '

# To look at all processes is expensive, and local file systems hardly ever hang. If one does, stuck processes raise the load.
read -r load _ <proc/loadavg
case $load in ?.*) ;; *) may_hang=1 ;; esac

section statfs
if [ -n "${have_answered-}" ] && [ -z "$may_hang" ] && [ -n "$mounts" ]; then
    ask_all
    wait $!
    echo //end
else
    {
        stuck=
        IFS=" $newline"
        [ -z "$may_hang" ] || find_stuck
        case $stuck in
        *"$format"*) ask_each ;;
        *) [ -z "$mounts" ] || ask_all_in_time || ask_each ;;
        esac
        echo //end
    } | while IFS= read -r line; do
        printf '%s\n' "$line"
        [ "$line" != //end ] || break
    done
fi
