kind: counter
name: updates
description: Pending updates of apt, dnf or yum, and whether the host needs a reboot.
labels: {pack: updates}
clusters: ["*"]
type: ssh
parse: metrics
interval: 1h
timeout: 1m
script: |
  # Finds a service on this host, and measures it.
  #include updates.sh
---
kind: trigger
name: updates-security
x-measures: Pending security updates
description: Security updates have been pending for two days.
labels: {pack: updates, suggestion: updates-security, severity: warning}
clusters: ["*"]
expr: node_security_updates_pending > 0
interval: 5m
for: 2d
annotations:
  summary: '{{ if eq $value 1.0 }}a security update is{{ else }}{{ $value }} security updates are{{ end }} pending'
steps:
  - evidence: true
    target: firing-node
    script: |
      # The pending security updates
      set +e
      only_names=1
      #include evidence/options.sh updates.sh
---
kind: trigger
name: updates-reboot
x-measures: A reboot is needed | yes/no
description: A host has needed a reboot for a day.
labels: {pack: updates, suggestion: updates-reboot, severity: info}
clusters: ["*"]
expr: node_reboot_required == 1
interval: 5m
for: 1d
annotations:
  summary: 'it needs a reboot to use its updates'
steps:
  - evidence: true
    target: firing-node
    script: |
      # Why it needs a reboot
      echo "The running kernel is $(uname -r)."
      cat /run/reboot-required.pkgs 2>/dev/null || (cd /boot && ls -t vmlinuz-*) 2>/dev/null || true
---
kind: trigger
name: updates-unknown
x-measures: Age of the lists of packages | s
description: The lists of packages have not changed for 14 days, so newer updates are not known.
labels: {pack: updates, suggestion: updates-unknown, severity: warning}
clusters: ["*"]
expr: time() - node_package_lists_timestamp_seconds > 14 * 86400
interval: 5m
for: 1h
annotations:
  summary: 'its lists of packages are {{ $value | humanizeDuration }} old: run apt-get update or dnf makecache daily'
---
kind: dashboard
name: updates
title: Updates
labels: {pack: updates}
range: 30d
variables:
  - {name: node, title: Hosts, label: node, of: 'node_updates_pending', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: table
        title: Hosts
        at: {x: 0, y: 0, w: 24, h: 10}
        join: [node]
        queries:
          - expr: node_security_updates_pending{node=~"$node"}
          - expr: node_updates_pending{node=~"$node"}
          - expr: node_reboot_required{node=~"$node"}
          - expr: node_package_lists_timestamp_seconds{node=~"$node"}
        columns:
          - {label: node, name: Host}
          - {query: 1, name: Security updates, sort: descending}
          - {query: 2, name: All updates}
          - {query: 3, name: Needs a reboot}
          - {query: 4, name: Lists changed, unit: ago}
          - {pattern: ".*", hidden: true}
      - type: graph
        title: Pending security updates
        queries:
          - expr: node_security_updates_pending{node=~"$node"}
            legend: "{{node}}"
