# shellcheck shell=sh disable=SC2034,SC2154 # evidence/container.sh comes first.
# With $only_look it contacts no engine, and only says what it finds.
nl='
'
engines_max=8 containers_max=300

contains() { case $1 in *"$2"*) ;; *) return 1 ;; esac }
is_ignored() { contains "$nl${RSCALER_SERVERS-}$nl" "$nl$1 ignore$nl"; }
has_remembered_containers() { contains "${RSCALER_SERVICES-}" "server=\"$engine/"; }
is_installed() { if [ "$kind" = docker ]; then command -v dockerd || [ -d /snap/docker ]; else command -v podman; fi >/dev/null; }

# report STATE TEXT: each engine is a server in `rscaler services`.
report() { printf '# SERVER %s %s - %s\n' "$engine" "$1" "${2-}"; }

# Nothing is known, so nothing is forgotten.
unread() {
    echo "container_engine_up{engine=\"$engine\"} NaN"
    report unreadable "the containers of $title are not read: $1"
    printf '%s\n' "${RSCALER_SERVICES-}" | awk -v own="server=\"$engine" 'index($0, own "\"") || index($0, own "/") { print $0, 1 }'
}

# failure STATUS OUTPUT
failure() {
    case $1 in
    124 | 143) echo 'it does not answer within 8 s' ;;
    *) printf 'it says: %s\n' "$(printf '%s\n' "$2" | sed '/^container /d; /^{/d; /^$/d' | sed -n '$p')" ;;
    esac
}

# Prints the engines that have containers or had some, those of root first. CRI-O also has conmon, but gives it no exit command.
list_engines() {
    for uid in $(printf '%s\n' "$processes" | awk '$2 != "pause" && !seen[$1]++ { print $1 }' | sort -n); do
        if runs dockerd || { runs containerd-shim && [ "$(having containerd-shim moby)" ]; }; then echo "docker@$uid"; fi
        if runs conmon && [ "$(having conmon --exit-command)" ]; then echo "podman@$uid"; fi
    done
    [ -z "${RSCALER_SERVICES-}" ] || printf '%s\n' "$RSCALER_SERVICES" | sed -n 's|.*server="\([A-Za-z0-9_.@-]*\).*|\1|p' | sort -u
    [ -z "$has_stored" ] || echo "podman@$login"
}

# Whether the login's own Podman has containers, by its files.
has_stored_containers() {
    command -v podman >/dev/null || return 1
    [ -r /var/lib/containers/storage ] || [ -d ~/.local/share/containers ] || [ -d ~/.config/containers ] || [ -f /etc/containers/storage.conf ] || return 1
    login=$(id -u)
    uid=$login home=$HOME owner=${USER-}
    find_storage
    set -- "$storage"/*-containers/*containers.json
    [ -f "$1" ] && grep -qs '"id"' "$@"
}

# Sets $ids to all containers, those that run first, and $inspected to a line for each.
inspect() {
    inspected=$(ask ps --all --no-trunc --format '{{.ID}} {{.Status}}') || return
    ids=$(printf '%s\n' "$inspected" | awk 'length($1) == 64 { if ($2 ~ /^(Up|Restarting)/) print $1; else rest = rest $1 "\n" } END { printf "%s", rest }')
    inspected=
    [ "$ids" ] || return 0
    # shellcheck disable=SC2046 # Each id is an argument.
    inspected=$(ask container inspect --format \
        'container {{.ID}} {{.Name}} {{.RestartCount}} {{.HostConfig.Memory}} {{json .HostConfig.RestartPolicy}} {{json .HostConfig.PortBindings}} {{json .State}} {{json .Config.Labels}}' \
        $(printf '%s\n' "$ids" | head -n $containers_max))
}

# Only the events tell who has stopped a container, and how one has ended that was then restarted or removed.
list_events() {
    if [ "$kind" = docker ]; then set -- --until 0s --filter event=die --filter event=oom; else set -- --stream=false --filter event=died --filter event=cleanup; fi
    ask events --since 10m --format '{{json .}}' --filter event=create --filter event=start --filter event=stop --filter event=kill "$@"
}

# Prints the folders of the owner's units, the links by which systemd starts units, and the files that override units.
list_units() {
    if [ "$uid" = 0 ]; then set -- /etc/systemd/system /run/systemd system; else set -- "$home/.config/systemd/user" "/run/user/$uid/systemd" user; fi
    printf 'folder %s\n' "$1" "$2/generator" "/etc/systemd/$3" "/usr/lib/systemd/$3"
    for link in "$1"/*.wants/* "$1"/*.requires/* "$2"/generator*/*.wants/* "$2"/generator*/*.requires/*; do
        if [ -f "$link" ] && [ ! -c "$1/${link##*/}" ]; then printf 'enabled %s\n' "$link"; fi
    done
    for file in "$1"/*.d/*.conf; do [ ! -f "$file" ] || printf 'override %s\n' "$file"; done
}

read_engine() {
    # A container may be removed between the list and the question about it.
    for _ in 1 2 3; do
        inspect
        status=$?
        case $status:$inspected in 0:* | 124:* | 143:*) break ;; *[Nn]'o such '*) ;; *) break ;; esac
    done
    [ "$status" = 0 ] || { unread "$(failure "$status" "$inspected")"; return; }
    events=$(list_events) || report partial "the events of $title are not read: $(failure $? "$events")"
    report up
    echo "container_engine_up{engine=\"$engine\"} 1"
    if [ "$kind" = podman ]; then
        [ -z "$ids" ] || echo "service_info{server=\"$engine\"} 1"
        # shellcheck disable=SC2046 # These paths have no spaces.
        set -- $(having conmon --exit-command)
        if [ $# != 0 ] && grep -LsF -e "${ids:-no container}" "$@" | grep -q .; then
            report partial "some containers of $title are not read: their storage is not $storage"
        fi
    fi
    [ ${#ids} -lt $((65 * containers_max)) ] ||
        report partial "$title has more than the limit of $containers_max containers. Remove those that have ended: $kind container prune"
    {
        printf '%s\n' "$processes" "$inspected" "$events"
        case $kind:$inspected$events${RSCALER_SERVICES-} in docker:* | *PODMAN_SYSTEMD_UNIT* | *unit=*) list_units ;; esac
        # Podman 4 may not notice a kill for memory, and later ones forget it with the container.
        case $kind:$events$inspected in podman:*'ExitCode":137'*) { dmesg 2>/dev/null && echo 'oom-kill: is known'; } | sed -n 's/.*oom-kill:/kernel /p' ;; esac
    } | judge
}

# Prints the series of the engine's containers, from the lines of `read_engine`. With an argument, the engine is not running.
judge() {
    awk -v engine="$engine" -v kind="$kind" -v uid="${uid-}" -v title="$title" -v is_asleep="${1-}" '
    # The first value of a key in the JSON of the line. Quotes within texts are escaped, so a text is never taken for a key.
    function text(key) { return match($0, "\"" key "\":\"[^\"]*") ? after_colon() : "" }
    function number(key) { return match($0, "\"" key "\":-?[0-9]+") ? after_colon() + 0 : 0 }
    function after_colon(found) { found = substr($0, RSTART, RLENGTH); sub(/^.*":"?/, "", found); return found }
    function label(line, key) { return match(line, key "=\"[^\"]*") ? substr(line, RSTART + length(key) + 2, RLENGTH - length(key) - 2) : "" }
    function plain(word) { sub(/^\//, "", word); gsub(/[^A-Za-z0-9_.@:-]/, "_", word); return substr(word, 1, 150) }
    function seconds(date, part, zone, month, year, days) {
        if (split(date, part, /[-T:.Z+]/) < 6 || part[1] < 1971) return 0
        if (match(date, /[-+][0-9][0-9]:[0-9][0-9]$/)) zone = (substr(date, RSTART, 1) "1") * (substr(date, RSTART + 1, 2) * 3600 + substr(date, RSTART + 4) * 60)
        month = part[2] + 0; year = part[1] - (month < 3)
        days = 365 * year + int(year / 4) - int(year / 100) + int(year / 400) + int((153 * ((month + 9) % 12) + 2) / 5) + part[3] - 719469
        return days * 86400 + part[4] * 3600 + part[5] * 60 + part[6] - zone
    }
    function exact_time(time) {
        if (/"timeNano":/) return number("timeNano") / 1e9
        return match($0, /:[0-9][0-9][.][0-9]+/) ? time + substr($0, RSTART + 3, RLENGTH - 3) : time
    }
    function optional_label(key, value) { return value == "" ? "" : "," key "=\"" value "\"" }
    function add(name) { if (!(name in status)) { status[name] = "removed"; names[++count] = name } }
    function put(metric, value, more) { printf "container_%s{%s%s} %.0f\n", metric, labels, more, value }

    # Whether the events show that somebody has ended that run through its engine. A signal that it has outlived is no stop.
    # Podman does not say which signal it has sent, so the exit code must fit.
    function was_asked(run, time, code) {
        if (run in has_stop) return 1
        if (is_like_stop(code) || code == 137) return time - signal_time[run] <= (kind == "docker" ? 60 : 5)
        return kind == "docker" && time - signal_time[run] <= 5
    }
    # Whether a kill with SIGKILL was for memory, as far as that is known.
    function cause_of_kill(n, name, id) {
        if (kind == "docker" || exit_code[n] != 137) return ""
        if (exit_oom[n] || index(kernel, id) || id == ids[name] && is_oom[name]) return KILLED
        return kernel == "" && limit[name] && !(id == ids[name] && is_held(name)) ? "was killed, probably for memory" : ""
    }
    function count_kill(name, reason, time) {
        if (now - time > KILL_SECONDS) return
        kill[name] = reason
        kills[name] = kills[name] sprintf("kill %.3f\n", time)
    }
    # With version 1 of cgroups, Docker may have two events for one kill.
    function count_oom_event(name, run, time) {
        if (time - killed_at[run] < 0.2) return
        killed_at[run] = time
        count_kill(name, KILLED, time)
    }
    function count_exit(n, name, id) {
        name = exit_name[n]; id = exit_id[n]
        is_last_asked[name] = was_asked(exit_run[n], exit_time[n], exit_code[n]); last_run[name] = exit_run[n]
        last_code[name] = exit_code[n]; last_time[name] = exit_time[n]
        last_kill[name] = is_last_asked[name] ? "" : cause_of_kill(n, name, id)
        if (is_last_asked[name]) return
        if (last_kill[name] != "") count_kill(name, last_kill[name], exit_moment[n])
        # Podman 4 has no event for most stops. So an exit counts if the policy has undone it, or if it does not look like a stop.
        if (restarts_itself(name)) exits[name] += id == ids[name] && exits[name] < restarts[name]
        else exits[name] += !is_like_stop(exit_code[n]) || last_kill[name] == KILLED
    }
    function is_like_stop(value) { return value == 0 || value == 143 || value == 137 && kind == "podman" }

    # Adds a unit to the enabled ones, unless it is missing or masked. An instance may have only the file of its template.
    function pull_in(unit, file, tries, at, line, found) {
        if (unit in link || unit !~ /^[A-Za-z0-9_.@:-]+[.](service|target)$/) return
        for (file = unit; tries++ < 2; sub(/@.*[.]/, "@.", file)) for (at = 1; at <= folder_count; at++) {
            found = (getline line < (folders[at] "/" file)); close(folders[at] "/" file)
            if (found > 0) enable(unit, folders[at] "/" file)
            if (found >= 0) return
        }
    }
    function enable(unit, path) { if (!(unit in link)) { link[unit] = path; enabled[++enabled_count] = unit } }
    # Notes the type of a unit, the units that it pulls in, and its commands: Docker does not know which unit has started a container.
    function read_unit(unit, path, line, more, rows, name, instance, key) {
        name = unit; sub(/[.][a-z]*$/, "", name); instance = name; sub(/^[^@]*@?/, "", instance)
        while (rows++ < 500 && (getline line < path) > 0) {
            while (sub(/\\$/, " ", line) && rows++ < 500 && (getline more < path) > 0) line = line more
            if (!match(line, /^[ \t]*(ExecStart|WorkingDirectory|Type|Wants|Requires|BindsTo|Upholds) *= */)) continue
            key = substr(line, 1, RLENGTH); line = substr(line, RLENGTH + 1)
            gsub(/%n/, unit, line); gsub(/%N/, name, line); gsub(/%[iI]/, instance, line); gsub(/["\047]/, "", line)
            gsub(/%p/, index(name, "@") ? substr(name, 1, index(name, "@") - 1) : name, line)
            if (key ~ /Type/) is_job[unit] = line ~ /^oneshot/
            else if (key ~ /WorkingDirectory/) { sub(/^-/, "", line); folder_of[unit] = line }
            else if (key !~ /ExecStart/) wants[unit] = wants[unit] " " line
            else if (line == "") commands[unit] = ""
            else if (kind == "docker" && line ~ /docker/) commands[unit] = commands[unit] line "\n"
        }
        close(path)
    }
    # The list of enabled units grows while it is read.
    function read_units(at, unit, count, n, item) {
        for (at = 1; at <= enabled_count; at++) {
            count = split(link[unit = enabled[at]] overrides[unit], item, "\n")
            for (n = 1; n <= count; n++) read_unit(unit, item[n])
            for (n = split(wants[unit], item, " "); n; n--) pull_in(item[n])
            for (n = split(commands[unit], item, "\n"); n; n--) read_command(unit, item[n])
        }
    }
    # Fills `starter`, by the name of a container, or by the folder of a Compose project and its service, if any.
    function read_command(unit, command, word, count, at, verb, folder, file, services, step) {
        gsub(/=/, " ", command)
        count = split(substr(command, index(command, "docker")), word, " ")
        for (at = 1; at <= count; at++) {
            # The verb so far, if there is one, and the word.
            step = verb ":" word[at]
            if (step ~ /^:(run|start|up|exec)$/) verb = word[at]
            else if (step ~ /^:(-f|--file)$/ && file == "") { file = word[++at]; if (!sub(/\/[^\/]*$/, "", file)) file = "." }
            else if (step == ":--project-directory") file = word[++at]
            else if (step == "run:--name") { starter[word[at + 1]] = unit; return }
            else if (step ~ /^start:[^-]/) starter[word[at]] = unit
            else if (step ~ /^up:(-t|--timeout|--pull|--scale|--exit-code-from|--wait-timeout)$/) at++
            else if (step ~ /^up:[^-]/) services = services " " word[at]
        }
        if (verb != "up") return
        folder = (file ~ /^\// ? file : folder_of[unit] "/" file) "/"
        while (gsub(/\/[.]?\//, "/", folder)) continue
        if (services == "") starter[folder] = unit
        for (at = split(services, word, " "); at; at--) starter[folder word[at]] = unit
    }
    # The TCP addresses that the container in the line publishes. `:PORT` stands for all addresses of the host.
    function list_published(rest, binding, count, list) {
        rest = $0; gsub(/"[0-9]+\/(udp|sctp)":\[[^]]*\]/, "", rest)
        while (count++ < 16 && match(rest, /[{]"HostIp":"[0-9a-f.:]*","HostPort":"[0-9]+"/)) {
            split(substr(rest, RSTART, RLENGTH), binding, "\""); rest = substr(rest, RSTART + RLENGTH)
            sub(/^[0.:]*$/, "", binding[4]); list = list " " binding[4] ":" binding[8]
        }
        return substr(list, 2)
    }
    function note_labels(name) {
        is_composed[name] = text("com.docker.compose.service") != "" && text("com.docker.compose.oneoff") != "True"
        if (is_composed[name]) { project[name] = text("com.docker.compose.project.working_dir") "/"; service[name] = text("com.docker.compose.service") }
        unit[name] = plain(text("PODMAN_SYSTEMD_UNIT"))
    }
    function find_unit(name) {
        if (name in starter) unit[name] = starter[name]
        else if (!(name in project)) return
        else if ((project[name] service[name]) in starter) unit[name] = starter[project[name] service[name]]
        else if (project[name] in starter) unit[name] = starter[project[name]]
    }
    # Whether systemd is to keep the unit running.
    function is_service(unit) { return unit in link && !is_job[unit] }
    function restarts_itself(name) { return policy[name] ~ /^(always|unless-stopped|on-failure)$/ }
    function is_kept(name) { return restarts_itself(name) || is_composed[name] || is_service(unit[name]) }
    function has_given_up(name) { return policy[name] == "on-failure" && retries[name] && restarts[name] >= retries[name] }
    function would_restart(name) { return restarts_itself(name) && !has_given_up(name) && (policy[name] != "on-failure" || code[name]) }
    # Whether its policy would have restarted it by now. A stop prevents that, but so can any earlier signal.
    function is_held(name) { return status[name] == "exited" && code[name] >= 0 && would_restart(name) && (kind == "docker" || !has_just_ended(name)) }
    # The events of a stop, or a restart by the policy, may still be to come.
    function has_just_ended(name) { return now - finished[name] <= 5 }
    # Whether the last reading has remembered it, or its last run is recent. Others are leftovers, or were found not to be down.
    function is_tracked(name) { return name in known || finished[name] > since || starts[ids[name]] }
    # After a crash, the next dockerd stops the containers while it starts.
    function has_ended_with_engine(name) { return name in known && started[name] && started[name] < engine_start && finished[name] < engine_ready }
    function is_out_of_memory(name) { return code[name] == 137 && (is_oom[name] || index(kernel, ids[name])) }
    # Podman keeps the error of any earlier command.
    function fails_to_start(name) { return error[name] != "" && length(error[name]) != old_error[name] && error[name] !~ /container (is running|is stopped|state improper)/ }

    # Whether there is evidence that a person has stopped its last run. Podman clears its mark at each start, but a signal sets it too.
    function is_asked(name, is_marked) {
        if (verdict[name] == "stopped") return 1
        is_marked = kind == "podman" && !is_signalled[name] && verdict[name] == ""
        if (has_ended_with_engine(name)) return is_marked && is_by_user[name]
        if (is_last_asked[name]) return 1
        if (is_marked && (is_by_user[name] || is_held(name))) return 1
        if (verdict[name] == "failed" || status[name] != "exited" || is_out_of_memory(name)) return 0
        # If the events of the exit are lost, only its code is left.
        if (!(name in last_run)) return is_held(name) ? is_like_stop(code[name]) || code[name] == 137 : code[name] && is_like_stop(code[name]) && !has_given_up(name)
        if (last_run[name] in has_second_cleanup) return is_like_stop(code[name]) || is_held(name)
        return is_like_stop(code[name]) && is_by_user[name]
    }
    # Whether a container that does not run should.
    function is_missed(name) {
        if (is_asleep) return name in known
        if (status[name] == "removed") return is_service(unit[name]) && !(unit[name] in is_unit_running)
        if (!is_kept(name)) return 0
        if (verdict[name] == "failed") return 1
        if (fails_to_start(name)) return restarts_itself(name) || is_tracked(name)
        if (!started[name]) return 0
        if (policy[name] == "always") return 1
        if (is_asked(name)) return is_service(unit[name])
        if (is_tracked(name)) return code[name] || would_restart(name) || has_ended_with_engine(name)
        if (is_service(unit[name])) return code[name] != 0
        return would_restart(name) ? !is_held(name) : has_given_up(name) && code[name] && code[name] != 143
    }
    # Whether it is too early to judge an exit. Podman and systemd show no state between two runs.
    function is_undecided(name) {
        if (is_asleep || is_asked(name) || fails_to_start(name) || has_ended_with_engine(name)) return 0
        if (is_service(unit[name]) && !restarts_itself(name)) return exits[name] >= 3 && now - last_time[name] <= 30
        return has_just_ended(name) && (would_restart(name) || is_like_stop(code[name]) || last_time[name] < finished[name])
    }
    function is_killed(name) { return is_out_of_memory(name) && !is_asked(name) }
    function last_exit(name) {
        if (name in kill) return kill[name]
        if (last_kill[name] != "") return last_kill[name]
        if (is_killed(name)) return KILLED
        if (is_asked(name)) return "was stopped"
        if (status[name] == "exited") return "exited with code " code[name]
        return name in last_code ? "exited with code " last_code[name] : "is not running"
    }
    function why_stopped(name) {
        if (is_asleep) return "has stopped: " title " is not running"
        if (status[name] == "paused") return "is paused"
        if (fails_to_start(name)) return "fails to start"
        if (!has_ended_with_engine(name)) return last_exit(name)
        return "has not started since " (finished[name] < boot ? "the boot" : title " restarted")
    }
    # The next reading gets these labels back. `state` is the verdict on a container that is down, or says that this run got a signal.
    # With `ended`, only the error is remembered. `old_error` is the length of the error that it had while it ran.
    # The packs of servers get `published` and `id`, to learn in which container a server runs.
    function remember(name, state, more) {
        more = optional_label("unit", unit[name]) optional_label("state", state)
        if (old_error[name]) more = more ",old_error=\"" old_error[name] "\""
        more = more optional_label("published", published[name])
        if (name in restarts) more = more ",id=\"" substr(ids[name], 1, 12) "\""
        print "service_info{server=\"" engine "/" name "\"" more "} 1"
    }

    function report(name, is_alive, is_wanted, is_stopped, is_open) {
        is_alive = status[name] ~ /^(running|restarting|paused|stopping)$/
        is_open = !is_alive && is_kept(name) && is_undecided(name)
        is_wanted = is_alive ? is_kept(name) : is_missed(name) || is_open && name in known && status[name] != "removed"
        is_stopped = is_alive ? status[name] == "paused" && policy[name] == "always" : is_wanted && !is_open
        if (!is_wanted && old_error[name] && (is_asleep || status[name] != "removed")) remember(name, "ended")
        if (is_oom[name] && kind == "docker" && !is_asked(name) && now - finished[name] <= KILL_SECONDS) kill[name] = KILLED
        if (!is_alive && !is_wanted && !(name in kill) && !(name in known)) return
        labels = "engine=\"" engine "\",name=\"" name "\"" (unit[name] in link || is_asleep && unit[name] != "" ? ",unit=\"" unit[name] "\"" : "")
        put("running", status[name] == "running")
        put("stopped", is_stopped)
        put("oom_killed", name in kill)
        printf "%s", kills[name]
        if (is_stopped) put("exit_info", 1, ",state=\"stopped\",reason=\"" why_stopped(name) "\"")
        else if (exits[name] || name in kill) put("exit_info", 1, ",state=\"past\",reason=\"" last_exit(name) "\"")
        if (status[name] == "running") {
            put("start_time_seconds", started[name])
            if (health[name] ~ /healthy/) put("health_state", health[name] == "healthy")
        }
        if (limit[name]) put("spec_memory_limit_bytes", limit[name])
        if (!is_wanted) return
        if (name in restarts) put("restarts_total", restarts[name])
        if (!is_asleep) put("recent_exits", exits[name])
        # A restart policy needs the memory only if the whole engine stops, and for that some containers are enough.
        if (is_stopped && !is_alive) remember(name, is_asked(name) ? "stopped" : "failed")
        else if (!restarts_itself(name) || is_stopped || old_error[name] || ++with_policy <= 50) remember(name, is_signalled[name] ? "signalled" : "")
    }

    BEGIN {
        KILLED = "was killed for memory"; KILL_SECONDS = 300
        while ((getline line < "/proc/stat") > 0) if (sub(/^btime /, "", line)) boot = line + 0
        getline line < "/proc/uptime"
        now = boot + line; engine_start = engine_ready = boot
        since = match(line = ENVIRON["RSCALER_LAST_VALUES"], /container_seen_time_seconds /) ? substr(line, RSTART + RLENGTH) + 0 : now - 600
        for (n = split(ENVIRON["RSCALER_SERVICES"], lines, "\n"); n; n--) {
            if (split(label(lines[n], "server"), part, "/") != 2 || part[1] != engine) continue
            add(name = plain(part[2])); unit[name] = plain(label(lines[n], "unit")); old_error[name] = label(lines[n], "old_error") + 0
            published[name] = label(lines[n], "published")
            state = label(lines[n], "state"); is_signalled[name] = kind == "podman" && state ~ /^(signalled|failed)$/
            if (state != "ended") known[name]
            if (state ~ /^(stopped|failed)$/) verdict[name] = state
        }
    }
    kind == "docker" && $1 == uid && $2 == "dockerd" && (getline line < ("/proc/" $3 "/stat")) > 0 {
        split(line, part, " "); engine_start = boot + int(part[22] / 100); engine_ready = engine_start + 20
    }
    $1 == "container" {
        add(name = plain($3)); ids[name] = $2; restarts[name] = $4 + 0; limit[name] = $5 + 0
        policy[name] = text("Name"); retries[name] = number("MaximumRetryCount")
        status[name] = text("Status"); code[name] = number("ExitCode"); error[name] = text("Error")
        started[name] = seconds(text("StartedAt")); finished[name] = seconds(text("FinishedAt"))
        is_oom[name] = /"OOMKilled":true/; is_by_user[name] = /"StoppedByUser":true/
        health[name] = text("Health(check)?\":[{]\"Status")
        if (status[name] == "running") old_error[name] = length(error[name])
        published[name] = list_published()
        note_labels(name)
    }
    /^[{]/ {
        action = text(kind == "docker" ? "Action" : "Status"); name = plain(text(kind == "docker" ? "name" : "Name"))
        id = text("ID"); time = number("time")
        if (!time) time = seconds(text("Time"))
        if (name == "" || id == "") next
        if (action == "create" || action == "start") { starts[id]++; is_signalled[name] = 0; next }
        # Runs of a container can follow each other within 100 ms, so times do not tell them apart.
        run = id "/" starts[id]
        if (action == "stop") { has_stop[run]; next }
        if (action == "kill") {
            is_signalled[name] = kind == "podman"
            if (text("signal") ~ /^(2|3|9|15)?$/) signal_time[run] = time
            next
        }
        # Podman 4 cleans up after each exit, and `podman stop` does that again.
        if (action == "cleanup") { if (time - cleanup_time[run] <= 5) has_second_cleanup[run]; cleanup_time[run] = time; next }
        add(name)
        if (action == "oom") { count_oom_event(name, run, exact_time(time)); next }
        if (!(name in ids)) note_labels(name)
        exit_name[++ended] = name; exit_id[ended] = id; exit_run[ended] = run; exit_time[ended] = time; exit_moment[ended] = exact_time(time)
        exit_oom[ended] = /"OOMKilled":true/
        exit_code[ended] = kind == "docker" ? text("exitCode") + 0 : number("ContainerExitCode")
    }
    $1 == "folder" { folders[++folder_count] = substr($0, 8) }
    /^enabled .*[.](service|target)$/ { n = split($0, part, "/"); enable(plain(part[n]), substr($0, 9)) }
    $1 == "override" { n = split($0, part, "/"); sub(/[.]d$/, "", part[n - 1]); name = plain(part[n - 1]); overrides[name] = overrides[name] "\n" substr($0, 10) }
    $1 == "kernel" { kernel = kernel $0 }
    END {
        read_units()
        for (n = 1; n <= count; n++) {
            find_unit(name = names[n])
            if (status[name] == "running") is_unit_running[unit[name]]
        }
        for (n = 1; n <= ended; n++) count_exit(n)
        # A verdict holds for one run.
        for (name in verdict) if ((status[name] == "removed" ? last_time[name] : started[name]) > since) verdict[name] = ""
        for (n = 1; n <= count && n <= 1000; n++) if (!index("\n" ENVIRON["RSCALER_SERVERS"], "\n" engine "/" names[n] " ignore")) report(names[n])
    }'
}

# The engine's process is gone, so what it has run has stopped, unless Docker's live restore keeps that.
report_asleep() {
    if [ "$kind" = docker ] && { runs dockerd || [ "$(having containerd-shim moby)" ]; }; then
        unread 'dockerd is stopping or has stopped, and they may still run'
    elif has_remembered_containers && is_installed; then
        echo "container_engine_up{engine=\"$engine\"} 0"
        # The alerts of its containers tell of this, so it fails no check.
        report found "$title is not running"
        judge asleep </dev/null
    fi
}

read_engines() {
    seen=' ' count=0
    for candidate in $(list_engines); do
        if ! choose "$candidate" || is_ignored "$engine" || contains "$seen" " $engine "; then continue; fi
        seen="$seen$engine " count=$((count + 1))
        if [ "${only_look-}" ]; then
            echo "# FOUND $engine"
        elif [ $count -gt $engines_max ]; then
            unread "the limit is $engines_max engines on a host"
        elif ! is_awake; then
            report_asleep
        elif find_way; then
            read_engine
        else
            [ -z "$needs_root" ] || echo '# NEEDS ROOT'
            unread "$obstacle"
        fi
    done
}

# Sets $host_kills to the kernel's count of kills for memory at $uptime. After a new kill, the engines get time to log it.
count_host_kills() {
    read -r uptime _ </proc/uptime
    host_kills=$(sed -n 's/^oom_kill //p' /proc/vmstat 2>/dev/null)
    case $nl${RSCALER_LAST_VALUES-} in
    *"${nl}container_seen_oom_kills $host_kills$nl"*) ;;
    *"${nl}container_seen_oom_kills "*) sleep 2 ;;
    esac
}

# Replaces the lines `kill TIME` of `judge` with the count of the kills that no container reports. `oom-kill` fires only for those.
# Without earlier values, that is the kernel's own count.
count_other_kills() {
    awk -v host="$host_kills" -v uptime="$uptime" '
    BEGIN {
        while ((getline line < "/proc/stat") > 0) if (sub(/^btime /, "", line)) boot = line + 0
        for (n = split(ENVIRON["RSCALER_LAST_VALUES"], word); n > 1; n -= 2) last[word[n - 1]] = word[n] + 0
        since = last["container_seen_time_seconds"]; until = int(boot + uptime)
        seen = since < boot - 1 ? 0 : last["container_seen_oom_kills"]
        # What was counted too much must not hide a later kill.
        if (seen > host + 0) seen = host + 0
    }
    $1 != "kill" { print }
    $1 == "kill" && since && $2 > since { seen++ }
    $1 == "kill" && $2 > until { until = $2 }
    END {
        if (!NR || host == "") exit
        other = host - seen > 0 ? host - seen : 0
        printf "container_other_oom_kills_total %.0f\n", last["container_other_oom_kills_total"] + other
        printf "container_seen_oom_kills %.0f\ncontainer_seen_time_seconds %.3f\n", seen + other, until
    }'
}

has_engine() {
    set -- /run/user/*/docker.sock
    command -v podman || command -v dockerd || [ -S /run/docker.sock ] || [ -S "$1" ]
}
has_engine >/dev/null || [ "${RSCALER_SERVICES-}" ] || { echo '# ABSENT'; exit; }
if [ ! -r /proc/1/comm ]; then
    echo "/proc hides the processes of other users: mount it with gid=GROUP, add $(id -un) to that group, and run rscaler test-connection HOST" >&2
    exit 1
fi
for tool in awk grep head id sed sort timeout; do
    command -v $tool >/dev/null || { echo "containers are looked for with $tool: install it" >&2; exit 1; }
done
find_processes
has_stored=
! has_stored_containers || has_stored=1
[ "$processes$has_stored${RSCALER_SERVICES-}" ] || { echo '# ABSENT'; exit; }
host_kills='' uptime=''
[ "${only_look-}" ] || count_host_kills
read_engines | count_other_kills | awk '
    /^service_info/ && ++remembered > 100 { next }
    { print }
    END {
        if (remembered > 100) print "# INCOMPLETE the limit is 100 remembered containers on a host, so the end of others may go unnoticed"
        if (!NR) print "# ABSENT"
    }'
