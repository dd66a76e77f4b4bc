# shellcheck shell=sh
# Counts the new matches in the journal. A position is a cursor.

# Prints messages, the cursor of the last one, and the status.
journal() {
    timeout 2 journalctl --quiet --no-pager --all --output=cat --show-cursor ${unit:+"--unit=$unit"} "$@" 9>&-
    echo "$?"
}

# Passes the messages on, and prints the status and the cursor to descriptor 3. In place of a cursor, `-` says that there was no
# entry, or no unit for a pattern.
split_journal() {
    awk 'NR > 2 { print before } { before = last; last = $0 }
        END {
            if (!sub(/^-- cursor: /, "", before)) before = before ~ /^Failed/ && before !~ /add filter|get cursor/ ? "?" : "-"
            print last, before > "/dev/stderr"
        }' 2>&3
}

# Ends the reading of the log unless the status is 0 and there is a cursor.
need_cursor() {
    case $1/$2 in
    0/s=*) return ;;
    # Many versions have the status 1 if they have found no entry.
    [01]/-) echo same ;;
    124/*) echo slow ;;
    *) echo failed ;;
    esac
    exit
}

# Takes the unit, which may be empty, and the position if there is one.
# shellcheck disable=SC2046 # The words are numbers and cursors.
log_journal() (
    unit=$1 cursor=${2-}
    [ -d run/systemd/journal ] || { echo same && exit; }
    # Others see their own messages, and get no error.
    for file in run/log/journal/*/system.journal var/log/journal/*/system.journal ''; do [ ! -r "$file" ] || break; done
    [ -n "$file" ] || { echo denied && exit; }
    set -f
    [ -n "$cursor" ] || unit=
    set -- $({ journal --lines=1 ${cursor:+"--cursor=$cursor"} 2>&1 | split_journal >/dev/null; } 3>&1)
    need_cursor "$1" "$2"
    [ -n "$cursor" ] || { echo "read 0 - - $2" && exit; }
    # `--after-cursor` skips an entry also if the one at the cursor is gone.
    case $2 in *"${cursor#*;b=};"*) from=--after-cursor ;; *) from=--cursor ;; esac
    set -- $({ journal --lines=10000 "$from=$cursor" | split_journal | count_matches; } 3>&1)
    need_cursor "$1" "$2"
    echo "read ${3-} - - $2"
)
