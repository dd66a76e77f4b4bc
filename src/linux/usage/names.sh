# shellcheck shell=sh
# Prints the ids and names of containers, as far as the login can learn them. It follows `look.sh`, which has set `tree`.
section containers
# Without a container of Docker, to ask would start its daemon.
# shellcheck disable=SC2154
for group in "$tree"/docker/*/ "$tree"/*.slice/docker-*.scope; do
    [ -d "$group" ] || continue
    timeout 2 docker ps --no-trunc --format '{{.ID}} {{.Names}}' 9>&-
    break
done
# Podman's own program would write files.
for list in var/lib/containers/storage/*-containers/*containers.json "$HOME"/.local/share/containers/storage/*-containers/*containers.json; do
    [ ! -r "$list" ] || grep -oE '"id":"[0-9a-f]{64}","names":\["[^"]+' "$list"
done
for link in var/log/containers/*.log; do printf '%s\n' "$link"; done
