---
kind: counter
name: tomcat-requests
description: "Requests a second, by connector"
type: jmx
mbean: "Catalina:type=GlobalRequestProcessor,name=*"
attribute: requestCount
rate: true
unit: /s
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: tomcat-errors
description: "Requests a second that ended in an error, by connector"
type: jmx
mbean: "Catalina:type=GlobalRequestProcessor,name=*"
attribute: errorCount
rate: true
unit: /s
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: tomcat-processing-time
description: "Milliseconds of work on requests a second, by connector"
type: jmx
mbean: "Catalina:type=GlobalRequestProcessor,name=*"
attribute: processingTime
rate: true
unit: ms/s
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: tomcat-threads-busy
description: "Threads that work on requests, by connector"
type: jmx
mbean: "Catalina:type=ThreadPool,name=*"
attribute: currentThreadsBusy
unit: threads
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: tomcat-threads
description: "Threads of connectors"
type: jmx
mbean: "Catalina:type=ThreadPool,name=*"
attribute: currentThreadCount
unit: threads
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: tomcat-sessions
description: "Sessions, by application"
type: jmx
mbean: "Catalina:type=Manager,host=*,context=*"
attribute: activeSessions
unit: sessions
interval: INTERVAL
clusters: CLUSTERS
