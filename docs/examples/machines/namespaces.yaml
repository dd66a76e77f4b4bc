# Makes hosts in Linux namespaces on one node, to try scaling without a cloud. Each has its own address, processes and sshd.
# Its files begin as those of the node, and its changes are kept in memory. It is no security boundary: root there is root here.
# The node needs iproute2, util-linux, sshd and sudo. The peers must run on it, or have a route through it to NETWORK.0/24.
kind: machine-profile
name: namespaces
node: lb
sudo: true
timeout: 1m
env:
  LOGIN: ops            # this user of the node gets an account with sudo and the same authorized keys on each host
  NETWORK: 10.77.0      # the node is .1
create: |
  set -eu
  machines=/run/rscaler-machines
  machine=$machines/$RSCALER_OWNER/$RSCALER_TOKEN
  mkdir -p "$machines"
  exec 9>"$machines/lock"
  flock 9

  if ! ip link show rscaler0 >/dev/null 2>&1; then
      ip link add rscaler0 address 02:77:00:00:00:01 type bridge
      ip address add "$NETWORK.1/24" dev rscaler0
      ip link set rscaler0 up
  fi
  number=10
  while grep -qsxF "$NETWORK.$number" "$machines"/*/*/address; do number=$((number + 1)); done
  [ "$number" -lt 255 ] || exit 75

  # From here on `list` shows the machine, so rscaler can delete it even if this script fails.
  mkdir -p "$machine/layers"
  cd "$machine"
  echo "$NETWORK.$number" >address
  ssh-keygen -q -t ed25519 -N '' -C '' -f key
  cp "$(getent passwd "$LOGIN" | cut -d: -f6)/.ssh/authorized_keys" .

  # An address always has the same MAC address, so no neighbour remembers a wrong one.
  ip netns add "$RSCALER_TOKEN"
  ip link add "rscaler0-$number" type veth \
      peer name eth0 address "$(printf 02:77:00:00:00:%02x "$number")" netns "$RSCALER_TOKEN"
  ip link set "rscaler0-$number" master rscaler0 up
  ip -n "$RSCALER_TOKEN" -batch - <<END
  link set lo up
  address add $NETWORK.$number/24 dev eth0
  link set eth0 up
  END
  # A route that leads nowhere would make each lookup of a name wait for its timeout.
  [ "$(cat /proc/sys/net/ipv4/ip_forward)" = 0 ] || ip -n "$RSCALER_TOKEN" route add default via "$NETWORK.1"

  cat >boot <<'END'
  set -eu
  name=$1 login=$2 sshd=$(command -v sshd) root=$PWD/layers/root
  mount -t tmpfs layers layers
  for part in / /usr /var /opt /home /root; do
      [ "$part" = / ] || mountpoint -q "$part" || continue
      layer=$(mktemp -d "$PWD/layers/XXXXXX")
      mkdir -p "$layer/upper" "$layer/work" "$root"
      mount -t overlay overlay -o "lowerdir=$part,upperdir=$layer/upper,workdir=$layer/work" "$root$part"
  done
  mount -t proc proc "$root/proc"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount --rbind /dev "$root/dev"
  for empty in tmp dev/shm; do mount -t tmpfs tmpfs "$root/$empty"; done
  mount -t tmpfs -o mode=755 tmpfs "$root/run"
  mkdir "$root/run/sshd" "$root/run/node"
  cp key "$root/run/sshd.key"
  install -m 644 authorized_keys "$root/run/sshd.authorized"
  cd "$root"
  pivot_root . run/node
  umount -l /run/node

  hostname "$name"
  echo "127.0.0.1 localhost $name" >/etc/hosts
  # cloud-init never runs here, and rscaler would wait for it.
  rm -f /usr/bin/cloud-init
  id "$login" >/dev/null 2>&1 || useradd --create-home --no-user-group --shell /bin/sh "$login"
  usermod --password '*' "$login"
  echo "$login ALL=(ALL) NOPASSWD: ALL" >>/etc/sudoers
  exec "$sshd" -D -e -f /dev/null -h /run/sshd.key -o AuthorizedKeysFile=/run/sshd.authorized \
      -o AuthenticationMethods=publickey -o 'Subsystem=sftp internal-sftp'
  END
  # With its own session and none of this script's files, the host outlives the SSH command.
  umask 022
  setsid --fork env -i PATH="$PATH" nsenter --net="/run/netns/$RSCALER_TOKEN" \
      unshare --mount --uts --ipc --pid --fork sh boot "$RSCALER_MACHINE" "$LOGIN" </dev/null >log 2>&1 9>&-
  for _ in $(seq 300); do
      if grep -qs 'Server listening' log; then exit 0; fi
      sleep 0.1
  done
  cat log >&2
  exit 1
list: |
  set -eu
  machines=/run/rscaler-machines
  mkdir -p "$machines"
  exec 9>"$machines/lock"
  flock 9
  comma=''
  printf '['
  for machine in "$machines/$RSCALER_OWNER"/*; do
      [ -d "$machine" ] || continue
      token=${machine##*/}
      printf '%s{"id": "%s", "token": "%s", ' "$comma" "$token" "$token"
      processes=''
      [ ! -e "/run/netns/$token" ] || processes=$(ip netns pids "$token")
      if [ -n "$processes" ]; then
          printf '"address": "%s", "host_keys": ["%s"]}' "$(cat "$machine/address")" "$(cut -d' ' -f1,2 "$machine/key.pub")"
      else
          printf '"state": "stopped"}'
      fi
      comma=', '
  done
  echo ']'
delete: |
  set -eu
  machines=/run/rscaler-machines
  machine=$machines/$RSCALER_OWNER/${RSCALER_ID:?}
  [ -d "$machine" ] || exit 0
  exec 9>"$machines/lock"
  flock 9
  if [ -e "/run/netns/$RSCALER_ID" ]; then
      for process in $(ip netns pids "$RSCALER_ID"); do kill -s KILL "$process" 2>/dev/null || true; done
      # The kernel would delete the link only later, and the next host may need its name.
      ip -n "$RSCALER_ID" link delete eth0 2>/dev/null || true
      ip netns delete "$RSCALER_ID"
  fi
  rm -rf "$machine"
