import { infiniteQueryOptions, queryOptions } from "@tanstack/react-query";
import type { Incident } from "../lib/incidents/incidents";
import { api, must, send } from "./client";
import { client, page } from "./queries";

/** With `from`, the incidents that have ended since then follow the open ones. */
export type IncidentFilter = Partial<
  Record<"trigger" | "node" | "cluster" | "from" | "to" | "search", string | undefined>
>;

const PATH = "/api/v1/incidents";

/** These keys follow the states of all triggers, because a change names only the trigger. */
const KEY = ["trigger-state", "list", "incidents"];

/** No change announces that a duration has grown, or that a repair or a message has ended. */
const REFRESH_MS = 10_000;

/** The first incidents, the worst first. */
export function incidents(filter: IncidentFilter, limit: number) {
  return queryOptions({
    queryKey: [...KEY, "first", filter, limit],
    queryFn: () => page<Incident>(PATH, filter, limit),
    refetchInterval: REFRESH_MS,
  });
}

/** All incidents, page by page. */
export function incidentPages(filter: IncidentFilter) {
  return infiniteQueryOptions({
    queryKey: [...KEY, "pages", filter],
    queryFn: ({ pageParam }) => page<Incident>(PATH, filter, 100, pageParam),
    initialPageParam: "",
    getNextPageParam: (last) => last.next ?? undefined,
    select: (data) => data.pages.flatMap((one) => one.items),
    refetchInterval: REFRESH_MS,
  });
}

/** All incidents at once, for a file. */
export async function allIncidents(filter: IncidentFilter): Promise<Incident[]> {
  // An incident that begins meanwhile moves the others, so one may be on two pages.
  const byId = new Map<number, Incident>();
  let cursor: string | null = "";
  while (cursor !== null) {
    const { items, next }: { items: Incident[]; next: string | null } = await page<Incident>(
      PATH,
      filter,
      1000,
      cursor,
    );
    for (const one of items) {
      byId.set(one.id, one);
    }
    cursor = next;
  }
  return [...byId.values()];
}

/** How many incidents each trigger had. */
export function incidentSummary(filter: IncidentFilter) {
  return queryOptions({
    queryKey: [...KEY, "summary", filter],
    queryFn: () => must(api.GET("/api/v1/incident-summary", { params: { query: filter as never } })),
    refetchInterval: REFRESH_MS,
  });
}

/** One incident, with its timeline and its alerts. */
export function incident(id: number) {
  return queryOptions({
    queryKey: [...KEY, "one", id],
    queryFn: () => must(api.GET("/api/v1/incidents/{id}", { params: { path: { id } } })),
    refetchInterval: ({ state: { data } }) => (data ? (data.repair === "running" ? 2000 : REFRESH_MS) : false),
  });
}

export async function changeIncident(id: number, verb: "acknowledge" | "close", note: string): Promise<void> {
  await send("POST", `${PATH}/${id}/${verb}`, { note });
  await client.invalidateQueries({ queryKey: ["trigger-state"] });
}
