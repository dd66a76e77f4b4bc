# Makes the members of a cluster the servers of a backend of HAProxy. See docs/guides/load-balancers.md.
# HAProxy must run with a master process (-W or -Ws), and read the directory conf.d beside haproxy.cfg (a second -f).
kind: action
name: haproxy
type: command
# The script sets its own shell options.
strict: false
sudo: true
timeout: 5m
parameters:
  - {name: backend, description: The name of the backend, required: true, pattern: '[A-Za-z0-9_][A-Za-z0-9_.-]*'}
  - {name: port, description: The port of the application, default: "8080", pattern: '[0-9]+'}
  - {name: server_options, description: 'The options of each server. {node} stands for its name', default: ""}
  - {name: drain, description: How many seconds old requests may take, default: "60", pattern: '[0-9]+'}
  - {name: directory, default: /etc/haproxy}
  - {name: pid_file, default: /run/haproxy.pid}
  - {name: rscaler_phase, description: rscaler sets this, default: both, pattern: 'list|drain|both'}
script: |
  set -eu
  # Without a list, as in a run by hand, it must not empty the backend.
  : "${RSCALER_MEMBERS?is not set: name this action in the balancers of a cluster}"
  cd "$directory/conf.d"
  old_workers=.$backend.old-workers

  # An old worker ends after its last request. rscaler deletes or changes a host that has left only after this wait.
  wait_for() {
      master=$(cat "$pid_file")
      end=$(($(date +%s) + drain))
      while pgrep -P "$master" | grep -qxF "$1"; do
          pgrep -P "$master" | grep -qvxF "$1" || { echo "HAProxy has only old workers: see its log" >&2; exit 1; }
          [ "$(date +%s)" -lt "$end" ] || { echo "Old connections are still open after $drain s."; break; }
          sleep 0.2
      done
  }
  # This phase takes no lock, so that the next list need not wait for it.
  if [ "$rscaler_phase" = drain ]; then
      [ ! -f "$old_workers" ] || wait_for "$(cat "$old_workers")"
      exit
  fi

  exec 9<.
  flock 9

  # HAProxy reads only files that end with .cfg. A backend without servers answers 503.
  file=$backend.cfg
  [ -f "$file" ] || { echo "$PWD/$file does not exist: create it with the section 'backend $backend'." >&2; exit 1; }
  states=$PWD/.server-states
  forget_states() { echo 1 >"$states"; }
  forget_states
  socket=$(awk '$1 == "stats" && $2 == "socket" && sub(/^(unix@)?\//, "/", $3) { print $3; exit }' ../haproxy.cfg)
  if [ -S "$socket" ] && command -v socat >/dev/null; then state_file=$states; else state_file=; fi

  # A server whose name does not resolve gets no requests. If none resolves, DNS is down, and the old list is the better one.
  resolves() {
      case $1 in *:*) ;; *[!0-9.]*) getent hosts "$1" >/dev/null ;; esac
  }
  usable=$(echo "$RSCALER_MEMBERS" | while read -r name address; do
      if resolves "$address"; then echo "$name"; else echo "$name gets no requests, because $address does not resolve." >&2; fi
  done)
  [ -n "$usable" ] || [ -z "$RSCALER_MEMBERS" ] || { echo "No name resolves, so the old list stays." >&2; exit 1; }

  # Prints a file with the new servers, and writes the options of its old ones to .$file.options.
  # The new servers take the place of the first old one, so that each `default-server` keeps its meaning.
  rewrite() { backend=$backend port=$port server_options=${server_options:-} state_file=$state_file found=.$file.options awk '
      BEGIN { printf "" >ENVIRON["found"] }
      function note_options(    at, options) {
          for (at = 4; at <= NF; at++) {
              if ($at == "init-addr" && $(at + 1) == "libc,none") at++
              else if ($at != "disabled") options = options (options == "" ? "" : " ") ($at == $2 || $(at - 1) == "cookie" ? "{node}" : $at)
          }
          print options >ENVIRON["found"]
      }
      function print_servers(    count, lines, at, member, options) {
          count = is_printed++ ? 0 : split(ENVIRON["RSCALER_MEMBERS"], lines, "\n")
          for (at = 1; at <= count; at++) {
              if (split(lines[at], member, " ") < 2) continue
              options = (member[2] ~ /^[0-9.]*$|:/ ? "" : "init-addr libc,none ") ENVIRON["server_options"]
              gsub(/[{]node[}]/, member[1], options)
              print "    server " member[1] " " member[2] ":" ENVIRON["port"] " " options
          }
      }
      function end_backend() {
          print_servers()
          if (ENVIRON["state_file"] != "" && !loads_states)
              print "    load-server-state-from-file local\n    server-state-file-name \047" ENVIRON["state_file"] "\047"
          is_inside = 0
      }
      { line = $0; sub(/[#\r].*/, "") }
      $1 ~ /^(global|defaults|frontend|backend|listen|resolvers|peers|userlist|mailers|cache|program|ring|traces|acme)$/ ||
      $1 ~ /^(http-errors|fcgi-app|log-forward|log-profile|crt-store)$/ {
          if (is_inside) end_backend()
          if ($1 ~ /^(backend|listen)$/ && $2 == ENVIRON["backend"]) is_inside = is_found = 1
      }
      is_inside && $1 == "load-server-state-from-file" { loads_states = 1 }
      # A backup server, such as a maintenance page, belongs to the backend and not to the cluster.
      is_inside && $1 == "server" && (" " $0 " " !~ /[ \t]backup[ \t]/ || ENVIRON["server_options"] ~ /backup/) { note_options(); print_servers(); next }
      { print line }
      END {
          if (!is_found) { print FILENAME " has no section \047backend " ENVIRON["backend"] "\047." >"/dev/stderr"; exit 1 }
          if (is_inside) end_backend()
      }' "$1"; }
  # Without the parameter, the servers get the options that they had before the first list. Later edits may be mistakes.
  if [ -e ".$file.original" ]; then original=.$file.original; else original=$file; fi
  if [ -z "${server_options:-}" ]; then
      rewrite "$original" >/dev/null
      [ "$(sort -u ".$file.options" | wc -l)" -le 1 ] || { echo "The servers in $original have different options: give server_options." >&2; exit 1; }
      if [ -s ".$file.options" ]; then server_options=$(sort -u ".$file.options"); else server_options=check; fi
  fi
  cp -p "$file" "$file.new"
  rewrite "$file" >"$file.new"
  set -- -f ../haproxy.cfg -f "$file.new"
  for other in *.cfg; do
      if [ -f "$other" ] && [ "$other" != "$file" ]; then set -- "$@" -f "$other"; fi
  done
  haproxy -c "$@"
  [ -e ".$file.original" ] || cp -p "$file" ".$file.original"
  mv "$file.new" "$(readlink -f "$file")"

  # Prints the workers that poll for events. From HAProxy 3.1 on, a worker exists before it has read the configuration, and may still fail.
  polling_workers() {
      for pid in $(all_workers); do
          if grep -qs '^tfd:' "/proc/$pid/fdinfo/"*; then echo "$pid"; fi
      done
  }
  all_workers() { pgrep -P "$master"; }

  # It reloads even if the file is unchanged, because the last attempt may have ended before its reload.
  master=$(cat "$pid_file")
  old=$(all_workers)
  # Without epoll, or without the right to inspect a worker, only its existence can be seen.
  if [ -n "$(polling_workers)" ]; then workers=polling_workers; else workers=all_workers; fi
  # Servers that a person has disabled, drained or weighted at the socket keep that state, but get the present port.
  # The flags from 32 on are those of name resolution.
  if [ -n "$state_file" ]; then
      trap forget_states EXIT
      echo "show servers state" | socat -t 5 -T 5 - "UNIX-CONNECT:$socket" | awk -v backend="$backend" -v port="$port" '
          NR > 2 && NF > 19 && ($7 % 32 != 0 || $8 != $9) { if ($2 == backend) $19 = port; print }' >>"$states"
  fi
  kill -s USR2 "$master"
  end=$(($(date +%s) + 30))
  until "$workers" | grep -qvxF "$old"; do
      [ "$(date +%s)" -lt "$end" ] || { echo "HAProxy has started no new worker: see its log" >&2; exit 1; }
      sleep 0.2
  done
  echo "$old" >"$old_workers.new"
  mv "$old_workers.new" "$old_workers"
  # The master needs a moment to stop the old workers, before the next reload may begin.
  sleep 0.3
  # A later restart must not load these states.
  forget_states
  trap - EXIT
  exec 9<&-

  [ "$rscaler_phase" = list ] || wait_for "$old"
  awk '$1 == "server" { print $1, $2, $3 }' "$file"
