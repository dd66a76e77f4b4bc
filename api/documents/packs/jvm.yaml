# Each trigger has its own action for thread dumps, because the triggers can be set up in any combination. Without the field
# `jvm`, such an action acts on the JVM of the alert.
kind: counter
name: jvm
description: Memory, garbage collection, threads and Tomcat, read over JMX.
labels: {}
clusters: ["*"]
type: jvm
interval: 15s
---
kind: trigger
name: jvm-down
x-title: JVM down
x-measures: Answers when it is read | yes/no
description: A JVM has not answered for 2 minutes.
labels: {suggestion: jvm-down, severity: critical}
clusters: ["*"]
# It also fires if the whole host is down. Where `host-down` exists, `depends_on` holds back the second message.
expr: up == 0 and on (job) rscaler_counter_info{type='jvm'}
interval: 15s
for: 2m
annotations:
  summary: 'JVM {{ $labels.instance }} does not answer{{ with printf "rscaler_service_status{node=%q,job=%q,instance=%q,reason!=\"\"}" $labels.node $labels.job $labels.instance | query }}: {{ . | first | label "reason" }}{{ end }}'
---
kind: trigger
name: jvm-heap
x-title: Heap running out
x-measures: Heap | %
description: More than 90 % of a JVM's heap has been in use for 5 minutes.
labels: {suggestion: jvm-heap, severity: warning}
clusters: ["*"]
expr: |-
  $heap > 90
interval: 30s
for: 5m
annotations:
  summary: JVM {{ $labels.instance }} uses {{ printf "%.0f" $value }} % of its heap{{ with printf "jvm_memory_max_bytes{area='heap',instance=%q}" $labels.instance | query }} of {{ . | first | value | humanize1024 }}B{{ end }}
steps: [{action: jvm-heap-thread-dump, evidence: true}]
---
kind: action
name: jvm-heap-thread-dump
description: 'Shows the threads of a JVM: deadlocks first, and then the busy ones.'
labels: {}
type: jmx-invoke
mbean: rscaler:type=Threads
operation: dump
---
kind: trigger
name: jvm-gc
x-title: JVM busy collecting garbage
x-measures: Time in garbage collection | %
description: A JVM has spent more than 20 % of its time in pauses for garbage collection, for 5 minutes.
labels: {suggestion: jvm-gc, severity: warning}
clusters: ["*"]
expr: 100 * sum by (node, cluster, instance, jvm) (rate(jvm_gc_collection_seconds_sum[2m])) > 20
interval: 30s
for: 5m
annotations:
  summary: JVM {{ $labels.instance }} spends {{ printf "%.0f" $value }} % of its time collecting garbage
steps: [{action: jvm-gc-thread-dump, evidence: true}]
---
kind: action
name: jvm-gc-thread-dump
description: 'Shows the threads of a JVM: deadlocks first, and then the busy ones.'
labels: {}
type: jmx-invoke
mbean: rscaler:type=Threads
operation: dump
---
kind: trigger
name: jvm-deadlock
x-title: Threads deadlocked
x-measures: Deadlocked threads
description: Threads of a JVM wait for each other. The incident shows them, and only a restart frees them. This needs JMX.
labels: {suggestion: jvm-deadlock, severity: critical}
clusters: ["*"]
expr: jvm_threads_deadlocked > 0
interval: 30s
for: 1m
annotations:
  summary: JVM {{ $labels.instance }} has {{ $value }} threads in a deadlock
steps: [{action: jvm-deadlock-thread-dump, evidence: true}]
---
kind: action
name: jvm-deadlock-thread-dump
description: 'Shows the threads of a JVM: deadlocks first, and then the busy ones.'
labels: {}
type: jmx-invoke
mbean: rscaler:type=Threads
operation: dump
---
kind: trigger
name: jvm-files
x-title: JVM running out of files
x-measures: Open files, of the process's limit | %
description: A JVM has had more than 90 % of the files and sockets open that it may, for 5 minutes.
labels: {suggestion: jvm-files, severity: warning}
clusters: ["*"]
expr: 100 * process_open_fds / (process_max_fds > 0) > 90 and on (job) rscaler_counter_info{type='jvm'}
interval: 30s
for: 5m
annotations:
  summary: JVM {{ $labels.instance }} has {{ printf "%.0f" $value }} % of its limit of files open
