# `node_filesystem_duplicate` leaves out the further places at which a file system is mounted.
kind: counter
name: linux
description: CPU, memory, disks and network, read over SSH.
labels: {}
clusters: ["*"]
type: linux
interval: 10s
collect: [vmstat]
---
kind: trigger
name: host-down
x-title: Host down
x-measures: Answers over SSH | yes/no
description: A host has not answered over SSH for 2 minutes.
labels: {suggestion: host-down, severity: critical}
clusters: ["*"]
expr: max by (node, cluster) (up and on (job) rscaler_counter_info{type='linux'}) == 0
interval: 15s
for: 2m
annotations:
  summary: 'no answer over SSH{{ with printf "rscaler_check_failure{node=%q} and on (job) rscaler_counter_info{type=''linux''}" $labels.node | query }}: {{ . | first | label "reason" }}{{ end }}'
---
kind: trigger
name: disk-filling
x-title: Disk filling
x-measures: Disk space used | %
description: A file system has been more than 90 % full for 5 minutes.
labels: {suggestion: disk-filling, severity: warning}
clusters: ["*"]
# Not the measure `disk`: an alert must not end because its disk has become read-only.
expr: |-
  $filesystem > 90
    unless on (node, mountpoint) node_filesystem_duplicate
interval: 30s
for: 5m
annotations:
  summary: '{{ $labels.mountpoint }} is {{ printf "%.0f" $value }} % full{{ with printf "node_filesystem_avail_bytes{node=%q,mountpoint=%q}" $labels.node $labels.mountpoint | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}'
steps:
  - evidence: true
    script: |
      # The largest directories
      #include evidence/options.sh evidence/sudo.sh evidence/disk.sh
---
kind: trigger
name: memory
x-title: Memory running out
x-measures: Memory | %
description: More than 90 % of a host's memory has been in use for 5 minutes.
labels: {suggestion: memory, severity: warning}
clusters: ["*"]
expr: |-
  $memory > 90
interval: 30s
for: 5m
annotations:
  summary: '{{ printf "%.0f" $value }} % of the memory is in use{{ with printf "node_memory_MemTotal_bytes{node=%q} * (1 - %.6f / 100)" $labels.node $value | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}'
steps:
  - evidence: true
    script: |
      # The largest programs
      #include evidence/options.sh evidence/sudo.sh evidence/programs.sh
      programs memory
---
kind: trigger
name: disk-full
x-title: Disk full
x-measures: Disk space used | %
description: A file system has been more than 98 % full for a minute.
labels: {suggestion: disk-full, severity: critical}
clusters: ["*"]
expr: |-
  $filesystem > 98
    unless on (node, mountpoint) node_filesystem_duplicate
interval: 30s
for: 1m
annotations:
  summary: '{{ $labels.mountpoint }} is full{{ with printf "node_filesystem_avail_bytes{node=%q,mountpoint=%q}" $labels.node $labels.mountpoint | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}'
steps:
  - evidence: true
    script: |
      # The largest directories
      #include evidence/options.sh evidence/sudo.sh evidence/disk.sh
---
kind: trigger
name: disk-trend
x-title: Disk full soon
x-measures: Time until the disk is full | s; Disk space left | bytes
description: At the pace of the last hour, a file system that is half full will be full within 6 hours.
labels: {suggestion: disk-trend, severity: warning}
clusters: ["*"]
expr: |-
  floor(node_filesystem_avail_bytes / (-deriv(node_filesystem_avail_bytes[1h]) > 0)) < 6 * 3600
    and node_filesystem_avail_bytes < node_filesystem_size_bytes / 2
    unless on (node, mountpoint) node_filesystem_duplicate
interval: 5m
for: 15m
annotations:
  summary: '{{ $labels.mountpoint }} will be full in {{ $value | humanizeDuration }}{{ with printf "node_filesystem_avail_bytes{node=%q,mountpoint=%q}" $labels.node $labels.mountpoint | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}'
steps:
  - evidence: true
    script: |
      # The largest directories
      #include evidence/options.sh evidence/sudo.sh evidence/disk.sh
---
kind: trigger
name: inodes
x-title: Inodes running out
x-measures: Inodes used | %
description: More than 90 % of the inodes of a file system have been in use for 5 minutes. Without one, no file can be made.
labels: {suggestion: inodes, severity: warning}
clusters: ["*"]
expr: |-
  100 * (1 - node_filesystem_files_free{fstype!~"iso9660|udf|squashfs|erofs|cramfs"} / (node_filesystem_files > 0)) > 90
    unless on (node, mountpoint) node_filesystem_duplicate
interval: 30s
for: 5m
annotations:
  summary: '{{ $labels.mountpoint }} has used {{ printf "%.0f" $value }} % of its inodes'
---
kind: trigger
name: read-only
x-title: Disk read-only
x-measures: The file system is read-only | yes/no
description: A file system that could be written has become read-only. The kernel does that after errors of the disk.
labels: {suggestion: read-only, severity: critical}
clusters: ["*"]
# Only a mount that was writable shortly before the alert began counts.
expr: |-
  node_filesystem_readonly == 1
    and on (node, mountpoint) (min_over_time(node_filesystem_readonly[10m]) == 0 or ALERTS{alertname="read-only"})
interval: 30s
for: 1m
annotations:
  summary: '{{ $labels.mountpoint }} on {{ $labels.device }} has become read-only'
---
kind: trigger
name: dead-mount
x-title: Mount not answering
x-measures: The file system does not answer | yes/no
description: A file system has not answered for 5 minutes. Programs that use it may hang.
labels: {suggestion: dead-mount, severity: warning}
clusters: ["*"]
expr: |-
  node_filesystem_device_error == 1
    and on (node, mountpoint) (min_over_time(node_filesystem_device_error[10m]) == 0 or ALERTS{alertname="dead-mount"})
interval: 30s
for: 5m
annotations:
  summary: '{{ $labels.mountpoint }} on {{ $labels.device }} does not answer'
---
kind: trigger
name: oom-kill
x-title: Process killed for memory
x-measures: Processes killed for memory in 15 minutes
x-needs: vmstat
description: The kernel has killed a process for want of memory.
labels: {suggestion: oom-kill, severity: warning}
clusters: ["*"]
# The pack `containers` reports the kills of containers, and counts the others. It gets a minute to see a kill.
expr: |-
  round(increase(node_vmstat_oom_kill[15m])) > 0
    unless on (node) (
      max by (node) (last_over_time(container_seen_oom_kills[15m])) >= max by (node) (node_vmstat_oom_kill offset 1m)
      and on (node) last_over_time(container_other_oom_kills_total[15m] offset 1m)
      unless on (node) changes(container_other_oom_kills_total[15m]) > 0)
interval: 30s
for: 0s
annotations:
  summary: the kernel has killed {{ if eq $value 1.0 }}a process{{ else }}{{ $value }} processes{{ end }} for want of memory in the last 15 minutes
steps:
  - evidence: true
    script: |
      # What was killed, and the largest programs
      #include evidence/options.sh evidence/sudo.sh evidence/programs.sh evidence/journal.sh evidence/oom.sh
---
kind: trigger
name: failed-unit
x-title: Unit failed
x-measures: The unit has failed | yes/no
description: A unit of systemd has failed, and has not been restarted for 2 minutes.
labels: {suggestion: failed-unit, severity: warning}
clusters: ["*"]
expr: |-
  node_systemd_unit_state{state="failed"} == 1 and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 2m
annotations:
  summary: '{{ $labels.name }} has failed: see `journalctl -u {{ $labels.name }}`'
steps:
  - evidence: true
    script: |
      # The unit's last journal lines
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/unit.sh
---
kind: trigger
name: not-running
x-title: Service not running
x-measures: The unit is running | yes/no; Running processes
description: One of the `units` or `processes` of the counter of type linux has not been running for 2 minutes.
labels: {suggestion: not-running, severity: critical}
clusters: ["*"]
expr: |-
  (node_systemd_unit_state{state="active"} == 0 unless on (node, name) node_systemd_unit_excused
    or namedprocess_namegroup_num_procs == 0) and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 2m
annotations:
  summary: '{{ $labels.name }}{{ $labels.groupname }} is not running'
steps:
  - evidence: true
    script: |
      # The unit's last journal lines
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/unit.sh
---
kind: trigger
name: crash-loop
x-title: Service keeps crashing
x-measures: The service keeps restarting | yes/no
description: systemd restarts a service again and again, so that it never counts as failed.
labels: {suggestion: crash-loop, severity: warning}
clusters: ["*"]
expr: node_systemd_unit_problem{problem="restarting"} == 1 and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 1m
annotations:
  summary: '{{ $labels.name }} keeps restarting{{ with printf "node_systemd_service_restart_total{node=%q,name=%q}" $labels.node $labels.name | query }} (restarts so far: {{ . | first | value }}){{ end }}'
steps:
  - evidence: true
    script: |
      # The unit's last journal lines
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/unit.sh
---
kind: trigger
name: failed-job
x-title: Timer's job failed
x-measures: The timer's job has failed | yes/no
description: A service that a timer starts has failed, and has not succeeded since.
labels: {suggestion: failed-job, severity: warning}
clusters: ["*"]
expr: node_systemd_unit_problem{problem="job-failed"} == 1 and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 2m
annotations:
  summary: the last run of {{ $labels.name }} has failed
steps:
  - evidence: true
    script: |
      # The unit's last journal lines
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/unit.sh
---
kind: trigger
name: stopped-unit
x-title: Enabled unit stopped
x-measures: The enabled unit has stopped | yes/no
description: 'An enabled service or timer has not been running for 5 minutes: it has exited, was stopped, or needs a unit that has failed.'
labels: {suggestion: stopped-unit, severity: warning}
clusters: ["*"]
expr: |-
  node_systemd_unit_problem{problem="stopped"} == 1 and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 5m
annotations:
  summary: '{{ $labels.name }} is enabled, but not running: start it, or disable it'
steps:
  - evidence: true
    script: |
      # The unit's last journal lines
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/unit.sh
---
kind: trigger
name: log-matches
x-title: Matches in a log
x-measures: Matching lines in 5 minutes
description: One of the `logs` of the counter of type linux has had matching lines in the last 5 minutes.
labels: {suggestion: log-matches, severity: warning}
clusters: ["*"]
# `increase` would estimate, and miss the lines from a time without readings. The evidence opens the file that a label
# names, so the labels must be the counter's own.
expr: |-
  node_log_matches_total
    - (last_over_time(node_log_matches_total[1h] offset 5m) or min_over_time(node_log_matches_total[5m])) > 0
    and on (job, log, file, unit, match) rscaler_log_info and on (node) (up and on (job) rscaler_counter_info{type='linux'})
interval: 30s
for: 0s
annotations:
  summary: the log {{ $labels.log }} has {{ $value }} new {{ if eq $value 1.0 }}match{{ else }}matches{{ end }}
steps:
  - evidence: true
    script: |
      # The last matches, the newest first
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/log.sh
---
kind: trigger
name: clock
x-title: Clock wrong
x-measures: Error of the clock | s
description: The clock of a host has differed from that of the control plane by more than 20 seconds for 10 minutes.
labels: {suggestion: clock, severity: warning}
clusters: ["*"]
expr: round(abs(node_time_seconds - timestamp(node_time_seconds))) > 20
interval: 30s
for: 10m
annotations:
  summary: the clock is wrong by {{ $value | humanizeDuration }}
---
kind: trigger
name: reboot
x-title: Host rebooted
x-measures: Time since the boot | s
description: A host that was known before has started within the last 10 minutes, and nobody had planned that.
labels: {suggestion: reboot, severity: info}
clusters: ["*"]
expr: |-
  round(node_time_seconds - node_boot_time_seconds) < 600 and on (node) (up offset 10m and on (job) rscaler_counter_info{type='linux'})
    unless on (node) rscaler_planned_reboot
interval: 30s
for: 0s
annotations:
  summary: it has started {{ $value | humanizeDuration }} ago
---
kind: trigger
name: cpu
x-title: CPU saturated
x-measures: CPU over 2m | %
description: The processors of a host have been more than 95 % busy for 30 minutes.
labels: {suggestion: cpu, severity: warning}
clusters: ["*"]
expr: |-
  $cpu > 95
interval: 1m
for: 30m
annotations:
  summary: the processors are {{ printf "%.0f" $value }} % busy
steps:
  - evidence: true
    script: |
      # The busiest programs
      #include evidence/options.sh evidence/sudo.sh evidence/programs.sh
      programs cpu
---
kind: trigger
name: open-files
x-title: Open files running out
x-measures: Open files, of the kernel's limit | %
description: More than 90 % of the files that a host's kernel allows have been open for 5 minutes.
labels: {suggestion: open-files, severity: warning}
clusters: ["*"]
expr: 100 * node_filefd_allocated / (node_filefd_maximum > 0) > 90
interval: 30s
for: 5m
annotations:
  summary: '{{ printf "%.0f" $value }} % of the files that fs.file-max allows are open'
---
kind: trigger
name: network-errors
x-title: Network errors
x-measures: Received packets with errors | %
description: More than 1 % of the packets that a network device receives have had errors for 15 minutes.
labels: {suggestion: network-errors, severity: warning}
clusters: ["*"]
expr: 100 * rate(node_network_receive_errs_total[5m]) / (rate(node_network_receive_packets_total[5m]) > 1) > 1
interval: 1m
for: 15m
annotations:
  summary: '{{ printf "%.1f" $value }} % of the packets on {{ $labels.device }} arrive with errors'
