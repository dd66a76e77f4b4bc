import { infiniteQueryOptions, QueryClient, queryOptions } from "@tanstack/react-query";
import type { Schema } from "../lib/forms/schema";
import { type Range, resolve, stepFor } from "../lib/graphs/range";
import { finishedSteps, SUMMED, type Summary, summaryOf, withExtremes } from "../lib/graphs/samples";
import { type Extremes, type Point, seriesKey } from "../lib/graphs/series";
import { apiSpan } from "../lib/time";
import { ApiError, all, api, must, type Schemas, send } from "./client";
import { type Document, KINDS, type Kind, type Objects } from "./kinds";

/**
 * The queries of the page. The first word of each key is the kind that `/api/v1/watch` reports, so that `live.ts` knows what to
 * read again after a change.
 */
export const client = new QueryClient({
  defaultOptions: {
    queries: {
      // The stream reports changes. A tab that becomes visible again reads everything once more.
      staleTime: 15_000,
      gcTime: 120_000,
      refetchOnWindowFocus: true,
      retry: (failures, error) => failures < 2 && error instanceof ApiError && [0, 429, 503].includes(error.status),
      retryDelay: (failures) => 400 * 2 ** failures,
    },
  },
});

export function objects<K extends Kind>(kind: K) {
  return queryOptions({
    queryKey: [kind, "list"],
    queryFn: () => all<Objects[K]>(`/api/v1/${KINDS[kind].path}`),
  });
}

export function object(kind: Kind, name: string) {
  return queryOptions({
    queryKey: [kind, "one", name],
    queryFn: () => send<Document>("GET", `/api/v1/${KINDS[kind].path}/${encodeURIComponent(name)}`),
  });
}

/** One node, or `null` if there is none of this name. A page about one host must not read ten thousand. */
export function oneNode(name: string) {
  return queryOptions({
    queryKey: ["node", "one", name, "listed"],
    // Not by its path, which would be refused and recorded if the person may not see it.
    queryFn: async () => (await all<Objects["node"]>("/api/v1/nodes", { name }))[0] ?? null,
  });
}

export const peers = queryOptions({
  queryKey: ["peer", "list"],
  queryFn: () => all<Schemas["Peer"]>("/api/v1/peers"),
  refetchInterval: 4000,
});

export const settings = queryOptions({
  queryKey: ["settings"],
  queryFn: () => must(api.GET("/api/v1/settings")),
});

export const sampleUsage = queryOptions({
  queryKey: ["sample-usage"],
  queryFn: () => must(api.GET("/api/v1/samples/usage")),
  refetchInterval: 30_000,
});

/** The identity providers at which people can log in. Anybody may read them. */
export const loginProviders = queryOptions({
  queryKey: ["identity-provider", "list", "login"],
  queryFn: () => must(api.GET("/api/v1/login/providers")),
});

/** One page of a list. */
export async function page<T>(
  path: string,
  filter: Record<string, string | undefined>,
  limit: number,
  cursor?: string,
  signal?: AbortSignal,
) {
  const search = new URLSearchParams({ limit: String(limit) });
  for (const [key, value] of Object.entries({ ...filter, cursor })) {
    if (value) {
      search.set(key, value);
    }
  }
  return send<{ items: T[]; next: string | null }>("GET", `${path}?${search}`, undefined, {}, signal);
}

/**
 * A list that is read page by page. After a change all of its pages are read again in order, so that no item is lost that has
 * moved from one page to the next.
 */
export function pages<T>(kind: "run" | "task", filter: Record<string, string | undefined>) {
  return infiniteQueryOptions({
    queryKey: [kind, "list", "pages", filter],
    queryFn: ({ pageParam }) => page<T>(`/api/v1/${kind}s`, filter, 100, pageParam),
    initialPageParam: "",
    getNextPageParam: (last) => last.next ?? undefined,
    select: (data) => data.pages.flatMap((one) => one.items),
  });
}

export function triggerState(name: string) {
  return queryOptions({
    queryKey: ["trigger-state", "one", name],
    queryFn: () => must(api.GET("/api/v1/triggers/{name}/state", { params: { path: { name } } })),
    // Values change more often than the state.
    refetchInterval: 10_000,
  });
}

/** The states of all triggers, each with the series that are not ok. */
export const triggerStates = queryOptions({
  queryKey: ["trigger-state", "list"],
  queryFn: () => all<Schemas["TriggerState"]>("/api/v1/trigger-states"),
  refetchInterval: 10_000,
});

/** The events of a trigger before a time. They cannot change, so they are read only once. */
function firingsBefore(name: string, time: number) {
  return queryOptions({
    queryKey: ["past-firings", name, time],
    queryFn: () => page<Schemas["Event"]>("/api/v1/events", { object: "trigger", name, to: String(time) }, 300),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 600_000,
  });
}

/**
 * When a trigger fired, recovered or was changed since a time, the newest first, with the events before that time. They are read
 * again only when the state of this trigger changes.
 */
export function firings(name: string, from: number) {
  // Rounded down to 5 minutes, so that the key does not change with every second.
  const since = Math.floor(from / 300_000) * 300_000;
  return queryOptions({
    queryKey: ["trigger-state", "one", name, "firings", since],
    queryFn: async ({ signal }) => {
      const [after, before] = await Promise.all([
        page<Schemas["Event"]>(
          "/api/v1/events",
          { object: "trigger", name, from: String(since) },
          1000,
          undefined,
          signal,
        ),
        // A firing that began earlier may not have ended yet.
        client.fetchQuery(firingsBefore(name, since)),
      ]);
      return [...after.items, ...before.items];
    },
    // The old events stay on the graph until the new ones are read.
    placeholderData: (previous, query) => (query?.queryKey[2] === name ? previous : undefined),
  });
}

export function checks(
  filter: { cluster?: string; node?: string; counter?: string; search?: string; failing?: string } = {},
) {
  return queryOptions({
    queryKey: ["check", "list", filter],
    queryFn: () => all<Schemas["Check"]>("/api/v1/checks", filter),
    refetchInterval: 15_000,
  });
}

/** The states of all nodes, and when each was last in contact. */
export const nodeStates = queryOptions({
  queryKey: ["check", "nodes"],
  queryFn: () => all<Schemas["NodeState"]>("/api/v1/node-states"),
  refetchInterval: 15_000,
});

/** The same of one node; `null` if there is none of this name. */
export function nodeState(node: string) {
  return queryOptions({
    queryKey: ["check", "node", node],
    queryFn: async () => (await all<Schemas["NodeState"]>("/api/v1/node-states", { node }))[0] ?? null,
    refetchInterval: 15_000,
  });
}

export function runs(filter: Record<string, string | undefined> = {}, limit = 50) {
  return queryOptions({
    queryKey: ["run", "list", filter, limit],
    queryFn: () => page<Schemas["Run"]>("/api/v1/runs", filter, limit),
  });
}

export const running = runs({ state: "running" });

/** Runs that need approval or are paused. */
export const heldRuns = runs({ held: "true" });

/** The runs of the last day that have failed and are not fixed yet, the newest first. No event says that a day is over. */
export const failedRuns = queryOptions({
  queryKey: ["run", "list", "failed"],
  queryFn: () => all<Schemas["Run"]>("/api/v1/failed-runs"),
  refetchInterval: 60_000,
});

/** What a retry of a run would do: a line for each step. Other runs can change that, so it is read again with the lists. */
export function retryPlan(id: number, isFailedOnly: boolean) {
  return queryOptions({
    queryKey: ["run", "list", "retry-plan", id, isFailedOnly],
    queryFn: () => send<{ steps: string[] }>("GET", `/api/v1/runs/${id}/retry-plan?failed_only=${isFailedOnly}`),
    gcTime: 0,
  });
}

/** The output of all tasks of a run, in groups. It is large, so it is read at intervals and at the end, not after each change. */
export function runOutput({ id, state }: Schemas["Run"], search: string) {
  return queryOptions({
    queryKey: ["run-output", id, state, search],
    queryFn: ({ signal }) =>
      must(api.GET("/api/v1/runs/{id}/output", { params: { path: { id }, query: search ? { search } : {} }, signal })),
    refetchInterval: state === "running" ? 3000 : false,
    placeholderData: (previous, query) => (query?.queryKey[1] === id ? previous : undefined),
  });
}

/** The nodes that fit a selector. The key is that of the list of nodes, so it is read again if a node changes. */
export function selectedNodes(selector: Record<string, string>) {
  return queryOptions({
    queryKey: ["node", "list", "selected", selector],
    queryFn: () => send<Schemas["Selected"]>("GET", `/api/v1/selected-nodes?${new URLSearchParams(selector)}`),
  });
}

/** At most about this many runs or tasks are read. If there are more, the oldest are left out. */
const LISTED_MAX = 1000;
const LISTED_PAGE = 200;

/** Whether a run or task was created since then. One that is no longer stored was created earlier. */
async function isSince(since: number, path: string, signal: AbortSignal): Promise<boolean> {
  try {
    const { created } = await send<{ created: string }>("GET", path, undefined, {}, signal);
    return Date.parse(created) >= since;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) {
      return false;
    }
    throw error;
  }
}

/** All runs since a time, the newest first. */
export function runsSince(filter: Record<string, string>, from: number) {
  // Rounded down to 5 minutes, so that the key does not change with every second.
  const since = Math.floor(from / 300_000) * 300_000;
  return queryOptions({
    queryKey: ["run", "list", "since", filter, since],
    queryFn: async ({ signal }) => {
      const path = "/api/v1/runs";
      const found: Schemas["Run"][] = [];
      let cursor: string | undefined;
      do {
        const { items, next } = await page<Schemas["Run"]>(path, filter, LISTED_PAGE, cursor, signal);
        const within = items.filter((one) => Date.parse(one.created) >= since);
        found.push(...within);
        cursor = within.length === items.length ? (next ?? undefined) : undefined;
        // For each page the API searches only a part of the list. If that part reached back before `since`, there is no more.
        if (cursor && items.length < LISTED_PAGE && !(await isSince(since, `${path}/${cursor}`, signal))) {
          cursor = undefined;
        }
      } while (cursor && found.length < LISTED_MAX);
      return found;
    },
    // The old list is shown until the new one is read, but never that of another filter.
    placeholderData: (previous, query) =>
      JSON.stringify(query?.queryKey[3]) === JSON.stringify(filter) ? previous : undefined,
  });
}

export function run(id: number) {
  return queryOptions({
    queryKey: ["run", "one", id],
    queryFn: () => must(api.GET("/api/v1/runs/{id}", { params: { path: { id } } })),
    // The outcome of a release follows its rollback, whose changes are reported for another run.
    refetchInterval: ({ state }) => state.data?.rollback?.state === "running" && 1000,
  });
}

export function tasks(filter: Record<string, string | undefined> = {}, limit = 100) {
  return queryOptions({
    queryKey: ["task", "list", filter, limit],
    queryFn: () => page<Schemas["Task"]>("/api/v1/tasks", filter, limit),
  });
}

export function task(id: number) {
  return queryOptions({
    queryKey: ["task", "one", id],
    queryFn: () => must(api.GET("/api/v1/tasks/{id}", { params: { path: { id } } })),
  });
}

/** The files that a task has left behind. */
export function taskFiles(id: number) {
  return queryOptions({
    queryKey: ["task", "one", id, "files"],
    queryFn: () => all<Schemas["TaskFile"]>(`/api/v1/tasks/${id}/files`),
  });
}

/** A series is drawn with at most this many points. */
export const POINTS_MAX = 800;

export interface SamplesWanted {
  /** Without a counter: how many hosts the cluster had, and what the rules of its scaling policy measured. */
  counter: string | null;
  cluster?: string;
  node?: string;
  jvm?: string;
  range: Range;
  /** How often the counter is read, in ms. */
  interval: number;
  agg?: string;
  across?: string;
  points?: number;
  /** Whether to ask for steps even if there are few samples. */
  stepped?: boolean;
  /** Whether averages come with the lowest and the highest sample of their steps. */
  hasExtremes?: boolean;
}

export interface Samples {
  series: (Schemas["SeriesPoints"] & { extremes?: Extremes[] })[];
  from: number;
  to: number;
  /** Length of a step in ms; `null` if the points are single samples. */
  step: number | null;
  /** The times of which single samples are no longer stored. */
  rolledUp: Schemas["RolledUp"][];
}

/** How many points the API accepts for counters with very many series, so that it need not refuse the same request again. */
const fitting = new Map<string, number>();
/** With fewer points than this a graph is useless. */
const POINTS_MIN = 50;

/** The most points that one answer of the API may have. */
const ANSWER_POINTS_MAX = 250_000;

/** How many points the API will probably accept, if each node of the cluster has one series. */
function likelyFitting({ node, cluster, across }: SamplesWanted): number {
  if (node || across) {
    return POINTS_MAX;
  }
  const nodes = client.getQueryData(objects("node").queryKey) ?? [];
  const series = nodes.filter((one) => one.cluster === cluster).length;
  return Math.max(POINTS_MIN, Math.min(POINTS_MAX, Math.floor(ANSWER_POINTS_MAX / Math.max(1, series + 1))));
}

/** Reads samples in as many points as a graph can show, or in fewer if there are too many series for one answer. */
export async function readSamples(wanted: SamplesWanted, signal?: AbortSignal): Promise<Samples> {
  const { from, to } = resolve(wanted.range, Date.now());
  const place = `${wanted.counter}/${wanted.cluster}/${wanted.node}`;
  for (let points = Math.min(wanted.points ?? POINTS_MAX, fitting.get(place) ?? likelyFitting(wanted)); ; ) {
    try {
      return await readOnce(wanted, from, to, points, signal);
    } catch (error) {
      const isTooMuch = error instanceof ApiError && error.status === 422;
      if (!isTooMuch || points / 2 < POINTS_MIN) {
        throw error;
      }
      points = Math.floor(points / 2);
      fitting.set(place, points);
    }
  }
}

async function readOnce(wanted: SamplesWanted, from: number, to: number, points: number, signal?: AbortSignal) {
  let step = stepFor(to - from, points, wanted.interval);
  if ((wanted.across || wanted.stepped || wanted.agg === "rate") && step === null) {
    step = Math.max(wanted.interval, 1000);
  }
  const place = wanted.node
    ? wanted.jvm
      ? `nodes/${encodeURIComponent(wanted.node)}/jvms/${encodeURIComponent(wanted.jvm)}`
      : `nodes/${encodeURIComponent(wanted.node)}`
    : `clusters/${encodeURIComponent(wanted.cluster ?? "")}`;
  const what = wanted.counter === null ? "scaling" : `counters/${encodeURIComponent(wanted.counter)}`;
  const query = new URLSearchParams({ from: String(Math.floor(from)), to: String(Math.ceil(to) + 1000) });
  if (step !== null) {
    query.set("step", apiSpan(step));
  }
  if (wanted.across) {
    query.set("across", wanted.across);
  }
  // Needed without a step, too: of old samples only averages and extremes are stored.
  const read = (agg: string) =>
    send<Schemas["SamplesAnswer"]>(
      "GET",
      `/api/v1/${place}/${what}/samples?${query}&agg=${encodeURIComponent(agg)}`,
      undefined,
      {},
      signal,
    );
  const { series, rolled_up } = await read(wanted.agg ?? "avg");
  if (wanted.hasExtremes && (step !== null || rolled_up?.length)) {
    const [lows, highs] = await Promise.all([read("min"), read("max")]);
    return { series: withExtremes(series, lows.series, highs.series), from, to, step, rolledUp: rolled_up ?? [] };
  }
  if (wanted.across && step !== null) {
    for (const one of series) {
      one.points = finishedSteps(one.points, { now: to, step, interval: wanted.interval });
    }
  }
  return { series, from, to, step, rolledUp: rolled_up ?? [] };
}

export function samples(wanted: SamplesWanted, refresh: number | false) {
  return queryOptions({
    queryKey: ["samples", wanted],
    queryFn: ({ signal }) => readSamples(wanted, signal),
    refetchInterval: refresh,
    // The old samples are shown until the new ones are read, but never those of another counter.
    placeholderData: (previous, query) => {
      const before = query?.queryKey[1] as SamplesWanted | undefined;
      const isSame = (["counter", "cluster", "node", "jvm"] as const).every((part) => before?.[part] === wanted[part]);
      return isSame ? previous : undefined;
    },
  });
}

/**
 * One value for a whole cluster, as triggers compare it. Steps are three intervals long, so that each has a sample of every host
 * although the hosts are read at different moments.
 */
export function overCluster(across: string, every: number): Pick<SamplesWanted, "interval" | "agg" | "across"> {
  return { interval: 3 * every, agg: "avg", across };
}

/** Minimum, maximum, average and count of each series, by its key: from all samples, not from the points of a graph. */
export function summaries(wanted: SamplesWanted, refresh: number | false) {
  return queryOptions({
    queryKey: ["samples", "summaries", wanted],
    queryFn: async ({ signal }) => {
      const read = async (agg: string) => {
        const { series } = await readSamples({ ...wanted, agg, stepped: true, hasExtremes: false }, signal);
        return new Map(series.map((one) => [seriesKey(one), one.points.map((point) => point[1] as number)]));
      };
      const values = await Promise.all(SUMMED.map(read));
      const keys = [...(values[0]?.keys() ?? [])];
      return new Map<string, Summary>(keys.map((key) => [key, summaryOf(values.map((steps) => steps.get(key) ?? []))]));
    },
    refetchInterval: refresh,
  });
}

/** The newest sample of each series of a counter, by its key, whatever the range. */
export function newest({ counter, cluster, node, jvm }: SamplesWanted, refresh: number | false) {
  const filter = { counter: counter ?? undefined, ...(node ? { node } : { cluster }), jvm };
  return queryOptions({
    queryKey: ["samples", "newest", filter],
    queryFn: async () => {
      const series = await all<Schemas["SeriesInfo"]>("/api/v1/series", filter);
      return new Map(series.map((one) => [seriesKey(one), (one.last ?? undefined) as Point | undefined]));
    },
    refetchInterval: refresh,
  });
}

/** The API's description of itself, from which forms are made. */
export const description = queryOptions({
  queryKey: ["openapi"],
  queryFn: () => send<{ components: { schemas: Record<string, Schema> } }>("GET", "/api/openapi.json"),
  staleTime: Number.POSITIVE_INFINITY,
});

/** The objects of a kind as they are now, for a decision that the cache is too old for. */
export function fresh<K extends Kind>(kind: K) {
  return client.fetchQuery({ ...objects(kind), staleTime: 0 });
}
