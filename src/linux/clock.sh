# shellcheck shell=sh
# Asks the kernel whether its clock is in sync. No file tells that, so this takes the first program that can call adjtimex.
clock_by_python() {
    "$1" -ISBc 'import ctypes, struct, sys; t = ctypes.create_string_buffer(512); r = ctypes.CDLL(None).adjtimex(t); r < 0 and sys.exit(1)
f = struct.unpack_from("illlli", t); print("offset: %d\nmaxerror: %d\nstatus: %d\nvalue: %d" % (f[1], f[3], f[5], r))'
}
# The last resort is the daemon that sets the clock. timedatectl would start the unit systemd-timedated, or keep it from ending.
clock_by_daemon() {
    case $(timeout 1 chronyc -n tracking 9>&-) in
    *'Not synchronised'*) echo 'synchronized: no' ;;
    *'Leap status'*) echo 'synchronized: yes' ;;
    *)
        if [ -e run/systemd/timesync/synchronized ]; then
            echo 'synchronized: yes'
        elif [ -d run/systemd/timesync ]; then
            echo 'synchronized: no'
        else
            echo unknown
        fi
        ;;
    esac
}
section timex
read -r arch </proc/sys/kernel/arch || arch=$(uname -m)
case $arch in x86_64) call=159 ;; aarch64) call=171 ;; *) call=0 ;; esac
# With modes of 0, the call changes nothing. The layout is that of 64 bits. The answer has the time, which saves starting `date`.
# shellcheck disable=SC2034 # The commands of the group `time` use it.
perl -e '$t = "\0" x 208; $ARGV[0] && length pack("L!") == 8 && ($r = syscall $ARGV[0], $t) >= 0 or exit 1;
    @f = unpack("x8 q x8 q x8 l x28 q q", $t);
    printf "offset: %d\nmaxerror: %d\nstatus: %d\nvalue: %d\n", @f[0, 1, 2], $r;
    printf "\n==> time <==\n%.6f\n", $f[3] + $f[4] / ($f[2] & 0x2000 ? 1e9 : 1e6)' $call && has_time=1 ||
    busybox adjtimex || clock_by_python python3 || clock_by_python usr/libexec/platform-python || clock_by_daemon
