# Eight of the example's ten documents. The other two are ../machines/namespaces.yaml and ../balancers/haproxy.yaml.
# All times are short, so that the example ends within minutes. For real hosts, begin with the defaults.
{kind: cluster, name: web}
---
# Tomcat offers JMX only on its loopback address, so the peers go through SSH.
{kind: jvm-profile, name: tomcat, port: 9010, transport: rmi-over-ssh}
---
# A reading that times out makes `up` 0, and the policy then finds the host unhealthy. So a slow one gets plenty of time.
{kind: counter, name: jvm, type: jvm, interval: 2s, timeout: 30s, keep: [tomcat_threadpool_.*, tomcat_.*count_total], clusters: [web]}
---
kind: action
name: set-up-tomcat
type: puppet
manifest: |
  $base = '/srv/tomcat'

  package { 'tomcat10-common': ensure => installed }
  -> group { 'tomcat': system => true }
  -> user { 'tomcat': system => true, gid => 'tomcat', home => $base }
  -> file { [$base, "${base}/bin", "${base}/conf", "${base}/logs", "${base}/temp", "${base}/webapps"]:
    ensure => directory,
    owner  => 'tomcat',
  }

  file { "${base}/conf/server.xml":
    notify  => Service['tomcat'],
    content => @(END),
      <Server port="-1">
        <Service name="Catalina">
          <Connector port="8080"/>
          <Engine name="Catalina" defaultHost="localhost" backgroundProcessorDelay="1">
            <Host name="localhost" appBase="webapps" autoDeploy="true"/>
          </Engine>
        </Service>
      </Server>
      | END
  }

  file { "${base}/conf/context.xml":
    notify  => Service['tomcat'],
    content => '<Context containerSciFilter="jasper|websocket"><JarScanner scanClassPath="false"/></Context>',
  }

  file { "${base}/bin/setenv.sh":
    notify  => Service['tomcat'],
    content => @(END),
      CATALINA_PID=$CATALINA_BASE/temp/pid
      CATALINA_OPTS="-Xmx64m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.rmi.server.hostname=127.0.0.1
        -Dcom.sun.management.jmxremote.host=127.0.0.1 -Dcom.sun.management.jmxremote.port=9010
        -Dcom.sun.management.jmxremote.authenticate=false -Dcom.sun.management.jmxremote.ssl=false"
      CATALINA_OPTS=$(echo $CATALINA_OPTS)
      | END
  }

  # For rollout.yaml: restarts Tomcat with the WAR that it is given, and waits for its first answer.
  file { "${base}/bin/restart-with":
    mode    => '0755',
    content => @(END),
      #!/bin/sh -eu
      export CATALINA_BASE=/srv/tomcat
      cd "$CATALINA_BASE"
      # A missing WAR ends the script here, while Tomcat still runs.
      cp "$1" temp/ROOT.war
      pid=$(cat temp/pid)
      if kill "$pid"; then
        while [ -e "/proc/$pid" ]; do sleep 0.1; done
      fi
      rm -rf temp/pid webapps/*
      mv temp/ROOT.war webapps
      setsid --wait /usr/share/tomcat10/bin/catalina.sh start
      until curl -s -o /dev/null http://127.0.0.1:8080/; do sleep 0.5; done
      | END
  }

  # These hosts have no systemd, so the service names its commands.
  $catalina = "/usr/sbin/runuser -u tomcat -- env CATALINA_BASE=${base} /usr/share/tomcat10/bin/catalina.sh"
  service { 'tomcat':
    ensure   => running,
    provider => base,
    start    => "/usr/bin/setsid --wait ${catalina} start",
    stop     => "${catalina} stop",
    status   => "/usr/bin/pgrep --pidfile ${base}/temp/pid",
  }
---
kind: action
name: install-shop
type: fabric
fab: each
tasks: [install]
parameters: [{name: version, required: true, pattern: '[0-9]+'}]
on_executor_loss: retry
timeout: 3m
fabfile: |
  import time

  from fabric import task

  BUILDS = "http://10.77.0.1:8000"

  @task
  def install(c, version):
      """Deploys a version beside the one that runs. Tomcat sends new requests to the WAR whose name sorts last."""
      c.run(f"curl -fsS -o shop.war {BUILDS}/shop-{version}.war")
      c.sudo("install -o tomcat -m 644 shop.war /srv/tomcat/temp/shop.war")
      c.sudo(f"mv /srv/tomcat/temp/shop.war '/srv/tomcat/webapps/ROOT##{int(time.time())}.war'")
      c.run(f"until curl -fs http://127.0.0.1:8080/ | grep ' version {version}$'; do sleep 0.5; done")
      # The version before this one stays, since it may still have requests.
      c.run("ls /srv/tomcat/webapps/*.war | head -n -2 | sudo xargs -r rm")
---
# The cluster remembers the last successful run of this job, and repeats it on each new host before that serves.
kind: job
name: release
cluster: web
release: true
# Tomcat serves while it deploys, so all hosts can go at once.
batch: none
parameters: [{name: version}]
steps: [{action: install-shop, target: cluster}]
---
kind: action
name: new-web
type: deploy-node
machine_profile: namespaces
ssh_profile: ops
jvms: [tomcat]
steps: [{action: set-up-tomcat}]
---
kind: scaling-policy
name: web
cluster: web
min: 2
max: 3
deploy: new-web
rules:
  - {type: target, expr: 'sum by (node) (tomcat_threadpool_currentthreadsbusy{cluster="web"})', value: 4}
balancers: [{action: haproxy, target: {node: lb}, with: {backend: web}}]
unhealthy: 'up{cluster="web", job="jvm"} == 0'
unhealthy_for: 10s
interval: 2s
warm_up: 3s
cooldown_out: 3s
cooldown_in: 10s
