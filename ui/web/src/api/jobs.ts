import { queryOptions } from "@tanstack/react-query";
import { all, api, must, type Schemas } from "./client";

/** The last run and the open runs of each job. */
export const jobStates = queryOptions({
  queryKey: ["job", "list", "states"],
  queryFn: () => all<Schemas["JobState"]>("/api/v1/job-states"),
  // The key makes it follow changes of jobs. Runs begin and end without such a change.
  staleTime: 0,
  refetchInterval: 5000,
});

/** What a job would do if it were started now. */
export function jobPlan(name: string, body: Schemas["JobRequest"]) {
  return queryOptions({
    queryKey: ["job", "one", name, "plan", body],
    queryFn: ({ signal }) => must(api.POST("/api/v1/jobs/{name}/plan", { params: { path: { name } }, body, signal })),
    refetchInterval: ({ state }) => (state.error ? false : 5000),
    // The request may contain secrets.
    gcTime: 0,
  });
}
