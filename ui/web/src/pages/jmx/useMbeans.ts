import { queryOptions } from "@tanstack/react-query";
import { ApiError, type Schemas, send } from "../../api/client";
import { patternsFor } from "../../lib/fleet/mbeans";
import type { Domain } from "../../lib/fleet/mbeanTree";
import { pathWith } from "../../lib/navigation/paths";

export type Mbean = Schemas["Mbean"];

/** A JVM of a node. */
export interface Place {
  node: string;
  jvm: string;
}

interface Asked {
  pattern?: string;
  cursor?: string;
  limit: number;
  values?: boolean;
}

/** Reads MBeans. Their values are left out unless they are asked for. */
export function ask({ node, jvm }: Place, asked: Asked, signal?: AbortSignal): Promise<Schemas["Mbeans"]> {
  const { pattern, cursor, limit, values = false } = asked;
  const mbeans = `/api/v1/nodes/${encodeURIComponent(node)}/jvms/${encodeURIComponent(jvm)}/mbeans`;
  const path = pathWith(mbeans, { limit: String(limit), values: String(values), pattern, cursor });
  return send("GET", path, undefined, {}, signal);
}

/** How many MBeans are read at once. */
const PAGE = 200;
/** At most this many requests are made for one tree. */
const PAGES_MAX = 60;

export interface Tree {
  domains: Domain[];
  /** How many MBeans the JVM has. */
  matched: number;
  isWhole: boolean;
}

/**
 * Reads the first MBeans of every domain. The API lists MBeans by name and can start after any name. So the rest of a
 * large domain is skipped, and the next request starts at the next domain. For each request the JVM sends all names that
 * match, which takes seconds if it has very many: so there are as few as possible.
 */
async function readTree(place: Place, signal?: AbortSignal): Promise<Tree> {
  const domains = new Map<string, Domain>();
  /** The domains with which a page ended, and where each goes on. */
  const cut = new Map<Domain, string>();
  let matched = 0;
  let cursor: string | undefined;
  let hasEnded = false;
  for (let pages = 0; pages < PAGES_MAX && !hasEnded; pages += 1) {
    const page = await ask(place, { limit: PAGE, cursor }, signal);
    matched = page.matched;
    for (const mbean of page.items) {
      const known = domains.get(mbean.domain) ?? { name: mbean.domain, mbeans: [], count: 0 };
      known.mbeans.push(mbean);
      known.count = known.mbeans.length;
      domains.set(mbean.domain, known);
    }
    const last = domains.get(page.items.at(-1)?.domain ?? "");
    if (last && page.next) {
      cut.set(last, page.next);
      cursor = `${last.name}:\uffff`;
    } else {
      hasEnded = true;
    }
  }
  const all = [...domains.values()];
  const unread = matched - all.reduce((sum, { count }) => sum + count, 0);
  for (const [domain, next] of cut) {
    const hasEnough = domain.mbeans.length >= PAGE / 2;
    if (hasEnough && hasEnded && cut.size === 1 && unread > PAGE) {
      domain.count += unread;
      continue;
    }
    const limit = domain.mbeans.length < PAGE ? PAGE : 1;
    const more = await ask(place, { pattern: `${domain.name}:*`, limit, cursor: next }, signal);
    domain.mbeans.push(...more.items);
    domain.count = more.matched;
  }
  return { domains: all, matched, isWhole: hasEnded && all.every(({ count, mbeans }) => count <= mbeans.length) };
}

export function treeOf(place: Place) {
  return queryOptions({
    queryKey: ["mbeans", place, "tree"],
    queryFn: ({ signal }) => readTree(place, signal),
    // MBeans come and go.
    refetchInterval: 30_000,
    retry: false,
  });
}

/** Searches in the JVM, for MBeans that the page has not read. */
export function found(place: Place, typed: string) {
  return queryOptions({
    queryKey: ["mbeans", place, "found", typed],
    queryFn: async ({ signal }) => {
      const answers = await Promise.all(
        patternsFor(typed).map((pattern) => ask(place, { pattern, limit: PAGE }, signal)),
      );
      const all = new Map(answers.flatMap((answer) => answer.items).map((mbean) => [mbean.name, mbean]));
      return { mbeans: [...all.values()], isCut: answers.some((answer) => answer.next !== null) };
    },
    retry: false,
  });
}

/** One MBean with its values. If these take too long, it comes without them, and `late` says why. */
export function one(place: Place, name: string, every: number | false) {
  return queryOptions({
    queryKey: ["mbeans", place, "one", name],
    queryFn: async ({ signal }) => {
      try {
        const { items } = await ask(place, { pattern: name, limit: 1, values: true }, signal);
        return { mbean: items[0] ?? null, at: Date.now(), late: null };
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 504)) {
          throw error;
        }
        const { items } = await ask(place, { pattern: name, limit: 1 }, signal);
        return { mbean: items[0] ?? null, at: Date.now(), late: error.message };
      }
    },
    refetchInterval: every,
    staleTime: 0,
    retry: false,
  });
}
