# It has no hosts here, to save time. A cluster remembers its releases all the same.
{kind: cluster, name: staging}
---
# Replaces the job of web.yaml with one that restarts Tomcat, host by host. Each start names its cluster.
kind: job
name: release
release: true
parameters: [{name: version, required: true, pattern: '[0-9]+'}]
batch: 1
steps:
  - sudo: tomcat
    script: |
      cd /srv/tomcat
      curl -fsS -o temp/next.war "http://10.77.0.1:8000/shop-$version.war"
      bin/restart-with temp/next.war
  - verify: rate(tomcat_errorcount_total[1m]) < 0.1
    for: 6s
    requests: sum(increase(tomcat_requestcount_total[5m])) >= 10
