import type { Completion, CompletionContext } from "@codemirror/autocomplete";
import type { Extension } from "@codemirror/state";
import { newCompleteStrategy, type PrometheusClient, PromQLExtension } from "@prometheus-io/codemirror-promql";
import { labelNames, labelValues, metricMetadata } from "../../api/promql";
import { client } from "../../api/queries";
import { isBare, selector } from "../../lib/promql/quote";

const among = (metric?: string) => ({ match: metric ? selector(metric) : undefined });

/** Suggestions share the page's session, queue and cache. If names can't be read, functions are still suggested. */
const names: PrometheusClient = {
  metricNames: () => names.labelValues("__name__"),
  labelNames: (metric) => client.fetchQuery(labelNames(among(metric))).catch(() => []),
  labelValues: (label, metric) => client.fetchQuery(labelValues(label, among(metric))).catch(() => []),
  metricMetadata: () => client.fetchQuery(metricMetadata).catch(() => ({})),
  // The interface demands these two, but completion never calls them.
  series: async () => [],
  flags: async () => ({}),
};

const WINDOWS: Completion[] = [
  { label: "$__rate_interval", detail: "the right window for a rate", boost: 1 },
  { label: "$__interval", detail: "one step of the graph" },
  { label: "$__range", detail: "the whole range" },
];

const usual = newCompleteStrategy({ remote: names });

async function complete(context: CompletionContext) {
  const window = context.matchBefore(/[\w})]\[(\$\w*)?/);
  if (window) {
    return { from: window.from + 2, options: WINDOWS };
  }
  const found = await usual.promQL(context);
  // The package inserts names as they are, but `jvm.heap-used` needs quotes.
  const metrics = new Set(client.getQueryData(labelValues("__name__").queryKey)?.filter((name) => !isBare(name)));
  const safe = (one: Completion) =>
    one.type === "constant" && metrics.has(one.label) ? { ...one, apply: selector(one.label) } : one;
  return found && { ...found, options: found.options.map(safe) };
}

/** Prometheus's own grammar, completion and checks. */
export function promqlLanguage(): Extension {
  const promql = new PromQLExtension().setComplete({ completeStrategy: { promQL: complete } });
  const check = promql.getLinter().promQL();
  // The grammar knows no variables and would mark each as a mistake. The peer checks such a query when it runs.
  promql.setLinter({
    promQL: () => (view) => (/^\s*$|\$[\w{]|\[\[/.test(view.state.doc.toString()) ? [] : check(view)),
  });
  return promql.asExtension();
}
