kind: counter
name: spring-boot
description: Requests, errors, latency and connection pools of the Spring Boot applications that were named, from Actuator.
labels: {pack: spring-boot}
clusters: ["*"]
type: ssh
parse: metrics
interval: 30s
timeout: 25s
script: |
  # Finds a service on this host, and measures it.
  programs=''
  #include servers/find.sh spring-boot.sh servers/host.sh servers/report.sh servers/sockets.sh servers/tls.sh http.sh
  #include servers/named.sh servers/memory.sh servers/containers.sh servers/main.sh
---
kind: trigger
name: spring-boot-down
x-measures: The application answers | yes/no
description: A Spring Boot application has stopped, or has not answered for a minute.
labels: {pack: spring-boot, suggestion: spring-boot-down, severity: critical}
clusters: ["*"]
expr: max by (node, cluster, job, server, name, container) (service_info and on (node, job, server) spring_boot_up == 0)
interval: 30s
for: 1m
annotations:
  summary: '{{ with printf "rscaler_service_status{node=%q,job=%q,server=%q,state=\"down\"}" $labels.node $labels.job $labels.server | query }}{{ . | first | label "reason" }}{{ else }}Spring Boot {{ $labels.server }} is down{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # What systemd knows of it
      #include evidence/server.sh
---
kind: trigger
name: spring-boot-errors
x-measures: Answers with the status 5xx | %
description: More than 5 % of an application's answers have had the status 5xx for 5 minutes.
labels: {pack: spring-boot, suggestion: spring-boot-errors, severity: warning}
clusters: ["*"]
expr: |-
  100 * sum without (outcome) (rate(http_server_requests_seconds_count{outcome="SERVER_ERROR"}[5m]))
    / (sum without (outcome) (rate(http_server_requests_seconds_count[5m])) > 0.1) > 5
    and on (node, job, server) spring_boot_up
interval: 30s
for: 5m
annotations:
  summary: '{{ printf "%.0f" $value }} % of the answers of Spring Boot {{ $labels.server }} are errors'
---
kind: trigger
name: spring-boot-latency
x-measures: Mean time of a request | s
description: An application's requests have taken more than a second on average for 5 minutes.
labels: {pack: spring-boot, suggestion: spring-boot-latency, severity: warning}
clusters: ["*"]
expr: |-
  sum without (outcome) (rate(http_server_requests_seconds_sum[5m]))
    / (sum without (outcome) (rate(http_server_requests_seconds_count[5m])) > 0.1) > 1
    and on (node, job, server) spring_boot_up
interval: 30s
for: 5m
annotations:
  summary: 'Spring Boot {{ $labels.server }} takes {{ printf "%.1f" $value }} s for a request, on average'
---
kind: trigger
name: spring-boot-pool
x-measures: The pool's connections in use or awaited | %
description: More than 90 % of a pool's connections have been in use or waited for, for 5 minutes.
labels: {pack: spring-boot, suggestion: spring-boot-pool, severity: warning}
clusters: ["*"]
expr: |-
  $pool > 90
    and on (node, job, server) spring_boot_up
interval: 30s
for: 5m
annotations:
  summary: 'Spring Boot {{ $labels.server }} needs {{ printf "%.0f" $value }} % of the connections of its pool {{ $labels.pool }}{{ $labels.name }}'
---
kind: dashboard
name: spring-boot
title: Spring Boot
labels: {pack: spring-boot}
range: 6h
variables:
  - {name: node, title: Hosts, label: node, of: 'spring_boot_up', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: graph
        title: Up
        draw: states
        mappings: [{to: 0, text: down, color: red}, {from: 1, text: up, color: green}]
        queries:
          - expr: spring_boot_up{node=~"$node"}
            legend: "{{node}} {{server}}"
      - type: graph
        title: Requests
        unit: /s
        queries:
          - expr: sum without (outcome) (rate(http_server_requests_seconds_count{node=~"$node", server!=""}[$__rate_interval]))
            legend: "{{node}} {{server}}"
      - type: graph
        title: Errors
        unit: "%"
        queries:
          - expr: >-
              100 * sum without (outcome) (rate(http_server_requests_seconds_count{node=~"$node", server!="", outcome="SERVER_ERROR"}[$__rate_interval]))
              / (sum without (outcome) (rate(http_server_requests_seconds_count{node=~"$node", server!=""}[$__rate_interval])) > 0)
            legend: "{{node}} {{server}}"
      - type: graph
        title: Latency
        unit: s
        queries:
          - expr: >-
              sum without (outcome) (rate(http_server_requests_seconds_sum{node=~"$node", server!=""}[$__rate_interval]))
              / (sum without (outcome) (rate(http_server_requests_seconds_count{node=~"$node", server!=""}[$__rate_interval])) > 0)
            legend: "{{node}} {{server}}"
      - type: graph
        title: Slowest request
        unit: s
        queries:
          - expr: http_server_requests_seconds_max{node=~"$node", server!=""}
            legend: "{{node}} {{server}}"
      - type: graph
        title: Pool
        unit: "%"
        queries:
          - expr: >-
              100 * ((hikaricp_connections_active{node=~"$node"} + hikaricp_connections_pending{node=~"$node"}) / (hikaricp_connections_max{node=~"$node"} > 0)
              or on (node, job, server) jdbc_connections_active{node=~"$node"} / (jdbc_connections_max{node=~"$node"} > 0))
            legend: "{{node}} {{server}} {{pool}}{{name}}"
      - type: graph
        title: Timeouts of the pool
        unit: /s
        queries:
          - expr: rate(hikaricp_connections_timeout_total{node=~"$node"}[$__rate_interval])
            legend: "{{node}} {{server}} {{pool}}"
      - type: graph
        title: Uptime
        unit: s
        queries:
          - expr: process_uptime_seconds{node=~"$node", server!=""}
            legend: "{{node}} {{server}}"
