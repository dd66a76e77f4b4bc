import { skipToken, useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { useLocation } from "react-router";
import type { Schemas } from "../../api/client";
import { hostHistoryIn } from "../../api/history";
import { client, objects, runsSince } from "../../api/queries";
import { useNow, usePrefs } from "../../app/prefs";
import { type Mark, marksOf, marksOfHistory } from "../../lib/graphs/marks";
import { absolute, DEFAULT_RANGE, pan, type Range, rangeIn, refreshOf, resolve } from "../../lib/graphs/range";
import { countersOf } from "../../lib/triggers/triggers";
import { useQueryString } from "../hooks/useQueryString";
import { useHostsAt } from "../hosts/usePlace";

/** The time range and the refresh rate of a page with graphs. The URL keeps them; `start` applies if it names no range. */
export function useView(start: Range = DEFAULT_RANGE) {
  const { params, change } = useQueryString();
  const { zone } = usePrefs();
  // All views of a page share it, until the page is left. Nobody has chosen it, so it stays out of the address.
  const queryKey = ["fitted", useLocation().pathname];
  const fitted = useQuery<Range>({ queryKey, queryFn: skipToken, gcTime: 0 }).data;
  const shorten = (shorter: Range) => void (params.has("from") || client.setQueryData(queryKey, shorter));
  const range = rangeIn(params.get("from") ?? undefined, params.get("to") ?? undefined, zone) ?? fitted ?? start;
  const refresh = params.get("refresh") ?? "10s";
  const before = useRef<Range[]>([]);
  const show = (next: Range) => change(paramsOf(next));
  const zoom = (to: Range) => {
    before.current.push(range);
    show(to);
  };
  const unzoom = () => {
    const last = before.current.pop();
    if (last) {
      show(last);
    }
  };
  return { params, range, refresh, change, zoom, unzoom, shorten };
}

/** The parameters of the address that name a range. */
export function paramsOf({ from, to }: Range) {
  return { from, to: to === "now" ? null : to };
}

/** The properties with which a graph follows and moves the range of its page. */
export function movesOf({
  range,
  refresh,
  change,
  zoom,
  unzoom,
}: Pick<Context, "range" | "change" | "zoom" | "unzoom"> & { refresh: string | number | false }) {
  return {
    range,
    refresh: typeof refresh === "string" ? refreshOf({ range, refresh }) : refresh,
    onZoom: (from: number, to: number) => zoom(absolute(from, to)),
    onReset: unzoom,
    onPan: (part: number) => change({ ...pan(range, part, Date.now()) }),
  };
}

/** What graphs are about: a cluster, and perhaps one of its nodes or JVMs. */
interface Place {
  cluster: string;
  node: string | null;
  jvm: string | null;
}

export interface Context extends Place {
  range: Range;
  refresh: number | false;
  agg: string;
  triggers: Schemas["Trigger"][];
  /** The history of the host, or else the runs in the cluster. */
  marks: Mark[];
  /** The page of a single counter, for the same place and time. */
  toCounter: (name: string) => string;
  change: (changes: Record<string, string | null>) => void;
  /** Shows another range. `unzoom` goes back to the range before, if there is one. */
  zoom: (to: Range) => void;
  unzoom: () => void;
}

/** The enabled triggers of the cluster that watch a counter. */
export function watchersOf(counter: string, { triggers, cluster }: Context): Schemas["Trigger"][] {
  return triggers.filter(
    (one) => one.cluster === cluster && one.enabled !== false && countersOf(one).includes(counter),
  );
}

/** The counters that triggers watch first, then loads, then the others in their order. */
export function byWeight(counters: readonly Schemas["Counter"][], context: Context): Schemas["Counter"][] {
  const weight = ({ name, unit }: Schemas["Counter"]) =>
    (watchersOf(name, context).length > 0 ? 2 : 0) + Number(unit === "load");
  return [...counters].sort((a, b) => weight(b) - weight(a));
}

function useMarks(view: ReturnType<typeof useView>, { cluster, node }: Place): Mark[] {
  const { from } = resolve(view.range, useNow(30_000));
  const history = useQuery({
    ...hostHistoryIn(node ?? "", view.range),
    enabled: Boolean(node),
    refetchInterval: refreshOf(view),
  }).data;
  const nodes = useHostsAt({ cluster, node }) ?? [];
  const runs = useQuery({ ...runsSince({ cluster }, from), enabled: !node && cluster !== "" }).data ?? [];
  if (node) {
    return marksOfHistory(node, history?.items ?? []);
  }
  const own = new Set(nodes.map((one) => one.name));
  return marksOf(runs.filter((run) => Date.parse(run.created) >= from && (!run.node || own.has(run.node))));
}

/** What all graphs of a page share: the place, the time, and the triggers and runs that are drawn on them. */
export function useGraphContext(view: ReturnType<typeof useView>, place: Place): Context {
  const { params, range, change, zoom, unzoom } = view;
  const triggers = useQuery(objects("trigger")).data ?? [];
  const marks = useMarks(view, place);
  // A rate makes sense only for the total for which it was chosen.
  const isRateLeft = params.get("agg") === "rate" && !params.get("counter");
  return {
    ...place,
    range,
    agg: isRateLeft ? "avg" : (params.get("agg") ?? "avg"),
    refresh: refreshOf(view),
    triggers,
    marks,
    toCounter: (name) => {
      const search = new URLSearchParams(params);
      for (const key of ["view", "only", "hide", "q", "legend", "compare", "stack", "unit"]) {
        search.delete(key);
      }
      search.delete("agg", "rate");
      for (const [key, value] of Object.entries({ ...place, counter: name })) {
        if (value) {
          search.set(key, value);
        }
      }
      return `/monitor?${search}`;
    },
    change,
    zoom,
    unzoom,
  };
}
