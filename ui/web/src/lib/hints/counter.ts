import { type Hints, SECRET_ONLY, withRare } from "./hint";

const RARE = [
  "timeout",
  "keep",
  "drop",
  "scrape:username",
  "scrape:password",
  "scrape:token",
  "scrape:ca",
  "scrape:insecure",
  "labels",
];

export const counter: Hints = withRare(RARE, {
  type: {
    about: {
      ssh: "Runs a script on each host and reads the values from what it prints.",
      push: "Your own programs send the values to rscaler.",
      jmx: "Reads a value from each JVM of a host. It is easier to create on the page of a JVM.",
      linux: "Reads CPU, memory, disks, network and more over SSH, under the names of Prometheus's node exporter.",
      scrape: "Reads the metrics of a Prometheus exporter, or probes a URL.",
      "remote-write": "Takes all metrics that agents send to /prometheus/api/v1/write.",
      peers: "Stores the metrics of the peers themselves, for the dashboard of the control plane.",
      query: "Computes values from other metrics with PromQL, for graphs, triggers and scaling.",
    },
  },
  "ssh:script": "It must print the value. It runs in sh, unless its first line says otherwise, such as #!/bin/bash.",
  "ssh:parse": {
    label: "Output format",
    hint: "What the script prints.",
    options: {
      number: "one number",
      pairs: "names with numbers",
      json: "JSON",
      nagios: "output of a Nagios plugin",
      prometheus: "Prometheus metrics",
      regex: "other text…",
    },
  },
  "ssh:parse.regex": { label: "Regular expression", hint: "Each named group gives a value, such as (?<used>\\d+)." },
  "jmx:mbean": "Put a * in the name to read all MBeans that match, each as a line of its own.",
  "jmx:attribute": "Such as HeapMemoryUsage.",
  "jmx:key": "Only if the attribute has several parts: the one to read, such as used. Put dots between nested parts.",
  "jmx:rate": "For values that only grow, such as a count of requests: records the growth per second.",
  "linux:collect": {
    label: "Further groups",
    hint: "Such as vmstat, netstat or hwmon, or all. CPU, load, memory, pressure, file systems, disks and network are always read.",
  },
  "scrape:url": "{host} stands for each host. If a peer reads a URL without it, it does so once for each cluster.",
  "scrape:via": {
    label: "Read from",
    hint: "If empty, a peer. From the host, an exporter may listen on 127.0.0.1.",
    options: { peer: "a peer", ssh: "each host, through SSH" },
  },
  "scrape:probe": {
    label: "Only probe",
    hint: "Records the status, the time, and the days until the certificate ends.",
  },
  "scrape:username": { label: "Log in as", hint: "Only for basic authentication, with a password." },
  "scrape:password": SECRET_ONLY,
  "scrape:token": { label: "Bearer token", hint: "Instead of a user and a password.", ...SECRET_ONLY },
  "scrape:ca": { label: "Trusted certificates", hint: "In PEM. Needed only if the server has a private certificate." },
  "scrape:insecure": { label: "Accept any certificate", hint: "Others could then pose as the server." },
  keep: {
    label: "Metrics to keep",
    hint: "Regular expressions for whole names, such as node_cpu.*. If empty, all are kept.",
  },
  drop: { label: "Metrics to drop", hint: "Regular expressions for whole names, such as go_.*." },
  "peers:keep": {
    label: "Metrics to keep",
    hint: "Regular expressions for whole names. If empty, all are kept.",
    isRare: true,
  },
  "peers:drop": { label: "Metrics to drop", hint: "Regular expressions for whole names.", isRare: true },
  "query:query": "In PromQL. A result with the label node is stored for that host, others for the cluster.",
  "query:scope": {
    label: "Series that it sees",
    hint: "If empty, those of the cluster for which it is computed.",
    options: { cluster: "those of the cluster", all: "all" },
  },
  "query:default": {
    label: "Value without a result",
    hint: "Stored for a series that leaves the result, and while the result is empty. If empty, they have no data.",
  },
  clusters: "It is read on all hosts of these clusters. Choose * for all clusters.",
  interval:
    "From 1s to 1d. If empty, 10s; for push and remote-write, 1m. After three missed values, triggers see no data.",
  timeout: "A reading that takes longer fails. At most 10m.",
  unit: "Shown beside the values, such as bytes, % or load.",
});
