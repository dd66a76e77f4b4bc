# Makes the members of a cluster the servers of an upstream of nginx. See docs/guides/load-balancers.md.
# The block `http` of nginx.conf must include conf.d/*.conf, as it does in Debian's package.
kind: action
name: nginx
type: command
# The script sets its own shell options.
strict: false
sudo: true
timeout: 5m
parameters:
  - {name: upstream, description: The name of the upstream, required: true, pattern: '[A-Za-z0-9_][A-Za-z0-9_.-]*'}
  - {name: port, description: The port of the application, default: "8080", pattern: '[0-9]+'}
  - {name: server_options, description: 'The options of each server. {node} stands for its name', default: "", pattern: '[^;#]*'}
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
  [ -f "$file" ] || { echo "$PWD/$file does not exist: create it with 'upstream $upstream'." >&2; exit 1; }

  # Prints a file with the new servers, and writes the options of its old ones to .$file.options.
  # nginx refuses an upstream without servers. With one that is down, it answers 502.
  rewrite() { upstream=$upstream found=.$file.options servers=${servers:-    server 127.0.0.1:1 down;} server_options=${server_options:-} awk '
      BEGIN { printf "" >ENVIRON["found"] }
      function note_options(text) {
          gsub(/#[^\n]*|;$/, "", text); gsub(/[ \t\r\n]+/, " ", text); sub(/^server [^ ]+ ?/, "", text); sub(/ $/, "", text)
          if (" " text " " !~ / down /) print text >ENVIRON["found"]
      }
      function print_servers() { if (!is_printed++) printf "\n%s", ENVIRON["servers"] }
      { rest = rest $0 "\n" }
      END {
          # A statement ends with ; { or }, outside comments, quotes and ${variables}. It begins with the comments before it.
          while (match(rest, /^([^;{}"\047#]|[$][{][^}]*[}]|"[^"]*"|\047[^\047]*\047|#[^\n]*\n)*[;{}]/)) {
              statement = substr(rest, 1, RLENGTH); rest = substr(rest, RLENGTH + 1)
              match(statement, /^([ \t\r\n]|#[^\n]*\n)*/)
              comments = substr(statement, 1, RLENGTH); text = substr(statement, RLENGTH + 1)
              split(text, words, /[ \t\r\n;{"\047]+/)
              # A backup server, such as a maintenance page, belongs to the upstream and not to the cluster.
              is_member = is_inside && words[1] == "server" && (text !~ /[ \t]backup[ \t;]/ || ENVIRON["server_options"] ~ /backup/)
              if (is_member) note_options(text)
              if (is_member || is_inside && text == "}" && !is_printed) {
                  sub(/[ \t\r\n]*$/, "", comments); printf "%s", comments
                  print_servers()
                  if (is_member) sub(/^[ \t]*(#[^\n]*)?/, "", rest); else rest = text rest
                  if (rest !~ /^\r?\n/) rest = "\n" rest
                  continue
              }
              if (text ~ /[{}]$/) is_inside = words[1] == "upstream" && words[2] == ENVIRON["upstream"]
              printf "%s", statement
          }
          printf "%s", rest
          if (!is_printed) { print FILENAME " has no \047upstream " ENVIRON["upstream"] "\047." >"/dev/stderr"; exit 1 }
      }' "$1"; }
  # Without the parameter, the servers get the options that they had before the first list. Later edits may be mistakes.
  if [ -e ".$file.original" ]; then original=.$file.original; else original=$file; fi
  if [ -z "${server_options:-}" ]; then
      rewrite "$original" >/dev/null
      [ "$(sort -u ".$file.options" | wc -l)" -le 1 ] || { echo "The servers in $original have different options: give server_options." >&2; exit 1; }
      server_options=$(sort -u ".$file.options")
  fi

  # nginx refuses its whole configuration if one name does not resolve. So the file gets addresses, which can block no later reload.
  addresses_of() {
      case $1 in *:*) echo "$1" ;; *[!0-9.]*) getent ahosts "$1" | awk '!seen[$1]++ { print $1 }' ;; *) echo "$1" ;; esac
  }
  servers=$(echo "$RSCALER_MEMBERS" | while read -r name host; do
      addresses=$(addresses_of "$host")
      [ -z "$name" ] || [ -n "$addresses" ] || echo "$name gets no requests, because $host does not resolve." >&2
      options=$(printf '%s' "${server_options:+ $server_options}" | sed "s/{node}/$name/g")
      for address in $addresses; do
          case $address in *:*) address="[$address]" ;; esac
          echo "    server $address:$port$options;    # $name"
      done
  done)
  [ -n "$servers" ] || [ -z "$RSCALER_MEMBERS" ] || { echo "No name resolves, so the old list stays." >&2; exit 1; }

  cp -p "$file" "$file.new"
  rewrite "$file" >"$file.new"
  # nginx checks only its whole configuration. So the file is put in place first, and taken back if the check fails.
  target=$(readlink -f "$file")
  cp -p "$file" "$file.old"
  mv "$file.new" "$target"
  nginx -t -q -c "$directory/nginx.conf" || { mv "$file.old" "$target"; exit 1; }
  if [ -e ".$file.original" ]; then rm "$file.old"; else mv "$file.old" ".$file.original"; fi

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
  echo "$servers"
