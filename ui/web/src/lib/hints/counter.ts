import type { Hints } from "./hint";

export const counter: Hints = {
  type: {
    about: {
      ssh: "Runs a script on each host and reads the values from what it prints.",
      push: "Your own programs send the values to rscaler.",
      jmx: "Reads a value from each JVM of a host. It is easier to create on the page of a JVM.",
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
  clusters: "It is read on all hosts of these clusters. Choose * for all clusters.",
  interval: "From 1s to 1d. If empty, 10s; for pushed values, 1m. After three missed values, triggers see no data.",
  timeout: "A reading that takes longer fails. At most 10m.",
  unit: "Shown beside the values, such as bytes, % or load.",
};
