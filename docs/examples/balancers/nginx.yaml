# Gives nginx an upstream with the members of a cluster. See docs/guides/load-balancers.md.
# The block `http` of nginx.conf must include conf.d/*.conf, as it does in Debian's package.
kind: action
name: nginx
type: command
# The script sets its own shell options.
strict: false
sudo: true
timeout: 5m
parameters:
  - {name: upstream, description: The name of the upstream, required: true, pattern: '[a-z0-9-]+'}
  - {name: port, description: The port of the application, default: "8080", pattern: '[0-9]+'}
  - {name: drain, description: How many seconds old requests may take, default: "60", pattern: '[0-9]+'}
  - {name: directory, default: /etc/nginx}
  - {name: pid_file, default: /run/nginx.pid}
  - {name: rscaler_phase, description: rscaler sets this, default: both, pattern: 'list|drain|both'}
script: |
  set -eu
  # Without a list, as in a run by hand, it must not empty the upstream.
  : "${RSCALER_MEMBERS?is not set: name this action in the balancers of a cluster}"
  cd "$directory/conf.d"
  old_workers=.$upstream.old-workers

  # An old worker ends after its last request. rscaler deletes or changes a host that has left only after this wait.
  wait_for() {
      master=$(cat "$pid_file")
      end=$(($(date +%s) + drain))
      while pgrep -P "$master" | grep -qxF "$1"; do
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

  file=upstream-$upstream.conf
  {
      echo "upstream $upstream {"
      echo "    least_conn;"
      echo "$RSCALER_MEMBERS" | while read -r name address; do
          case $address in *:*) address="[$address]" ;; esac
          [ -z "$name" ] || echo "    server $address:$port;    # $name"
      done
      # nginx refuses an upstream without servers. With this one it answers 502.
      [ -n "$RSCALER_MEMBERS" ] || echo "    server 127.0.0.1:1 down;"
      echo "}"
  } >"$file.new"

  # nginx checks only its whole configuration. So the file is put in place first, and taken back if the check fails.
  if [ -f "$file" ]; then cp -p "$file" "$file.old"; else : >"$file.old"; fi
  mv "$file.new" "$file"
  nginx -t -q -c "$directory/nginx.conf" || { mv "$file.old" "$file"; exit 1; }
  rm "$file.old"

  # It reloads even if the file is unchanged, because the last attempt may have ended before its reload.
  master=$(cat "$pid_file")
  old=$(pgrep -P "$master")
  kill -s HUP "$master"
  end=$(($(date +%s) + 30))
  until pgrep -P "$master" | grep -qvxF "$old"; do
      [ "$(date +%s)" -lt "$end" ] || { echo "nginx has started no new worker: see its log" >&2; exit 1; }
      sleep 0.2
  done
  echo "$old" >"$old_workers.new"
  mv "$old_workers.new" "$old_workers"
  # The master needs a moment to stop the old workers, before the next reload may begin.
  sleep 0.3
  exec 9<&-

  [ "$rscaler_phase" = list ] || wait_for "$old"
  cat "$file"
