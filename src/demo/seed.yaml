# The configuration of a new demo. The secret and the nodes are missing here, because each demo creates its own. Its trigger is
# the shipped trigger `memory`, which `seed.rs` adapts.
# This file is also an example of documents for `rscaler apply -f`.
kind: ssh-profile
name: demo
description: The login for the demo's simulated hosts
user: demo
key: {secret: demo-key}
host_key: accept-new
---
kind: cluster
name: web
description: The demo's simulated web servers
---
kind: cluster
name: shop
description: An online shop whose traffic rises and falls. It grows and shrinks by itself
---
kind: counter
name: load1
description: The one-minute load
type: ssh
script: cut -d' ' -f1 proc/loadavg
parse: number
interval: 2s
unit: load
clusters: [web, shop]
---
kind: counter
name: linux
description: CPU, memory, disks, network and more, under the names of Prometheus's node exporter
type: linux
interval: 3s
clusters: ["*"]
---
kind: counter
name: memory
description: Memory in use, read with a classic shell pipeline
type: ssh
script: free -m | grep Mem | awk '{print $3}'
interval: 10s
unit: MiB
clusters: [web]
---
kind: counter
name: requests
description: The web service's requests in the last second
type: ssh
script: cat www/requests
parse: pairs
interval: 5s
clusters: [web]
---
kind: counter
name: status
description: The web service's own report
type: ssh
script: cat www/status.json
parse: json
interval: 10s
clusters: [web]
---
kind: counter
name: check-load
description: A Nagios plugin, with its exit code
type: ssh
script: check_load 3 4
parse: nagios
interval: 10s
clusters: [web]
---
kind: counter
name: http
description: The web service's metrics
type: ssh
script: cat www/metrics
parse: metrics
interval: 10s
clusters: [web]
---
kind: counter
name: uptime
description: How long the host has been up
type: ssh
script: uptime
parse: {regex: 'up (?P<minutes>\d+) min'}
interval: 30s
unit: min
clusters: [web]
---
kind: counter
name: version
description: The version of the web service, which the job "release" and the action "deploy" change
type: ssh
script: cat www/version 2>/dev/null || echo 1.0
interval: 5s
clusters: [web]
---
kind: counter
name: errors
description: The requests that have failed in the last second
type: ssh
script: sed -n 's/^errors=//p' www/requests
interval: 2s
clusters: [web]
---
kind: job
name: release
description: Releases a version host by host, and takes it back if requests fail. Version 1.1 has a bug
cluster: web
parameters: [{name: version, default: "1.2"}]
release: true
batch: 1
# The demo has no load balancer, and its alerts must not wait for the release.
drain: false
checks: false
steps:
  - script: |
      # install
      switch-version "$version"
      sleep 2
  - {verify: errors < 10, for: 6s, timeout: 16s}
---
kind: action
name: shed-load
description: Brings a host's load down
type: command
strict: false
script: shed-load 0.2
timeout: 20s
# Running it twice is harmless, so another peer may run it again.
retry: {attempts: 3, backoff: 1s}
on_executor_loss: retry
---
kind: action
name: deploy
description: Asks for a version of the web service, and deploys it
type: fabric
fabfile: |
  from fabric.api import prompt, run

  def deploy():
      version = prompt("Which version?", default="2.0", validate=r"\d+\.\d+")
      run("echo %s > www/version" % version)
tasks: [deploy]
timeout: 10m
---
kind: action
name: robots
description: Tells search engines what not to read, with Puppet
type: puppet
# The hosts have the fact "home" because they share this machine's files.
manifest: |
  file { "${facts['home']}/www/robots.txt":
    content => "User-agent: *\nDisallow: /admin/\n",
  }
install: false
sudo: false
# They are one machine for Puppet, which does one thing at a time there.
parallelism: 1
timeout: 5m
---
kind: action
name: announce
description: Puts a message on the site
type: command
strict: false
script: echo "[$level] $message" | tee www/banner
parameters:
  - {name: message, description: What visitors read, required: true}
  - {name: level, choices: [info, warning], default: info}
---
kind: schedule
name: good-morning
description: Greets visitors on working days
cron: 0 7 * * 1-5
time_zone: Europe/Madrid
cluster: web
steps:
  - {action: announce, target: cluster, with: {message: Good morning}}
---
kind: action
name: set-up-shop
description: Prepares a new host of the shop
type: command
strict: false
script: echo "open" > www/shop; sleep 2
timeout: 20s
---
kind: action
name: add-shop-host
description: Starts one more simulated host for the shop
type: deploy-node
provider: demo
ssh_profile: demo
steps:
  - {action: set-up-shop}
---
{kind: action, name: remove-shop-host, type: remove-node, description: Removes a host that was started for the shop}
---
kind: scaling-policy
name: shop
description: Keeps the cores of each host half busy. With real traffic, the times would be longer
cluster: shop
min: 1
max: 4
deploy: add-shop-host
rules:
  - {type: target, measure: cpu, value: 50%}
interval: 3s
cooldown_out: 15s
cooldown_in: 30s
warm_up: 10s
replace_unreachable: 30s
