import { useQueries, useQuery } from "@tanstack/react-query";
import { tasks } from "../../../api/queries";
import { FAILURES } from "../../../lib/runs/runs";

export const TASKS_READ = 1000;

/** One page of the tasks of a run. If it has more, those that went wrong are read too: they matter most. */
export function useTasks(id: number) {
  const run = String(id);
  const first = useQuery(tasks({ run }, TASKS_READ));
  const failures = useQueries({
    queries: (first.data?.next ? FAILURES : []).map((state) => tasks({ run, state }, TASKS_READ)),
  });
  const queries = [first, ...failures];
  const byId = new Map(queries.flatMap(({ data }) => data?.items ?? []).map((task) => [task.id, task]));
  return { list: [...byId.values()], first, isRead: queries.every(({ data }) => data) };
}
