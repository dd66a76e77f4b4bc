kind: counter
name: containers
description: The state, health and restarts of the containers of Docker and Podman.
labels: {pack: containers}
clusters: ["*"]
type: ssh
parse: metrics
interval: 30s
timeout: 28s
script: |
  # Finds a service on this host, and measures it.
  #include evidence/sudo.sh evidence/container.sh containers.sh
---
kind: trigger
name: containers-stopped
x-measures: The container has stopped | yes/no
description: A container that should run has not been running for a minute.
labels: {pack: containers, suggestion: containers-stopped, severity: critical}
clusters: ["*"]
expr: max by (node, cluster, job, engine, name, unit) (container_stopped) == 1
interval: 30s
for: 1m
annotations:
  summary: 'container {{ $labels.name }} {{ with printf "container_exit_info{node=%q,engine=%q,name=%q}" $labels.node $labels.engine $labels.name | query }}{{ . | first | label "reason" }}{{ else }}has stopped{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # The container's last lines, the newest first
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/container.sh
      show_container
---
kind: trigger
name: containers-restarting
x-measures: Recent exits of the container; Restarts of the container in 10 minutes
description: A container that should run has ended three times within 10 minutes, and was started again.
labels: {pack: containers, suggestion: containers-restarting, severity: critical}
clusters: ["*"]
expr: |-
  max by (node, cluster, job, engine, name, unit) (container_recent_exits >= 3 or round(increase(container_restarts_total[10m])) >= 3)
    and on (node, job, engine, name) container_recent_exits
    unless on (node, job, engine, name) container_stopped == 1
interval: 30s
for: 1m
annotations:
  summary: 'container {{ $labels.name }} keeps restarting{{ with printf "container_exit_info{node=%q,engine=%q,name=%q}" $labels.node $labels.engine $labels.name | query }}: it {{ . | first | label "reason" }}{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # The container's last lines, the newest first
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/container.sh
      show_container
---
kind: trigger
name: containers-unhealthy
x-measures: The container is healthy | yes/no
description: The health check of a running container has called it unhealthy for a minute.
labels: {pack: containers, suggestion: containers-unhealthy, severity: warning}
clusters: ["*"]
expr: |-
  max by (node, cluster, job, engine, name, unit) (container_health_state) == 0
    unless on (node, job, engine, name) container_recent_exits >= 3
interval: 30s
for: 1m
annotations:
  summary: 'container {{ $labels.name }} is unhealthy'
steps:
  - evidence: true
    target: firing-node
    script: |
      # The container's last lines, the newest first
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/container.sh
      show_container
---
kind: trigger
name: containers-memory
x-measures: Killed for memory in the last 10 minutes | yes/no
description: The kernel has killed a container, or a process in it, for want of memory.
labels: {pack: containers, suggestion: containers-memory, severity: warning}
clusters: ["*"]
# If the container stays stopped or keeps restarting, that alert names the memory. One that was already sent goes on.
expr: |-
  max by (node, cluster, job, engine, name, unit) (max_over_time(container_oom_killed[10m])) == 1
    unless on (node, job, engine, name) (
      (last_over_time(container_exit_info{state="stopped", reason=~".*memory"}[15m])
        or max_over_time(container_recent_exits[15m]) >= 3 or round(increase(container_restarts_total[15m])) >= 3)
      unless on (node, job, engine, name) ALERTS{alertname="containers-memory", alertstate="firing"})
interval: 30s
for: 1m
annotations:
  summary: 'container {{ $labels.name }} {{ with printf "last_over_time(container_exit_info{node=%q,engine=%q,name=%q,reason=~\".*memory\"}[15m])" $labels.node $labels.engine $labels.name | query }}{{ . | first | label "reason" }}{{ else }}was killed for memory{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # The container's last lines, the newest first
      #include evidence/options.sh evidence/sudo.sh evidence/journal.sh evidence/container.sh
      show_container
---
kind: dashboard
name: containers
title: Containers
labels: {pack: containers}
range: 6h
variables:
  - {name: node, title: Hosts, label: node, of: 'container_engine_up', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: graph
        title: State
        draw: states
        mappings: [{to: -1, text: stopped, color: red}, {from: 0, to: 0, text: not running, color: gray}, {from: 1, text: running, color: green}]
        queries:
          - expr: container_running{node=~"$node"} - container_stopped{node=~"$node"}
            legend: "{{node}} {{name}}"
      - type: graph
        title: Health
        draw: states
        mappings: [{to: 0, text: unhealthy, color: red}, {from: 1, text: healthy, color: green}]
        queries:
          - expr: container_health_state{node=~"$node"}
            legend: "{{node}} {{name}}"
      - type: graph
        title: Exits within 10 minutes
        queries:
          - expr: container_recent_exits{node=~"$node"}
            legend: "{{node}} {{name}}"
      - type: graph
        title: Killed for memory
        queries:
          - expr: container_oom_killed{node=~"$node"}
            legend: "{{node}} {{name}}"
      - type: graph
        title: Running for
        unit: s
        queries:
          - expr: time() - container_start_time_seconds{node=~"$node"}
            legend: "{{node}} {{name}}"
      - type: graph
        title: Engines
        draw: states
        mappings: [{to: 0, text: down, color: red}, {from: 1, text: up, color: green}]
        queries:
          - expr: container_engine_up{node=~"$node"}
            legend: "{{node}} {{engine}}"
  # The counter of type linux stores what containers use.
  - panels:
      - type: graph
        title: Processors in use
        queries:
          - expr: rate(node_cgroup_cpu_seconds_total{node=~"$node", kind="container"}[$__rate_interval])
            legend: "{{node}} {{name}}"
      - type: graph
        title: Memory
        unit: bytes
        queries:
          - expr: node_cgroup_memory_bytes{node=~"$node", kind="container"}
            legend: "{{node}} {{name}} used"
          - expr: container_spec_memory_limit_bytes{node=~"$node"}
            legend: "{{node}} {{name}} limit"
