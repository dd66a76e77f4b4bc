# Replaces the job of web.yaml with one that restarts Tomcat, host by host.
kind: job
name: release
cluster: web
release: true
parameters: [{name: version, required: true, pattern: '[0-9]+'}]
batch: 1
drain: true
steps:
  - sudo: tomcat
    script: |
      cd /srv/tomcat
      for war in $(find webapps -name '*.war' | sort); do cp "$war" temp/previous.war; done
      curl -fsS -o temp/next.war "http://10.77.0.1:8000/shop-$version.war"
      bin/restart-with temp/next.war
  - {verify: "rate(tomcat_errorcount_total[8s]) < 0.1", for: 6s, timeout: 40s}
  - {script: /srv/tomcat/bin/restart-with temp/previous.war, sudo: tomcat, when: failed}
