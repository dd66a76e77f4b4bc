#!/bin/sh
# Prints what a reboot has to know: the boot id, the user's id, whether the start-up is over, and with `$1` whether a reboot is required.
export LC_ALL=C
PATH=$PATH:/sbin:/usr/sbin

is_required() {
  for flag in /run/reboot-required /var/run/reboot-required /run/reboot-needed; do
    [ ! -e "$flag" ] || { echo yes; return; }
  done
  # Debian writes no flag for a new kernel, unless unattended-upgrades is installed.
  running=$(uname -r)
  newest=$(printf '%s\n' /boot/vmlinuz-*[0-9]-"${running##*[0-9]-}" | sort -V | tail -n 1)
  if [ -e "$newest" ] && [ "$newest" != "/boot/vmlinuz-$running" ]; then echo yes; return; fi
  # Arch and Alpine delete the modules of a kernel when they replace it.
  for modules in /lib/modules/*/modules.dep; do
    if [ -e "$modules" ] && [ ! -d "/lib/modules/$running" ]; then echo yes; return; fi
  done
  # dnf exits with 1 for errors, too. dnf 5 fails if a repository has no cache, but can answer without repositories.
  for ask in 'dnf --cacheonly needs-restarting' 'dnf --disablerepo=* needs-restarting' needs-restarting; do
    case $(set -f; $ask -r 2>&1) in
      *'Reboot is required'*) echo yes; return ;;
      *'Reboot should not be necessary'* | *'Reboot is probably not necessary'*) echo no; return ;;
    esac
  done
  # Debian may have dnf or zypper to build images of other systems.
  if [ -e /etc/debian_version ]; then
    echo no
  elif command -v zypper >/dev/null; then
    zypper --quiet needs-rebooting >/dev/null 2>&1
    case $? in 0) echo no ;; 102) echo yes ;; *) echo unknown ;; esac
  elif command -v dnf >/dev/null || command -v yum >/dev/null; then
    echo unknown
  else
    echo no
  fi
}

boot=$(cat /proc/sys/kernel/random/boot_id) || exit
case $(systemctl is-system-running 2>/dev/null) in initializing | starting) phase=starting ;; *) phase=up ;; esac
required=unknown
[ -z "${1:-}" ] || required=$(is_required)
echo "$boot $(id -u) $phase $required"
