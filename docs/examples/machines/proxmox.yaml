# Containers on one host of Proxmox VE. This was checked against the source of pve-container 6.1, but never run against Proxmox.
# The node `pve` needs jq, and its bridge a DHCP server. Don't migrate these containers: on another host they count as gone.
# The SSH profiles of the node and of the containers log in as root; the latter has `host_key: accept-new`.
kind: machine-profile
name: proxmox
node: pve
env:
  TEMPLATE: "local:vztmpl/debian-12-standard_12.7-1_amd64.tar.zst"     # one that `pveam list local` shows
  DISK: "local-lvm:8"
  PUBLIC_KEYS: /root/ops-key.pub
  NETWORK: ""           # how the addresses for SSH begin, such as "10.0.", if the containers have others, such as Docker's
create: |
  set -eu
  # The scripts take turns: two containers would get the same number, and a new one has no tags at first.
  exec 9>/run/lock/rscaler-proxmox
  flock 9
  number=$(pvesh get /cluster/nextid)
  pct create "$number" "$TEMPLATE" --hostname "rscaler-$RSCALER_TOKEN" --tags "rscaler-$RSCALER_OWNER" \
      --rootfs "$DISK" --cores 2 --memory 2048 --net0 name=eth0,bridge=vmbr0,ip=dhcp --unprivileged 1 --features nesting=1 \
      --ssh-public-keys "$PUBLIC_KEYS" --onboot 1 --start 1 9>&-
list: |
  #!/bin/bash
  set -eu -o pipefail
  exec 9>/run/lock/rscaler-proxmox
  flock 9
  api=/nodes/$(hostname -s)/lxc
  # Proxmox uses the number of a deleted container again, so the id is the name.
  own=$(pvesh get "$api" --output-format json |
      jq -r '.[] | select(.tags // "" | contains(env.RSCALER_OWNER)) | "\(.vmid) \(.name) \(.status)"')
  while read -r number name state; do
      [ -n "$number" ] || continue
      # pvesh would take a second for each container.
      addresses=
      [ "$state" != running ] || addresses=$(lxc-info --name "$number" --ips --no-humanize) || true
      jq -n --arg id "$name" --arg state "$state" --arg addresses "$addresses" '{
          id: $id, token: ($id | ltrimstr("rscaler-")), state: $state,
          address: [$addresses | split("\n")[] | select(contains(".") and startswith(env.NETWORK // ""))][0]
      }'
  done <<<"$own" | jq --slurp .
delete: |
  #!/bin/bash
  set -eu -o pipefail
  exec 9>/run/lock/rscaler-proxmox
  flock 9
  number=$(pvesh get "/nodes/$(hostname -s)/lxc" --output-format json | jq -r '.[] | select(.name == env.RSCALER_ID) | .vmid')
  [ -z "$number" ] || pct destroy "$number" --force 1 --purge 1 9>&-
