# What feature level 13 has added. It is applied together with the files of the earlier levels, and uses their objects.

# The options of a named server. No counter reads this cluster.
- {kind: file, name: $phase-authority.pem, content: "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"}
- kind: cluster
  name: $phase-options
  services: [{pack: postgresql, server: "$ip:1", tls: true, ca: {file: $phase-authority.pem}, timeout: 9s, owner: proxy}]

# Releases that record their inputs. The result `stamp` differs between hosts, so only `label` is recorded.
- {kind: cluster, name: $phase-inputs}
- {kind: node, name: $phase-inputs1, cluster: $phase-inputs, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-inputs2, cluster: $phase-inputs, hostname: $ip, ssh_profile: ops}
- {kind: file, name: $phase-recorded.sh, content: echo "today's file installs $$label at $$stamp"}
- kind: job
  name: $phase-recorded
  release: true
  overlap: queue-by-cluster
  batch: 1
  notify: []
  parameters: [{name: version, required: true}, {name: stage, default: test}]
  per_cluster: [stage]
  steps:
    - {script: echo migrated, target: {node: $phase-host}, on_rollback: skip}
    - {script: echo "build of $$version", result: label}
    - {script: date +%s%N, result: stamp}
    - {script: {file: $phase-recorded.sh}, on_rollback: repeat}
    - {action: $phase-pause}
# Its first step has no `on_rollback`, so a rollback leaves that step's host unconfirmed.
- kind: job
  name: $phase-guessed
  cluster: $phase-inputs
  release: true
  overlap: queue-by-cluster
  notify: []
  parameters: [{name: version, required: true}]
  steps:
    - {script: echo "prepared $$version", target: {node: $phase-inputs1}}
    - {script: echo "installed $$version", target: cluster}

# A cluster with a health check, in which one host fails and the other is the last that serves.
- {kind: cluster, name: $phase-guarded, balancers: [{action: $phase-balance, target: {node: $phase-host}}],
   unhealthy: "last_over_time(${phase}_errors[3650d]) > 50", unhealthy_for: 1h}
- {kind: node, name: $phase-guarded1, cluster: $phase-guarded, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-guarded2, cluster: $phase-guarded, hostname: $ip, ssh_profile: ops}
- {kind: counter, name: ${phase}_errors, type: push, clusters: [$phase-guarded, $phase-group], interval: 1h}
- kind: job
  name: $phase-verified
  cluster: $phase-guarded
  release: true
  overlap: queue-by-cluster
  batch: 1
  notify: []
  parameters: [{name: version, required: true}, {name: most, default: "9", pattern: "[0-9]+"}]
  steps:
    - {script: echo "installed $$version"}
    - {verify: ${phase}_errors < $$most, strict: true}
- {kind: job, name: $phase-drain, cluster: $phase-guarded, batch: 1, drain: true, notify: [], steps: [{script: echo drained}]}

# An Auto Scaling group, whose first instance fails the health check.
- {kind: cluster, name: $phase-group, balancers: [{target_group: "$scaled_group", ec2_profile: $phase}],
   unhealthy: "last_over_time(${phase}_errors[3650d]) > 50", unhealthy_for: 1s}
- {kind: node, name: $phase-group1, cluster: $phase-group, hostname: $ip, port: 1, labels: {ec2-instance: $member1}}
- {kind: node, name: $phase-group2, cluster: $phase-group, hostname: $ip, port: 1, labels: {ec2-instance: $member2}}
- {kind: cluster, name: $phase-launched}

# Hosts that take the addresses of deleted ones are added to this cluster.
- {kind: cluster, name: $phase-rebuilt}

# Alerts. The windows are as long as the retention, so that the results are the same on any later day.
- {kind: cluster, name: $phase-plant}
- {kind: node, name: $phase-press, cluster: $phase-plant, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-lathe, cluster: $phase-plant, hostname: $ip, ssh_profile: ops}
- {kind: maintenance-window, name: $phase-lathe, node: $phase-lathe, from: "2020-01-01T00:00:00Z", to: "2100-01-01T00:00:00Z"}
- {kind: counter, name: ${phase}_wear, type: push, clusters: [$phase-plant], interval: 1h}
- {kind: counter, name: ${phase}_leaks, type: push, clusters: [$phase-plant], interval: 1h}
- {kind: action, name: $phase-phone, type: webhook, preset: ntfy, url: "$url/hooks/$phase/phone/alerts", token: {secret: $phase}}
- {kind: trigger, name: $phase-worn, expr: 'last_over_time(${phase}_wear{part="belt"}[3650d]) > 9', interval: 5s,
   labels: {severity: critical}, notify: [$phase-phone], group_wait: 1s}
# This receiver refuses all messages while the data is recorded.
- {kind: action, name: $phase-picky, type: webhook, url: "$url/hooks/$phase/picky"}
- {kind: trigger, name: $phase-refused, expr: 'last_over_time(${phase}_wear{part="gear"}[3650d]) > 9', interval: 5s,
   notify: [$phase-picky], group_wait: 1s}
# The first step leaves out the muted host, and the second waits for it.
- kind: trigger
  name: $phase-held
  cluster: $phase-plant
  expr: last_over_time(${phase}_wear{part="oil"}[3650d]) > 9
  interval: 5s
  notify: []
  steps: [{script: echo oiled, target: cluster}, {script: echo checked, target: {node: $phase-lathe}}]
# The samples of the first are deleted, and the readings of the second begin to fail.
- {kind: trigger, name: $phase-leaking, expr: "last_over_time(${phase}_leaks[3650d]) > 9", interval: 5s, notify: []}
- {kind: counter, name: ${phase}_pressure, type: ssh, clusters: [$phase-plant], interval: 5s, script: cat $gauge}
- {kind: trigger, name: $phase-pressure, expr: '${phase}_pressure{node="$phase-press"} > 9', interval: 5s, notify: []}
# All peers get an answer from this site, but not the expected one.
- {kind: counter, name: $phase-wrong, type: scrape, clusters: [$phase-options], interval: 5s, url: "$url/wrong", probe: true,
   expect_status: [204]}
- {kind: trigger, name: $phase-wrong, expr: 'probe_success{job="$phase-wrong"} == 0', interval: 1s, notify: [],
   steps: [{action: $phase-pause}]}

# Later releases refuse these forms in new objects, and must still open the stored ones.
- {kind: counter, name: $phase-joined, type: ssh, clusters: [$phase], interval: 5s, parse: prometheus,
   script: "echo 'orders{shop=\"eu\"} 3'"}
- {kind: counter, name: agent_${phase}_load, type: push, clusters: [$phase], interval: 1h}
