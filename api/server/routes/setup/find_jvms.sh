# shellcheck shell=sh
# Prints a line for each JVM: its process, `rmi` or `jolokia` or `-`, the port, the address that it listens at, whether it wants a
# login or TLS, its origin, its service or container, and its main class or JAR. Other arguments may be secret, and stay on the host.
# It follows src/jvm/hsperfdata/origin.sh.
for tool in awk grep head sed stat timeout tr; do
    command -v $tool >/dev/null || { echo "JVMs are looked for with $tool: install it" >&2 && exit 1; }
done
exec 2>/dev/null
# shellcheck disable=SC2013 # These paths have no spaces.
for process in $(grep -lxE 'java|jsvc' /proc/[0-9]*/comm); do
    process=${process%/comm}
    # That is the controller of jsvc.
    grep -q '^Threads:.1$' "$process/status" && continue
    unit=$(tr '/' '\n' <"$process/cgroup" | grep -E '^[^ ]*([.]service|[0-9a-f]{64}([.]scope)?)$' | sed -n '$p')
    # The port of a JVM in a container is not the host's port of that number.
    is_apart=0
    [ -e "$process/net/dev" ] && [ "$(stat -c %i "$process/net/dev")" != "$(stat -c %i /proc/net/dev)" ] && is_apart=1
    {
        tr '\0\n' '\n ' <"$process/environ" | sed -n -e 's/^JAVA_TOOL_OPTIONS=//p' -e 's/^JDK_JAVA_OPTIONS=//p' | tr ' ' '\n' |
            grep -E '^(-D|-javaagent:|@)'
        tr '\0\n' '\n?' <"$process/cmdline" | sed 1d
    } | unit=${unit:--} awk -v origin="$(origin "$process")" -v cwd="$process/cwd/" -v pid="${process#/proc/}" -v is_apart="$is_apart" '
        function set(list, pair, at) {
            gsub(/ /, "", pair)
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
        /^(-cp|-classpath|--class-path|-p|--module-path)$/ { skips = 1; next }
        /^(--(add-[a-z]+|upgrade-module-path|limit-modules|patch-module|enable-native-access|source)|-(user|home|java-home|jvm|(pid|out|err)file|procname|umask|wait|cwd))$/ { skips = 1; next }
        /^@/ { has_file = 1; next }
        /^-jar$/ { is_jar = 1; next }
        !sub(/^--module=/, "") && /^(-|$)/ { next }
        # A file of arguments may have named the main class, and then this word is for the program.
        { if (!has_file || is_jar && /\.[jw]ar$/) main = $0; exit }
        END {
            # The file may be a pipe, or have no end.
            reader = "f=\047" (file ~ /^\// ? "" : cwd) file "\047; [ -f \"$f\" ] && [ -s \"$f\" ] && timeout 2 head -c 65536 \"$f\""
            while (file != "" && !index(file, "\047") && (reader | getline line) > 0) {
                gsub(/[ \t\r]/, "", line)
                if (sub(/^com\.sun\.management\.jmxremote\./, "", line)) set(jmx, line)
            }
            sub(/.*\//, "", main)
            names = origin " " ENVIRON["unit"] " " either(substr(main, 1, 255), "-")
            if ("port" in jmx && !is_apart) {
                print pid, "rmi", jmx["port"], either(jmx["host"], "*"), (jmx["authenticate"] != "false" || jmx["ssl"] != "false"), names
            } else if ("port" in agent && !is_apart) {
                print pid, "jolokia", agent["port"], either(agent["host"], "localhost"), ("user" in agent || agent["protocol"] == "https"), names
            } else {
                print pid, "-", 0, "-", 0, names
            }
        }'
done
exit 0
