kind: counter
name: haproxy
description: Frontends, backends and servers of HAProxy, from its stats socket.
labels: {pack: haproxy}
clusters: ["*"]
type: ssh
parse: metrics
interval: 30s
timeout: 25s
script: |
  # Finds a service on this host, and measures it.
  programs=haproxy
  #include servers/find.sh haproxy.sh servers/host.sh servers/report.sh servers/sockets.sh servers/tls.sh http.sh
  #include servers/named.sh servers/memory.sh servers/containers.sh servers/aliases.sh servers/main.sh
---
kind: trigger
name: haproxy-down
x-measures: HAProxy answers | yes/no
description: A server of HAProxy has stopped, or has not answered for a minute.
labels: {pack: haproxy, suggestion: haproxy-down, severity: critical}
clusters: ["*"]
expr: max by (node, cluster, job, config, name, container) (service_info and on (node, job, config) haproxy_up == 0)
interval: 30s
for: 1m
annotations:
  summary: '{{ with printf "rscaler_service_status{node=%q,job=%q,server=%q,state=\"down\"}" $labels.node $labels.job $labels.config | query }}{{ . | first | label "reason" }}{{ else }}HAProxy {{ $labels.config }} is down{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # What systemd knows of it
      #include evidence/server.sh
---
kind: trigger
name: haproxy-backend-down
x-measures: The backend is down | yes/no
description: A backend has had no server for a minute.
labels: {pack: haproxy, suggestion: haproxy-backend-down, severity: critical}
clusters: ["*"]
expr: haproxy_backend_status{state="DOWN"} == 1
interval: 30s
for: 1m
annotations:
  summary: 'backend {{ $labels.proxy }} of HAProxy has no server left'
---
kind: trigger
name: haproxy-server-down
x-measures: The backend's server is down | yes/no
description: A server has failed its health checks for 2 minutes, while its backend has others.
labels: {pack: haproxy, suggestion: haproxy-server-down, severity: warning}
clusters: ["*"]
expr: |-
  haproxy_server_status{state="DOWN"} == 1
    unless on (node, proxy, server) (
      haproxy_server_status{state="DOWN"} and on (node, job, config, proxy) haproxy_backend_status{state="DOWN"} == 1
      unless on (node, proxy, server) ALERTS{pack="haproxy", alertstate="firing"})
interval: 30s
for: 2m
annotations:
  summary: 'server {{ $labels.server }} of backend {{ $labels.proxy }} is down'
---
kind: trigger
name: haproxy-errors
x-measures: Answers with the status 5xx | %
description: More than 5 % of a backend's answers have had the status 5xx for 5 minutes.
labels: {pack: haproxy, suggestion: haproxy-errors, severity: warning}
clusters: ["*"]
expr: |-
  100 * sum without (code) (rate(haproxy_backend_http_responses_total{code="5xx"}[5m]))
    / (sum without (code) (rate(haproxy_backend_http_responses_total[5m])) > 0.1) > 5
    unless on (node, job, config, proxy) max_over_time(haproxy_backend_status{state="DOWN"}[5m]) == 1
interval: 30s
for: 5m
annotations:
  summary: '{{ printf "%.0f" $value }} % of the answers of backend {{ $labels.proxy }} are errors'
---
kind: trigger
name: haproxy-connections
x-measures: Connections in use | %
description: More than 90 % of maxconn has been in use for 5 minutes.
labels: {pack: haproxy, suggestion: haproxy-connections, severity: warning}
clusters: ["*"]
expr: 100 * haproxy_process_current_connections / haproxy_process_max_connections > 90
interval: 30s
for: 5m
annotations:
  summary: 'HAProxy uses {{ printf "%.0f" $value }} % of its connections'
---
kind: dashboard
name: haproxy
title: HAProxy
labels: {pack: haproxy}
range: 6h
variables:
  - {name: node, title: Hosts, label: node, of: 'haproxy_up', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: graph
        title: Up
        draw: states
        mappings: [{to: 0, text: down, color: red}, {from: 1, text: up, color: green}]
        queries:
          - expr: haproxy_up{node=~"$node"}
            legend: "{{node}} {{config}}"
      - type: graph
        title: Servers in service
        queries:
          - expr: haproxy_backend_active_servers{node=~"$node"}
            legend: "{{node}} {{proxy}}"
      - type: graph
        title: Answers
        unit: /s
        queries:
          - expr: sum by (node, code) (rate(haproxy_frontend_http_responses_total{node=~"$node"}[$__rate_interval]))
            legend: "{{node}} {{code}}"
      - type: graph
        title: Sessions
        queries:
          - expr: haproxy_frontend_current_sessions{node=~"$node"}
            legend: "{{node}} {{proxy}}"
      - type: graph
        title: Queue
        queries:
          - expr: haproxy_backend_current_queue{node=~"$node"}
            legend: "{{node}} {{proxy}}"
      - type: graph
        title: Response time
        unit: s
        queries:
          - expr: haproxy_backend_response_time_average_seconds{node=~"$node"}
            legend: "{{node}} {{proxy}}"
