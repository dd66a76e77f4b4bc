# Servers in Hetzner Cloud. This was checked against the manual and the source of hcloud 1.67, but never run against Hetzner.
# Each peer needs hcloud and jq in /usr/bin or /usr/local/bin. Store an API token first: rscaler secret set hetzner-token
# The SSH profile logs in as root, with `host_key: accept-new`.
kind: machine-profile
name: hetzner
zones: [fsn1, nbg1, hel1]
types: [cpx22]
env:
  HCLOUD_TOKEN: {secret: hetzner-token}
  IMAGE: debian-12
  SSH_KEY: ops          # the name of a public key in your Hetzner project
create: |
  # Names are unique in a project, so one token never leads to two servers.
  said=$(hcloud server create --name "rscaler-$RSCALER_TOKEN" --type "$RSCALER_TYPE" --location "$RSCALER_ZONE" \
      --image "$IMAGE" --ssh-key "$SSH_KEY" --label "rscaler-owner=$RSCALER_OWNER" --label "rscaler-token=$RSCALER_TOKEN" 2>&1) &&
      exit 0
  echo "$said" >&2
  case $said in *resource_unavailable* | *placement_error*) exit 75 ;; esac
  exit 1
list: |
  set -eu
  servers=$(hcloud server list --selector "rscaler-owner=$RSCALER_OWNER" --output json)
  printf '%s' "$servers" | jq '. // [] | map({
      id,
      token: .labels["rscaler-token"],
      state: ({initializing: "starting", starting: "starting", off: "stopped", deleting: "deleted"}[.status] // "running"),
      address: .public_net.ipv4.ip
  })'
delete: |
  set -eu
  ids=$(hcloud server list --selector "rscaler-owner=$RSCALER_OWNER" --output noheader --output columns=id)
  for id in $ids; do
      [ "$id" != "$RSCALER_ID" ] || hcloud server delete "$id"
  done
