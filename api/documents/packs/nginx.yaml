kind: counter
name: nginx
description: Requests and connections of nginx, from its status page.
labels: {pack: nginx}
clusters: ["*"]
type: ssh
parse: metrics
interval: 30s
timeout: 25s
script: |
  # Finds a service on this host, and measures it.
  programs='nginx|openresty'
  #include servers/find.sh nginx.sh servers/host.sh servers/report.sh servers/sockets.sh servers/tls.sh http.sh
  #include servers/named.sh servers/memory.sh servers/containers.sh servers/aliases.sh servers/main.sh
---
kind: trigger
name: nginx-down
x-measures: nginx answers | yes/no
description: A server of nginx has stopped, or has not answered for a minute.
labels: {pack: nginx, suggestion: nginx-down, severity: critical}
clusters: ["*"]
expr: max by (node, cluster, job, server, name, container) (service_info and on (node, job, server) nginx_up == 0)
interval: 30s
for: 1m
annotations:
  summary: '{{ with printf "rscaler_service_status{node=%q,job=%q,server=%q,state=\"down\"}" $labels.node $labels.job $labels.server | query }}{{ . | first | label "reason" }}{{ else }}nginx {{ $labels.server }} is down{{ end }}'
steps:
  - evidence: true
    target: firing-node
    script: |
      # What systemd knows of it
      #include evidence/server.sh
---
kind: trigger
name: nginx-drops
x-measures: Connections dropped in 5 minutes
description: nginx has dropped connections in the last 5 minutes, usually for want of worker_connections.
labels: {pack: nginx, suggestion: nginx-drops, severity: warning}
clusters: ["*"]
expr: |-
  (nginx_connections_accepted - nginx_connections_handled)
    - (nginx_connections_accepted offset 5m - nginx_connections_handled offset 5m) > 0
interval: 30s
for: 2m
annotations:
  summary: 'nginx has dropped {{ $value }} connections in 5 minutes: raise worker_connections in {{ $labels.server }}'
---
kind: dashboard
name: nginx
title: nginx
labels: {pack: nginx}
range: 6h
variables:
  - {name: node, title: Hosts, label: node, of: 'nginx_up', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: graph
        title: Up
        draw: states
        mappings: [{to: 0, text: down, color: red}, {from: 1, text: up, color: green}]
        queries:
          - expr: nginx_up{node=~"$node"}
            legend: "{{node}} {{server}}"
      - type: graph
        title: Requests
        unit: /s
        queries:
          - expr: rate(nginx_http_requests_total{node=~"$node"}[$__rate_interval])
            legend: "{{node}}"
      - type: graph
        title: Open connections
        queries:
          - expr: nginx_connections_reading{node=~"$node"}
            legend: "{{node}} reading"
          - expr: nginx_connections_writing{node=~"$node"}
            legend: "{{node}} writing"
          - expr: nginx_connections_waiting{node=~"$node"}
            legend: "{{node}} waiting"
      - type: graph
        title: New connections
        unit: /s
        queries:
          - expr: rate(nginx_connections_accepted{node=~"$node"}[$__rate_interval])
            legend: "{{node}} accepted"
          - expr: rate(nginx_connections_handled{node=~"$node"}[$__rate_interval])
            legend: "{{node}} handled"
