import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { api, must, type Schemas } from "../../api/client";
import { tasksOf } from "../../lib/runs/runs";

const LOST_MAX = 1000;

/** Tells how many tasks of each of these runs were lost; `undefined` if that is not known. One request serves all runs. */
export function useLost(runs: readonly Schemas["Run"][]): (run: number) => number | undefined {
  const failures = runs.map((run) => [run.id, tasksOf(run).failed]).filter(([, failed]) => failed);
  // Not under the key of tasks, which would be read again whenever any task changes.
  const { data } = useQuery({
    queryKey: ["lost-tasks", failures],
    queryFn: () => must(api.GET("/api/v1/tasks", { params: { query: { state: "lost", limit: LOST_MAX } } })),
    enabled: failures.length > 0,
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  return (run) => (data && !data.next ? data.items.filter((task) => task.run === run).length : undefined);
}
