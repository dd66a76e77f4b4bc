# shellcheck shell=sh
# Prints what names each JVM in a profile: its systemd service, or else its JAR or main class. Other arguments may be secret.
exec 2>/dev/null
# shellcheck disable=SC2013 # These paths have no spaces.
for process in $(grep -lxE 'java|jsvc' /proc/[0-9]*/comm); do
    {
        # The services that are left out only start the programs of others.
        sed -n '\#/system\.slice/.*\.service$#s#.*/##p' "${process%/comm}/cgroup" | grep -vE '^(ssh|sshd|cron|crond|atd|rc-local|supervisord?)[.@]'
        tr '\0' '\n' <"${process%/comm}/cmdline" | awk '
            NR == 1 || skips { skips = 0; next }
            /^(-cp|-classpath|--class-path|-p|--module-path|--add-[a-z]+)$/ { skips = 1; next }
            /^([-@]|$)/ { next }
            { if (/\.[jw]ar$/) sub(/.*\//, ""); print; exit }'
    } | sed -n '1s/^/# JVM /p'
done | sort -u | head -n 8
