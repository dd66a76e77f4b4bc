# shellcheck shell=sh
# Asks the kernel whether its clock is in sync. No file tells that, so this takes the first program that can call adjtimex.
section timex
read -r arch </proc/sys/kernel/arch || arch=$(uname -m)
case $arch in x86_64) call=159 ;; aarch64) call=171 ;; *) call=0 ;; esac
# With modes of 0, the call changes nothing. The layout is that of 64 bits.
perl -e '$t = "\0" x 208; $ARGV[0] && length pack("L!") == 8 && ($r = syscall $ARGV[0], $t) >= 0 or exit 1;
    printf "offset: %d\nmaxerror: %d\nstatus: %d\nvalue: %d\n", unpack("x8 q x8 q x8 l", $t), $r' $call ||
    busybox adjtimex || timeout 1 timedatectl status 9>&- || echo unknown
