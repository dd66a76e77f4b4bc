kind: counter
name: certificates
description: When the certificates of a host's TLS ports end. The file ~/.rscaler/tls-ports on a host names further ports.
labels: {pack: certificates}
clusters: ["*"]
type: ssh
parse: metrics
interval: 10m
timeout: 28s
script: |
  # Finds a service on this host, and measures it.
  #include certificates.sh
---
kind: trigger
name: certificates-ending
x-measures: Time until the certificate ends | s
description: A certificate ends within 14 days, and is in the last quarter of its life. Those that renew themselves do so earlier.
labels: {pack: certificates, suggestion: certificates-ending, severity: warning}
clusters: ["*"]
# If the start of a certificate is not known, a renewal in the last five days shows that its life is short.
# Both triggers leave out what a database's pack gives for a port that this pack reads too.
expr: |-
  ssl_cert_not_after - time() < 14 * 86400
    unless ssl_cert_not_after - time() > (ssl_cert_not_after - ssl_cert_not_before) / 4
    unless (ssl_cert_not_after > time() + 86400 > last_over_time(ssl_cert_not_after[6h] offset 5d) unless ssl_cert_not_before)
    unless (ssl_cert_not_after{port!=""} and on (node, port) probe_ssl_earliest_cert_expiry unless on (node, port, job) probe_ssl_earliest_cert_expiry)
    unless on (node, port, cn) (ssl_cert_not_after < time() unless on (node, port, cn) ALERTS{pack="certificates", severity="warning", alertstate="firing"})
interval: 1m
for: 0s
annotations:
  summary: 'the certificate of {{ $labels.cn }} on port {{ $labels.port }} {{ if gt $value 0.0 }}ends in {{ $value | humanizeDuration }}{{ else }}has ended{{ end }}'
---
kind: trigger
name: certificates-ended
x-measures: Time since the certificate ended | s
description: A port shows a certificate that has ended.
labels: {pack: certificates, suggestion: certificates-ended, severity: critical}
clusters: ["*"]
expr: |-
  time() - ssl_cert_not_after > 0
    unless (ssl_cert_not_after{port!=""} and on (node, port) probe_ssl_earliest_cert_expiry unless on (node, port, job) probe_ssl_earliest_cert_expiry)
interval: 1m
for: 0s
annotations:
  summary: 'the certificate of {{ $labels.cn }} on port {{ $labels.port }} has ended {{ $value | humanizeDuration }} ago'
---
kind: dashboard
name: certificates
title: Certificates
labels: {pack: certificates}
range: 6h
variables:
  - {name: node, title: Hosts, label: node, of: 'ssl_cert_not_after', multi: true, all: true, all_value: ".*"}
rows:
  - panels:
      - type: table
        title: Certificates
        at: {x: 0, y: 0, w: 24, h: 14}
        queries:
          - expr: min by (node, port, cn, issuer_cn) (ssl_cert_not_after{node=~"$node"})
          - expr: floor((min by (node, port, cn, issuer_cn) (ssl_cert_not_after{node=~"$node"}) - time()) / 86400)
        columns:
          - {label: node, name: Host}
          - {label: port, name: Port}
          - {label: cn, name: Name}
          - {label: issuer_cn, name: Issuer}
          - {query: 1, name: Ends, unit: date}
          - {query: 2, name: Days left, unit: none, sort: ascending}
          - {pattern: ".*", hidden: true}
