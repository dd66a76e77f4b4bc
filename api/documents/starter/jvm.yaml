# Counters of JVMs: name the JVMs of nodes in their `jvms`, then `rscaler apply -f` this.
---
kind: counter
name: jvm-heap-used
description: "Heap in use"
type: jmx
mbean: "java.lang:type=Memory"
attribute: HeapMemoryUsage
key: used
unit: bytes
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-heap-committed
description: "Heap that the JVM has of the system"
type: jmx
mbean: "java.lang:type=Memory"
attribute: HeapMemoryUsage
key: committed
unit: bytes
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-heap-max
description: "Heap that there may be"
type: jmx
mbean: "java.lang:type=Memory"
attribute: HeapMemoryUsage
key: max
unit: bytes
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-non-heap-used
description: "Memory beside the heap: classes, compiled code"
type: jmx
mbean: "java.lang:type=Memory"
attribute: NonHeapMemoryUsage
key: used
unit: bytes
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-threads
description: "Live threads"
type: jmx
mbean: "java.lang:type=Threading"
attribute: ThreadCount
unit: threads
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-threads-daemon
description: "Live daemon threads"
type: jmx
mbean: "java.lang:type=Threading"
attribute: DaemonThreadCount
unit: threads
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-classes
description: "Loaded classes"
type: jmx
mbean: "java.lang:type=ClassLoading"
attribute: LoadedClassCount
unit: classes
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-gc-count
description: "Collections a second, by collector"
type: jmx
mbean: "java.lang:type=GarbageCollector,name=*"
attribute: CollectionCount
rate: true
unit: /s
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-gc-time
description: "Milliseconds in collections a second, by collector"
type: jmx
mbean: "java.lang:type=GarbageCollector,name=*"
attribute: CollectionTime
rate: true
unit: ms/s
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-cpu
description: "Share of the machine's processors that the JVM uses, 0 to 1"
type: jmx
mbean: "java.lang:type=OperatingSystem"
attribute: ProcessCpuLoad
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-open-files
description: "Open file descriptors"
type: jmx
mbean: "java.lang:type=OperatingSystem"
attribute: OpenFileDescriptorCount
unit: files
interval: INTERVAL
clusters: CLUSTERS
---
kind: counter
name: jvm-open-files-max
description: "File descriptors that there may be"
type: jmx
mbean: "java.lang:type=OperatingSystem"
attribute: MaxFileDescriptorCount
unit: files
interval: INTERVAL
clusters: CLUSTERS
