# shellcheck shell=sh
# Prints a line for each JVM: its process, `rmi` or `jolokia` or `-`, the port, the address that it listens at, whether it wants a
# login or TLS, and its main class or JAR. Other arguments may be secret, and stay on the host.
exec 2>/dev/null
# shellcheck disable=SC2013 # These paths have no spaces.
for process in $(grep -lxE 'java|jsvc' /proc/[0-9]*/comm); do
    process=${process%/comm}
    {
        tr '\0' '\n' <"$process/environ" | sed -n -e 's/^JAVA_TOOL_OPTIONS=//p' -e 's/^JDK_JAVA_OPTIONS=//p' | tr ' ' '\n'
        tr '\0' '\n' <"$process/cmdline" | sed 1d
    } | awk -v pid="${process#/proc/}" '
        function set(list, pair, at) {
            at = index(pair, "=")
            if (at && !(substr(pair, 1, at - 1) in list)) list[substr(pair, 1, at - 1)] = substr(pair, at + 1)
        }
        function either(value, usual) { return value == "" ? usual : value }
        BEGIN { split("", jmx); split("", agent) }
        skips { skips = 0; next }
        sub(/^-Dcom\.sun\.management\.jmxremote\./, "") { delete jmx[substr($0, 1, index($0, "=") - 1)]; set(jmx, $0); next }
        sub(/^-Dcom\.sun\.management\.config\.file=/, "") { file = $0; next }
        sub(/^-Dcassandra\.jmx\.(local|remote)\.port=/, "") { set(jmx, "port=" $0); set(jmx, "ssl=false"); next }
        sub(/^-javaagent:[^=]*jolokia[^=]*=?/, "") {
            for (at = split($0, pairs, ","); at > 0; at--) set(agent, pairs[at])
            set(agent, "port=8778")
            next
        }
        /^(-cp|-classpath|--class-path|-p|--module-path|--add-[a-z]+)$/ { skips = 1; next }
        /^([-@]|$)/ { next }
        { main = $0; exit }
        END {
            while (file != "" && (getline line <file) > 0) {
                gsub(/[ \t\r]/, "", line)
                if (sub(/^com\.sun\.management\.jmxremote\./, "", line)) set(jmx, line)
            }
            sub(/.*\//, "", main)
            main = substr(main, 1, 80)
            if ("port" in jmx) {
                print pid, "rmi", jmx["port"], either(jmx["host"], "*"), (jmx["authenticate"] != "false" || jmx["ssl"] != "false"), main
            } else if ("port" in agent) {
                print pid, "jolokia", agent["port"], either(agent["host"], "localhost"), ("user" in agent || agent["protocol"] == "https"), main
            } else if (main != "") {
                print pid, "-", 0, "-", 0, main
            }
        }'
done
# The ports from 0x2300 to 0x23FF at which something listens. A JVM without a port is advised to take another of them.
cat /proc/net/tcp /proc/net/tcp6 | awk '$4 == "0A" && sub(/.*:23/, "23", $2) && !seen[$2]++ { print "listens", $2 }'
exit 0
