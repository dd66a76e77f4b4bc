# Every kind of object and every type of counter and action, with values other than the defaults.
# They are applied twice: `phase` is `saved` for the checkpoint, and `logged` for the log.
# Addresses are on loopback, because tests start peers with this data.

# Hosts and log-ins
- {kind: cluster, name: $phase, labels: {phase: $phase}}
- {kind: cluster, name: $phase-idle}
- {kind: cluster, name: $phase-follows, follow: {ec2_profile: $phase, tag: role=db, ssh_profile: ops}}
- {kind: secret, name: $phase, value: a secret of $phase}
- {kind: file, name: $phase.conf, content_base64: /wD/}
- {kind: node, name: $phase-host, cluster: $phase, hostname: $ip, ssh_profile: ops, labels: {role: db}}
- {kind: node, name: $phase-far, cluster: $phase-idle, hostname: $ip, port: 1, ssh_profile: ops, jvms: [$phase],
   peer_labels: [zone=far]}
- kind: ssh-profile
  name: $phase-certified
  user: ops
  key: {secret: key}
  certificate: $certificate
  host_authorities: [$public_key]
  legacy_algorithms: [diffie-hellman-group14-sha1, aes128-cbc]
  host_key: strict
  sudo_password: typed for sudo
  jump: web01
- {kind: ssh-profile, name: $phase-weak, user: ops, password: {secret: $phase}, legacy_algorithms: [ssh-rsa],
   host_key: accept-new}
- {kind: ssh-profile, name: $phase-pinned, user: ops, key: {secret: key}, certificate: {secret: $phase},
   host_key: {pinned: [$public_key]}}
- {kind: jvm-profile, name: $phase, port: 1, transport: rmi-over-ssh, user: monitor, password: {secret: $phase}}

# People
- {kind: group, name: $phase, role: viewer,
   grants: [{role: admin, labels: phase=$phase}, {role: operator, clusters: [web], terminals: false}]}
- {kind: user, name: $phase, password: a long password, groups: [$phase], grants: [{role: operator, clusters: [$phase]}]}
- {kind: token, name: $phase, groups: [$phase], expires: "2100-01-01T00:00:00Z"}
- {kind: identity-provider, name: $phase, issuer: "https://$ip:1/$phase", client_id: rscaler, client_secret: typed secret,
   groups: {Staff: $phase}, groups_claim: roles, user_claim: preferred_username, scopes: [profile]}

# Counters. The filters keep out what describes the recording machine.
- {kind: counter, name: $phase-push, type: push, clusters: [$phase, $phase-machines], interval: 1h}
- {kind: counter, name: $phase-ssh, type: ssh, clusters: [$phase], interval: 2s, script: echo is 7,
   parse: {regex: 'is (?<value>\d+)'}}
- {kind: counter, name: $phase-jmx, type: jmx, clusters: [$phase-follows], mbean: "java.lang:type=Memory",
   attribute: HeapMemoryUsage, key: used, rate: true}
- {kind: counter, name: $phase-linux, type: linux, clusters: [$phase], interval: 5s, collect: [vmstat],
   keep: [node_load.*], drop: [node_load15]}
- {kind: counter, name: $phase-scrape, type: scrape, clusters: [$phase], interval: 2s, url: "$url/metrics", via: ssh,
   username: ops, password: {secret: $phase}}
- {kind: counter, name: $phase-probe, type: scrape, clusters: [$phase], interval: 5s, url: "$url/health", probe: true}
- {kind: counter, name: $phase-sent, type: remote-write, keep: ["${phase}_.*"]}
- {kind: counter, name: $phase-query, type: query, clusters: [$phase], interval: 2s, scope: all, default: 0,
   query: sum(shop_orders_total)}
- {kind: counter, name: $phase-peers, type: peers, interval: 5s, keep: [$peer_metric]}
- {kind: remote-store, name: $phase, url: "$url/hooks/store", counters: [$phase-linux], keep: [node_load1], tenant: shop,
   token: {secret: $phase}}

# Projects and the actions of tools
- {kind: project, name: $phase, description: pushed}
- {kind: project, name: $phase-git, repository: "https://$ip:1/site.git", ref: main, secret: $phase, sync: each-run}
- {kind: action, name: $phase-sync, type: sync-project, project: $phase-git}
- {kind: action, name: $phase-fabric, type: fabric, fabfile: "def deploy(): pass", tasks: [deploy], files: [$phase.conf]}
- {kind: action, name: $phase-fabric-project, type: fabric, project: $phase, path: ops/fabfile.py, directory: ops,
   tasks: ["deploy:version=2"], requirements: none, network: true}
- {kind: action, name: $phase-ansible, type: ansible, playbook: "- hosts: all", tags: [a], skip_tags: [b], check: true,
   diff: true, variables: {word: {secret: $phase}}, vault_password: {secret: $phase}}
- {kind: action, name: $phase-ansible-project, type: ansible, project: $phase, path: ops/site.yml, inventory: [ops/hosts]}
- {kind: action, name: $phase-puppet, type: puppet, manifest: "notify { 'x': }", facts: {role: web}, noop: true}
- {kind: action, name: $phase-puppet-project, type: puppet, project: $phase, path: ops/site.pp, install: true}

# Other actions
- {kind: action, name: $phase-pause, type: pause, for: 1s}
- {kind: action, name: $phase-invoke, type: jmx-invoke, jvm: $phase, mbean: "shop:type=Cache", operation: resize,
   args: ["5"], signature: [int]}
- {kind: action, name: $phase-copy, type: copy, file: $phase.conf, to: /nonexistent/app.conf, mode: "0640", owner: "ops:app"}
- {kind: action, name: $phase-add, type: add-node, hostname_from: address, ssh_profile: ops, node_labels: {new: "yes"}}
- {kind: action, name: $phase-rolling, type: command, script: cat, stdin: text, args: [a], env: {WORD: {secret: $phase}},
   batch: 2, batch_pause: 5s, canary: 1, health: "true", max_failures: 10%, on_executor_loss: retry, parallelism: 2,
   peer_labels: [zone=far], retry: {attempts: 3, backoff: 2s, "on": [lost]}, timeout: 7m}
- kind: action
  name: $phase-build
  type: command
  script: echo "$$version for $$stage" >&2; echo $result
  result: address
  parameters:
    - {name: version, description: What to build, required: true, pattern: "[0-9.]+"}
    - {name: stage, choices: [test, live], default: test}
    - {name: word, secret: true}
- kind: schedule
  name: $phase
  cluster: $phase
  cron: "0 3 29 2 *"
  time_zone: Europe/Madrid
  missed: skip
  overlap: allow
  notify: [$phase-hook]
  steps:
    - {action: $phase-build, target: {node: $phase-host}, with: {version: "1.4", word: {secret: $phase}}, timeout: 1h,
       approve: true}
    - {action: $phase-add, target: cluster, approve: true, approve_role: admin, approve_within: 30d}
    - {action: $phase-pause, when: failed, on_failure: continue, retry: {attempts: 2}}
- {kind: schedule, name: $phase-off, every: 1h, enabled: false,
   steps: [{action: $phase-sync}, {action: greet, target: {labels: role=db}}]}

# Alerts
- {kind: action, name: $phase-hook, type: webhook, url: "$url/hooks/$phase/plain", headers: {x-word: {secret: $phase}}}
- {kind: action, name: $phase-alertmanager, type: webhook, preset: alertmanager, url: "$url/hooks/$phase"}
- {kind: action, name: $phase-mail, type: email, host: $ip, port: 1, security: tls, username: ops, password: {secret: $phase},
   from: rscaler@example.com, to: [ops@example.com], subject: "{{ title }}"}
- kind: trigger
  name: $phase
  labels: {severity: page}
  cluster: $phase
  per: node
  when: [{counter: $phase-push, op: ">", threshold: 9, recover: 5}]
  no_data: ignore
  notify: [$phase-hook, $phase-alertmanager]
  group_wait: 1s
  repeat: 1d
  flapping: 9
  escalate: {after: 1d, to: [$phase-mail]}
- {kind: trigger, name: $phase-off, cluster: $phase, enabled: false, aggregate: avg, match: all, depends_on: [$phase],
   no_data: {fire_after: 1d}, when: [{counter: $phase-ssh, op: "<=", threshold: 1}], notify: [$phase-mail]}
- {kind: maintenance-window, name: $phase-messages, only: messages, trigger: $phase,
   from: "2100-01-01T00:00:00Z", to: "2100-01-02T00:00:00Z"}
- {kind: maintenance-window, name: $phase-steps, only: steps, node: $phase-host,
   from: "2020-01-01T00:00:00Z", to: "2100-01-02T00:00:00Z"}
- {kind: maintenance-window, name: $phase-labels, node_labels: role=db,
   from: "2100-01-01T00:00:00Z", to: "2100-01-02T00:00:00Z"}

# Scaling
- {kind: cluster, name: $phase-machines}
- kind: ec2-profile
  name: $phase
  region: eu-west-1
  endpoint_url: $url
  credentials: &credentials '{"access_key_id": "test", "secret_access_key": "test"}'
  image_id: ami-12c6146b
  instance_type: [t3.small, t3a.small]
  subnets: [$subnets]
  target_groups: []
  tags: {team: shop}
- kind: ec2-profile
  name: $phase-role
  region: eu-west-1
  endpoint_url: http://$ip:1
  credentials: *credentials
  role_arn: arn:aws:iam::210987654321:role/rscaler
  external_id: shop
  launch_template: web
  launch_template_version: "3"
  address: private-dns
  public_ip: true
  instance_profile: web
  key_name: ops
  load_balancers: [classic]
  security_groups: [sg-0123456789abcdef0]
  metadata_tokens: false
  spot: true
  on_demand_base: 2
  on_demand_fallback: true
  replace_unhealthy: 5m
  user_data: {secret: $phase}
  disks:
    - {device: /dev/xvda, size_gib: 8}
    - {device: /dev/xvdb, size_gib: 30, volume_type: gp3, iops: 4000, throughput: 250, encrypted: true, kms_key: alias/web}
- {kind: action, name: $phase-deploy, type: deploy-node, ec2_profile: $phase, ssh_profile: ops, node_labels: {role: web},
   steps: [{action: greet}]}
- {kind: action, name: $phase-remove, type: remove-node, choose: newest, steps: [{action: greet}]}
- {kind: scaling-policy, name: $phase, cluster: $phase-machines, min: 0, max: 3, deploy: $phase-deploy,
   remove: $phase-remove, warm_up: 1s, cooldown_in: 1s, cooldown_out: 1s}
- kind: scaling-policy
  name: $phase-rules
  cluster: $phase
  dry_run: true
  min: 1
  max: 9
  deploy: $phase-deploy
  replace_unreachable: 1h
  rules:
    - {type: target, counter: $phase-ssh, value: 2}
    - {type: step, counter: $phase-ssh, aggregate: sum, op: ">", threshold: 500, for: 2m, add: "50%"}
    - {type: schedule, cron: "0 7 29 2 *", time_zone: Europe/Madrid, min: 2}
    - {type: forecast, act: true, ahead: 20m}

- kind: dashboard
  name: $phase
  title: Orders
  cluster: $phase
  range: 6h
  variables:
    - {name: node, title: Hosts, label: node, of: shop_orders_total, multi: true, all: true, all_value: ".*"}
    - {name: country, values: [de, es], default: [es], hidden: true}
  rows:
    - title: Shop
      collapsed: true
      panels:
        - {type: graph, title: Orders, stack: percent, at: {x: 0, y: 0, w: 12, h: 8},
           queries: [{expr: 'shop_orders_total{node=~"$$node"}', legend: "{{country}}"}],
           styles: [{series: de, color: blue, dashed: true}]}
        - {type: gauge, min: 0, max: 8, decimals: 1, reduce: mean, at: {x: 12, y: 0, w: 6, h: 8},
           thresholds: [{color: green}, {from: 4, color: red}], queries: [{expr: max(node_load1), instant: true}]}
        - {type: text, text: "**Orders** by country", at: {x: 18, y: 0, w: 6, h: 8}}
