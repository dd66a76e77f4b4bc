import type { Dashboard } from "../types";
import { graph, HOW_FULL, number, row } from "./panels";

/** The counters are those of `rscaler jmx starter-counters`. */
const counter = (name: string) => `{"${name}", node="$node", jvm="$jvm"}`;
const each = (name: string) => ({ "{{instance}}": counter(name) });

export const jvm: Dashboard = {
  name: "jvm",
  title: "JVM",
  description: "Heap, garbage collection and threads of one JVM, and Tomcat's requests.",
  variables: [
    { name: "node", title: "Host", label: "node", of: '{"jvm-heap-used"}' },
    { name: "jvm", title: "JVM", label: "jvm", of: '{"jvm-heap-used", node="$node"}' },
  ],
  rows: [
    row({}, [
      number("Heap used", "%", `100 * ${counter("jvm-heap-used")} / (${counter("jvm-heap-max")} > 0)`, HOW_FULL),
      number("CPU used", "%", `100 * (${counter("jvm-cpu")} >= 0)`, HOW_FULL),
      number("Time in GC", "%", `sum by (node, jvm) (${counter("jvm-gc-time")}) / 10`, { decimals: 1 }),
      number("Live threads", "", counter("jvm-threads")),
      number("Classes", "", counter("jvm-classes")),
      number("Open files", "", counter("jvm-open-files")),
      graph(
        "Heap",
        "bytes",
        {
          used: counter("jvm-heap-used"),
          committed: counter("jvm-heap-committed"),
          max: `${counter("jvm-heap-max")} > 0`,
        },
        { min: 0, styles: [{ series: "max", color: "gray", dashed: true }] },
      ),
      graph("CPU", "%", { "of all processors": `100 * (${counter("jvm-cpu")} >= 0)` }, { min: 0 }),
      graph("Time in garbage collection", "%", { "{{instance}}": `${counter("jvm-gc-time")} / 10` }, { min: 0 }),
      graph("Garbage collections", "/s", each("jvm-gc-count"), { min: 0 }),
      graph("Threads", "", { live: counter("jvm-threads"), daemon: counter("jvm-threads-daemon") }, { min: 0 }),
      graph("Memory outside the heap", "bytes", { used: counter("jvm-non-heap-used") }, { min: 0 }),
    ]),
    row({ title: "Tomcat", collapsed: true }, [
      {
        type: "text",
        title: "Where these come from",
        at: { x: 0, y: 0, w: 24, h: 2 },
        text: "They need the counters of `rscaler jmx starter-counters --tomcat`.",
      },
      graph(
        "Requests",
        "/s",
        { ...each("tomcat-requests"), "{{instance}} errors": counter("tomcat-errors") },
        { min: 0 },
      ),
      graph(
        "Time per request",
        "ms",
        { "{{instance}}": `${counter("tomcat-processing-time")} / (${counter("tomcat-requests")} > 0)` },
        { min: 0 },
      ),
      graph(
        "Connector threads",
        "",
        { ...each("tomcat-threads"), "{{instance}} busy": counter("tomcat-threads-busy") },
        { min: 0 },
      ),
      graph("Sessions", "", each("tomcat-sessions"), { min: 0 }),
    ]),
  ],
};
