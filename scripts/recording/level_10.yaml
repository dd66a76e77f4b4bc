# What feature level 10 has added. It is applied together with `documents.yaml`, and uses its objects.

# Counters
- {kind: counter, name: ${phase}_depth, type: push, clusters: [$phase-queues], interval: 1h}
- {kind: counter, name: ${phase}_total, type: push, clusters: [$phase], interval: 1h}
- {kind: counter, name: $phase-record, type: record, clusters: [$phase], interval: 5s, metric: "$phase:orders:sum",
   expr: sum by (country) (shop_orders_total), labels: {source: rule}, group: $phase, position: 1, limit: 50, query_offset: 1s}
- {kind: counter, name: $phase-metrics, type: ssh, clusters: [$phase], interval: 5s, parse: metrics,
   script: "echo '${phase}_sessions{shop=\"eu\"} 3'"}
- {kind: counter, name: $phase-relabelled, type: scrape, clusters: [$phase], interval: 5s, url: "$url/metrics",
   honor_labels: true, insecure: true, instance: "shop-of-$phase", headers: {x-word: {secret: $phase}},
   metric_relabel_configs: [{source_labels: [__name__], regex: "shop_(.*)", target_label: __name__, replacement: "${phase}_$$1"},
                            {action: labeldrop, regex: payment}]}
# This cluster has no hosts, so these are never read.
- {kind: counter, name: $phase-expecting, type: scrape, clusters: [$phase-follows], url: "http://{host}:1/", probe: true,
   expect_status: [200, 401], expect_text: welcome}
- {kind: counter, name: $phase-services, type: linux, clusters: [$phase-follows], containers: true, units: [nginx],
   processes: [java], exclude_devices: [tap.*], exclude_mounts: [/mnt/.*], textfile_directory: /nonexistent/metrics}
- {kind: counter, name: $phase-jvm, type: jvm, clusters: [$phase-follows], jvms: [$phase], drop: [jvm_threads_state],
   includeObjectNames: ["shop:*"], excludeObjectNames: ["shop:type=Debug"], lowercaseOutputName: true,
   rules: [{pattern: "shop<type=(.+)><>Size", name: shop_size, labels: {type: "$$1"}, valueFactor: 0.5, help: The size}]}

# Jobs
- {kind: action, name: $phase-stamp, type: command, script: echo build-17, result: stamp}
- {kind: action, name: $phase-install, type: command, script: echo "installed $$version of $$stamp", order: -role,
   ssh_profile: ops, parameters: [{name: version, required: true}]}
- {kind: action, name: $phase-find, type: command, script: echo $job_result, result: address}
- {kind: action, name: $phase-fail, type: command, script: exit 4}
- {kind: action, name: $phase-typed, type: ansible, playbook: "- hosts: all", extra_vars: {ports: [80, 443], debug: false}}
- {kind: action, name: $phase-each, type: fabric, project: $phase, path: ops/fabfile.py, tasks: [deploy], fab: each}
- kind: job
  name: $phase-release
  cluster: $phase-pool
  release: true
  parameters: [{name: version, pattern: "v[0-9.]+"}]
  steps:
    - {action: $phase-stamp, target: {node: $phase-host}}
    - {action: $phase-install, target: cluster}
- kind: job
  name: $phase-hooked
  cluster: $phase
  overlap: skip
  notify: []
  parameters: [{name: version}]
  steps:
    - {action: $phase-stamp, target: cluster}
    - {action: $phase-fail, target: cluster}
    - {action: $phase-install, target: cluster, when: finally}
    - {action: $phase-pause, when: cancelled}
  webhook: {secret: typed for a webhook, events: [push], match: {ref: ["refs/tags/v*"]}, with: {version: ref_name}}
- kind: job
  name: $phase-approved
  cluster: $phase-idle
  notify: []
  steps:
    - {action: $phase-find, target: {node: $phase-host}}
    - {action: $phase-add, target: cluster, approve: true, approve_within: 30d}
- {kind: job, name: $phase-sync, refs: [main, "v*"], steps: [{action: $phase-sync}]}
- {kind: schedule, name: $phase-job, every: 1d, enabled: false, job: $phase-hooked, with: {version: nightly}}
- {kind: token, name: $phase-ci, grants: [{role: operator, jobs: [$phase-release]}]}

# Alerts. The windows of the expressions are as long as the retention, so that the alerts stay open on any later day.
- {kind: cluster, name: $phase-queues}
- {kind: node, name: $phase-broker, cluster: $phase-queues, hostname: $ip, ssh_profile: ops}
- {kind: action, name: $phase-all, type: webhook, url: "$url/hooks/$phase/all"}
- {kind: action, name: $phase-routed, type: webhook, url: "$url/hooks/$phase/routed"}
- {kind: action, name: $phase-heartbeat, type: webhook, url: "$url/hooks/$phase/heartbeat"}
- {kind: action, name: $phase-repair, type: command, script: echo "emptied $$RSCALER_LABEL_queue at $$RSCALER_VALUE"}
- {kind: job, name: $phase-repair, overlap: allow, steps: [{action: $phase-repair, target: firing-node}]}
- kind: trigger
  name: $phase-deep
  labels: {severity: critical}
  clusters: [$phase-queues]
  expr: last_over_time(${phase}_depth[3650d]) > 9
  interval: 1s
  keep_firing_for: 1s
  limit: 50
  annotations: {summary: "{{ $$labels.queue }} has {{ $$value }} in {{ $$externalLabels.site }}"}
  notify: [$phase-all, $phase-routed]
  group_wait: 1s
  job: $phase-repair
  at_once: 1
  give_up: {after: 1, within: 30d, per_node: true}
- {kind: trigger, name: $phase-slow, expr: "last_over_time(${phase}_total[3650d]) > 9", for: 7d, interval: 5s, group: $phase,
   position: 2, query_offset: 1s, notify: [], per: trigger, steps: [{action: $phase-pause, when: firing}]}
- {kind: trigger, name: $phase-braked, cluster: $phase, enabled: false, per: series, at_once: 2, give_up: {after: 3, within: 1h},
   when: [{counter: $phase-ssh, op: ">", threshold: 99}], steps: [{action: greet, target: firing-node}]}
- {kind: maintenance-window, name: $phase-nightly, alert_labels: queue=mail, cron: "0 2 * * *", time_zone: Europe/Madrid, for: 2h,
   from: "2100-01-01T00:00:00Z"}

# Scaling
- {kind: cluster, name: $phase-pool}
- {kind: machine-profile, name: $phase-pool, pool: [$pool], start: "true", stop: "true", node: $phase-host}
- {kind: machine-profile, name: $phase-scripts, node: $phase-host, create: exit 75, list: "echo '[]'", delete: "true",
   env: {WORD: {secret: $phase}}, zones: [a, b], types: [small, large], timeout: 1m}
- {kind: action, name: $phase-take, type: deploy-node, machine_profile: $phase-pool, ssh_profile: ops,
   steps: [{action: $phase-build, target: {node: $phase-host}, with: {version: "3"}}]}
- {kind: action, name: $phase-balance, type: command, script: echo "$$RSCALER_MEMBERS"}
- {kind: scaling-policy, name: $phase-pool, cluster: $phase-pool, min: 0, max: 2, deploy: $phase-take, warm_up: 1s, cooldown_out: 1s,
   balancers: [{action: $phase-balance, target: {node: $phase-host}}]}
- kind: scaling-policy
  name: $phase-measured
  cluster: $phase-idle
  dry_run: true
  min: 1
  max: 9
  deploy: $phase-take
  interval: 5s
  busy: shop_sessions > 0
  unhealthy: probe_success == 0
  unhealthy_for: 3m
  rules:
    - {type: target, measure: cpu, value: 60}
    - {type: step, expr: vector(7), op: ">", threshold: 500, add: 1}

# Backups. Nothing listens at the bucket's address in tests, and the directory can't exist, so no later backup replaces the recorded one.
- {kind: backup-plan, name: $phase, cron: "0 3 29 2 *", time_zone: Europe/Madrid, keep: 3, bucket: $bucket, prefix: $phase/,
   endpoint_url: "$bucket_url", credentials: '{"access_key_id": "test", "secret_access_key": "test"}'}
- {kind: backup-plan, name: $phase-failing, every: 1d, directory: /dev/null/backups}

- kind: dashboard
  name: $phase-tables
  variables: [{name: queue, query: ${phase}_depth, label: queue, pattern: "m.*", multi: true}]
  rows:
    - repeat: queue
      panels:
        - {type: graph, draw: bars, log_axis: true, legend: non-zero, statistics: [max, mean], shift: 1d, no_data: empty,
           queries: [{expr: ${phase}_depth}], styles: [{pattern: "m.*", right_axis: true}]}
        - {type: table, group_by: [queue], queries: [{expr: ${phase}_depth, instant: true}],
           columns: [{query: 1, name: Depth, sort: descending, mappings: [{from: 10, text: deep, color: red}]}]}
