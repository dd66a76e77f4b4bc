# Containers of Incus. This was checked against the manual and the source of Incus 7.3, but never run against Incus.
# The node `incus` needs jq, and the peers must reach the containers. The SSH profile has `user: ops` and `host_key: accept-new`.
kind: machine-profile
name: incus
node: incus
sudo: true
env:
  IMAGE: "images:debian/12/cloud"
  USER_DATA: |
    #cloud-config
    packages: [openssh-server]
    users:
      - name: ops
        shell: /bin/sh
        sudo: "ALL=(ALL) NOPASSWD: ALL"
        ssh_authorized_keys: ["ssh-ed25519 AAAA... put the public key of the SSH profile here"]
create: |
  # Names are unique, so one token never leads to two containers. incus would read more settings from its input.
  incus launch "$IMAGE" "rscaler-$RSCALER_TOKEN" --config "cloud-init.user-data=$USER_DATA" \
      --config "user.rscaler-owner=$RSCALER_OWNER" --config "user.rscaler-token=$RSCALER_TOKEN" </dev/null
list: |
  set -eu
  instances=$(incus list --format json)
  printf '%s' "$instances" | jq 'map(select(.config["user.rscaler-owner"] == env.RSCALER_OWNER) | {
      id: .name,
      token: .config["user.rscaler-token"],
      state: ({Running: "running", Ready: "running", Starting: "starting"}[.status] // "stopped"),
      address: [.state.network.eth0.addresses[]? | select(.family == "inet" and .scope == "global") | .address][0]
  })'
delete: |
  set -eu
  names=$(incus list --format csv --columns n)
  for name in $names; do
      [ "$name" != "$RSCALER_ID" ] || incus delete --force "$name"
  done
