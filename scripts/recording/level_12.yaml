# What feature level 12 has added. It is applied together with the files of the earlier levels, and uses their objects.

# Named servers. No counter reads this cluster, and nothing listens at its host's port.
- kind: cluster
  name: $phase-servers
  services:
    - {pack: postgresql, server: "$ip:1", node: $phase-closed, user: monitor, password: {secret: $phase}, tls: true}
    - {pack: redis, server: "$ip:1", password: {secret: $phase}}
    - {pack: updates, ignore: true}
- {kind: node, name: $phase-closed, cluster: $phase-servers, hostname: $ip, port: 1, ssh_profile: ops}

# The measures of an application. The job never runs.
- kind: scaling-policy
  name: $phase-application
  cluster: $phase-servers
  dry_run: true
  min: 1
  max: 9
  deploy: $phase-take
  rules:
    - {type: target, measure: requests, value: 50}
    - {type: step, measure: errors, op: ">", threshold: 5, add: 1}
    - {type: step, measure: latency, op: ">", threshold: 500ms, add: 1}
    - {type: step, measure: pool, op: ">", threshold: 90, add: 1}
- {kind: job, name: $phase-measured, cluster: $phase-servers, batch: 1, steps: [{verify: "$$errors < 1", strict: true}]}

# A history of releases in two stages, each with its own database. Version v3 fails, and is rolled back.
- {kind: action, name: $phase-phased, type: command, script: echo "$$rscaler_phase $$RSCALER_MEMBERS",
   parameters: [{name: rscaler_phase, default: both}]}
- {kind: cluster, name: $phase-staging, labels: {database: $phase-staging-db}}
- {kind: cluster, name: $phase-live, labels: {database: $phase-live-db}, balancers: [{action: $phase-phased, target: {node: $phase-host}}]}
- {kind: cluster, name: $phase-databases}
- {kind: node, name: $phase-staging1, cluster: $phase-staging, hostname: $ip, ssh_profile: ops, labels: {role: worker}}
- {kind: node, name: $phase-live1, cluster: $phase-live, hostname: $ip, ssh_profile: ops, labels: {role: worker}}
- {kind: node, name: $phase-live2, cluster: $phase-live, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-staging-db, cluster: $phase-databases, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-live-db, cluster: $phase-databases, hostname: $ip, ssh_profile: ops}
- {kind: counter, name: ${phase}_answers, type: ssh, clusters: [$phase-staging, $phase-live], interval: 5s, script: echo 1}
- kind: job
  name: $phase-ship
  release: true
  rollback: previous
  overlap: queue-by-cluster
  batch: 1
  drain: true
  notify: []
  parameters: [{name: version, required: true}, {name: word, secret: true, required: true}]
  steps:
    - {script: echo "migrated to $$version", target: {node: "$${cluster.labels.database}"}}
    - {script: echo "downloaded $$version", runs: once}
    - {script: '[ "$$version" != v3 ] && [ -n "$$word" ]'}
    - {script: echo restarted, runs: in-batches,
       target: {cluster: "$${cluster.name}", labels: "role=worker,stage!=$${cluster.name}", expand_labels: true}}
    - {verify: ${phase}_answers == 1, strict: true, requests: "count_over_time(${phase}_answers[1m]) >= 1"}

# Three release jobs of one cluster. One waits for approval, one overlaps it, and one queues behind it.
- {kind: cluster, name: $phase-tools}
- {kind: node, name: $phase-tools1, cluster: $phase-tools, hostname: $ip, ssh_profile: ops}
- {kind: node, name: $phase-tools2, cluster: $phase-tools, hostname: $ip, ssh_profile: ops}
- {kind: job, name: $phase-gated, cluster: $phase-tools, release: true, notify: [],
   steps: [{script: echo gated, target: cluster, approve: true, approve_within: 30d}]}
- {kind: job, name: $phase-base, cluster: $phase-tools, release: true, notify: [], steps: [{script: echo base, target: cluster}]}
- {kind: job, name: $phase-app, cluster: $phase-tools, release: true, notify: [], after: $phase-base, overlap: queue-by-cluster,
   steps: [{script: echo app, target: cluster}]}

# A target group, with an instance that rscaler has not launched.
- {kind: cluster, name: $phase-targets, balancers: [{target_group: "$hosts_group", ec2_profile: $phase}]}
- {kind: node, name: $phase-target, cluster: $phase-targets, hostname: $ip, port: 1, labels: {ec2-instance: $instance}}

# An inventory that renames one host, and drops another.
- {kind: cluster, name: $phase-changing, follow: {url: "$url/inventory/$phase-changing", interval: 5s, ssh_profile: ops}}

# Alerts. The windows are as long as the retention, so that the results are the same on any later day.
- {kind: counter, name: ${phase}_faults, type: push, clusters: [$phase-live, $phase-changing, $phase-tools], interval: 1h}
- {kind: trigger, name: $phase-cause, expr: 'last_over_time(${phase}_faults{part="power"}[3650d]) > 9', interval: 5s, notify: []}
- {kind: trigger, name: $phase-effect, expr: 'last_over_time(${phase}_faults{part="fan"}[3650d]) > 9', interval: 5s,
   depends_on: [$phase-cause], notify: [$phase-all], group_wait: 1s}
- {kind: counter, name: $phase-site, type: scrape, clusters: [$phase-targets], interval: 5s, url: "http://$ip:1/", probe: true}
- {kind: trigger, name: $phase-site, expr: 'probe_success{job="$phase-site"} == 0', interval: 5s, notify: [$phase-all]}
- {kind: trigger, name: $phase-duplicate, expr: 'probe_success{job="$phase-site"} < 1', interval: 5s, notify: [$phase-all]}

# This receiver is down while the data is recorded, so its messages stay unsent.
- {kind: action, name: $phase-down, type: webhook, url: "$url/hooks/$phase/down", retry: {attempts: 2, backoff: 1s}}
- {kind: trigger, name: $phase-unsent, expr: 'last_over_time(${phase}_faults{part="disk"}[3650d]) > 9', interval: 5s,
   notify: [$phase-down], group_wait: 1s}
