import { useQueries, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Schemas } from "../../../api/client";
import { page, tasks } from "../../../api/queries";
import { TASKS_AT_ONCE } from "../../../lib/runs/overview/grid";
import { FAILURES } from "../../../lib/runs/runs";

type Task = Schemas["Task"];

const PAGES_MAX = 20;

/** The tasks of a large run. They are read at intervals and at its end, not after each change. */
function manyTasks(id: number, state: string | undefined) {
  return {
    queryKey: ["run-tasks", id, state],
    queryFn: async ({ signal }: { signal: AbortSignal }) => {
      const found: Task[] = [];
      let cursor: string | undefined;
      for (let read = 0; read < PAGES_MAX && (read === 0 || cursor); read += 1) {
        const { items, next } = await page<Task>("/api/v1/tasks", { run: String(id) }, TASKS_AT_ONCE, cursor, signal);
        found.push(...items);
        cursor = next ?? undefined;
      }
      return found;
    },
    refetchInterval: state === "running" && 15_000,
    staleTime: Number.POSITIVE_INFINITY,
    structuralSharing: false,
  };
}

const itemsOf = (results: { data?: { items: Task[] } | undefined }[]) => results.map(({ data }) => data?.items);

/** The tasks of a run, ordered by id. The newest are always up to date, and so are those that went wrong or ask something. */
export function useTasks(id: number, state: string | undefined) {
  const run = String(id);
  const first = useQuery(tasks({ run }, TASKS_AT_ONCE));
  const isLarge = Boolean(first.data?.next);
  const many = useQuery({ ...manyTasks(id, state), enabled: isLarge, placeholderData: (previous) => previous }).data;
  const urgent = useQueries({
    queries: (isLarge ? [...FAILURES, "asking"] : []).map((state) => tasks({ run, state }, TASKS_AT_ONCE)),
    combine: itemsOf,
  });
  const newest = first.data?.items;
  const list = useMemo(() => {
    const all = [many, newest, ...urgent].flatMap((items) => items ?? []);
    return [...new Map(all.map((task) => [task.id, task])).values()].sort((a, b) => a.id - b.id);
  }, [many, newest, urgent]);
  return { list, first, isRead: [newest, ...urgent].every(Boolean) };
}
