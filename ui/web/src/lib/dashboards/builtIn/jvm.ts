import { formulaOf, NAMED } from "../../promql/measures";
import { JVM_HEAP } from "../paths";
import type { Dashboard } from "../types";
import { graph, HOW_FULL, NONE_IS_GOOD, number, rate, row } from "./panels";

const HERE = 'node="$node", jvm="$jvm"';
const of = (metric: string, more = "") => `${metric}{${HERE}${more && `, ${more}`}}`;
const sum = (expr: string, ...labels: string[]) => `sum by (${["node", "jvm", ...labels].join(", ")}) (${expr})`;
/** The largest, so that two counters for one JVM don't count it twice. */
const one = (expr: string, ...labels: string[]) => `max by (${["node", "jvm", ...labels].join(", ")}) (${expr})`;
/** A counter of `rscaler jmx starter-counters`. It is drawn for a JVM that has no counter of type `jvm`. */
const starter = (name: string) => `{"${name}", ${HERE}}`;
const or = (expr: string, otherwise: string) => `(${expr} or on (node, jvm) ${otherwise})`;

const memory = (what: string, area: string, name: string) =>
  or(one(of(`jvm_memory_${what}_bytes`, `area="${area}"`)), one(starter(name)));
const heap = (what: string) => memory(what, "heap", `jvm-heap-${what}`);
const starterHeap = `100 * ${one(starter("jvm-heap-used"))} / (${one(starter("jvm-heap-max"))} > 0)`;
const gauge = (metric: string, name: string) => or(one(of(metric)), one(starter(name)));
const cpu = `100 * ${one(rate(of("process_cpu_seconds_total")))}`;
const pauses = or(`100 * ${one(rate(of("jvm_gc_collection_seconds_sum")), "gc")}`, `${starter("jvm-gc-time")} / 10`);
const perSecond = (metric: string, name: string) => or(one(rate(of(metric)), "port"), starter(name));
const requests = perSecond("tomcat_requestcount_total", "tomcat-requests");
const threads = (ofConnector: string, ofExecutor: string) =>
  `(${one(of(`tomcat_threadpool_${ofConnector}`), "port")} or ${one(of(`tomcat_executor_${ofExecutor}`), "name")})`;
const connections = (state: string) => one(of("", `__name__=~"(tomcat|hikaricp)_connections_${state}"`), "pool");

const FROM_ZERO = { min: 0 };
const limit = (series: string) => ({ min: 0, styles: [{ series, color: "gray", dashed: true }] });

export const jvm: Dashboard = {
  name: "jvm",
  title: "JVM",
  description: "Memory, garbage collection and threads of one JVM, and Tomcat's requests.",
  variables: [
    { name: "node", title: "Host", label: "node", of: `{${JVM_HEAP}}` },
    { name: "jvm", title: "JVM", label: "jvm", of: `{${JVM_HEAP}, node="$node"}` },
  ],
  rows: [
    row({}, [
      number("Heap used", "%", or(one(formulaOf(NAMED.heap, HERE)), starterHeap), HOW_FULL),
      number("Time in GC", "%", sum(pauses), { decimals: 1 }),
      number("Live threads", "", gauge("jvm_threads_current", "jvm-threads")),
      number("Deadlocked threads", "", one(of("jvm_threads_deadlocked")), NONE_IS_GOOD),
      number("Open files", "", gauge("process_open_fds", "jvm-open-files")),
      number("Uptime", "s", `time() - ${one(of("process_start_time_seconds"))}`, { decimals: 1 }),
      graph(
        "Heap",
        "bytes",
        { used: heap("used"), committed: heap("committed"), max: `${heap("max")} > 0` },
        limit("max"),
      ),
      graph(
        "CPU",
        "%",
        { "of one processor": cpu, "of all processors": `100 * (${starter("jvm-cpu")} >= 0)` },
        FROM_ZERO,
      ),
      graph("Time in garbage collection", "%", { "{{gc}}{{instance}}": pauses }, FROM_ZERO),
      graph(
        "Garbage collections",
        "/s",
        {
          "{{gc}}{{instance}}": or(one(rate(of("jvm_gc_collection_seconds_count")), "gc"), starter("jvm-gc-count")),
        },
        FROM_ZERO,
      ),
      graph(
        "Threads",
        "",
        {
          live: gauge("jvm_threads_current", "jvm-threads"),
          daemon: gauge("jvm_threads_daemon", "jvm-threads-daemon"),
          blocked: one(of("jvm_threads_state", 'state="BLOCKED"')),
        },
        FROM_ZERO,
      ),
      graph("Memory pools", "bytes", { "{{pool}}": one(of("jvm_memory_pool_used_bytes"), "pool") }, FROM_ZERO),
      graph("Memory outside the heap", "bytes", { used: memory("used", "nonheap", "jvm-non-heap-used") }, FROM_ZERO),
      graph("Classes", "", { loaded: gauge("jvm_classes_currently_loaded", "jvm-classes") }, FROM_ZERO),
    ]),
    row({ title: "Tomcat", collapsed: true }, [
      graph(
        "Requests",
        "/s",
        {
          "{{port}}{{instance}}": requests,
          "{{port}}{{instance}} errors": perSecond("tomcat_errorcount_total", "tomcat-errors"),
        },
        FROM_ZERO,
      ),
      graph(
        "Time per request",
        "ms",
        {
          "{{port}}{{instance}}": `${perSecond("tomcat_processingtime_total", "tomcat-processing-time")} / (${requests} > 0)`,
        },
        FROM_ZERO,
      ),
      graph(
        "Connector threads",
        "",
        {
          "{{port}}{{name}}{{instance}}": or(threads("currentthreadcount", "poolsize"), starter("tomcat-threads")),
          "{{port}}{{name}}{{instance}} busy": or(
            threads("currentthreadsbusy", "activecount"),
            starter("tomcat-threads-busy"),
          ),
          "{{port}}{{name}} max": threads("maxthreads", "maxthreads"),
        },
        FROM_ZERO,
      ),
      graph(
        "Sessions",
        "",
        {
          "{{host}}{{context}}{{instance}}": or(
            one(of("tomcat_session_activesessions"), "host", "context"),
            starter("tomcat-sessions"),
          ),
        },
        FROM_ZERO,
      ),
    ]),
    row({ title: "Pools of JDBC connections", collapsed: true }, [
      graph("In use", "", { "{{pool}}": connections("active"), "{{pool}} max": connections("max") }, FROM_ZERO),
      graph("Free", "", { "{{pool}}": connections("idle") }, FROM_ZERO),
    ]),
  ],
};
