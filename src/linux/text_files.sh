# shellcheck shell=sh
# Prints those of its arguments that are files, each as a section, within 2 MiB for all.
text_files() {
    for file; do
        shift
        [ ! -f "$file" ] || set -- "$@" "$file"
    done
    [ $# != 0 ] || return 0
    section textfile/times
    stat -L -c '%Y %n' "$@"
    {
        # `head` names files only if it has several, and begins its first heading without a newline.
        echo
        head -c 2097152 "$@" /dev/null
        section textfile/end
    } | head -c 2097152
}
