# shellcheck shell=sh
# Prints the files of a group whose drivers may block, and gives up on them after two seconds.
# The script waits for the timer and not for `head`, which may be beyond killing.
apart() {
    group=$1
    shift
    sleep 2 &
    timer=$!
    {
        # `head` names files only if it has several, and begins its first heading without a newline.
        echo
        head -n 50000 "$@" /dev/null 9>&- &
        trap 'kill -s KILL $!; exit' TERM
        wait
        kill -s KILL $timer
    } &
    if wait $timer; then
        kill $!
        section "silent/$group"
    fi
    wait
}
