# Gives HAProxy a backend with the members of a cluster. See docs/guides/load-balancers.md.
# HAProxy must run with a master process (-W or -Ws), and read the directory conf.d beside haproxy.cfg (a second -f).
kind: action
name: haproxy
type: command
# The script sets its own shell options.
strict: false
sudo: true
timeout: 5m
parameters:
  - {name: backend, description: The name of the backend, required: true, pattern: '[a-z0-9-]+'}
  - {name: port, description: The port of the application, default: "8080", pattern: '[0-9]+'}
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
  states=$PWD/.server-states
  forget_states() { echo 1 >"$states"; }
  forget_states
  {
      echo "backend $backend"
      echo "    balance leastconn"
      echo "    option redispatch 1"
      echo "    load-server-state-from-file local"
      echo "    server-state-file-name '$states'"
      echo "$RSCALER_MEMBERS" | while read -r name address; do
          [ -z "$name" ] || echo "    server $name $address:$port check"
      done
  } >"$file.new"
  set -- -f ../haproxy.cfg -f "$file.new"
  for other in *.cfg; do
      if [ -f "$other" ] && [ "$other" != "$file" ]; then set -- "$@" -f "$other"; fi
  done
  haproxy -c "$@"
  mv "$file.new" "$file"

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
  socket=$(awk '$1 == "stats" && $2 == "socket" && sub(/^(unix@)?\//, "/", $3) { print $3; exit }' ../haproxy.cfg)
  if [ -S "$socket" ] && command -v socat >/dev/null; then
      trap forget_states EXIT
      echo "show servers state" | socat -t 5 -T 5 - "UNIX-CONNECT:$socket" | awk -v backend="$backend" -v port="$port" '
          NR > 2 && NF > 19 && ($7 != 0 || $8 != $9) { if ($2 == backend) $19 = port; print }' >>"$states"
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
  cat "$file"
