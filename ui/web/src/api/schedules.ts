import { queryOptions } from "@tanstack/react-query";
import { all, api, must, type Schemas } from "./client";

/** The next times and the last run of each schedule. */
export const scheduleStates = queryOptions({
  queryKey: ["schedule", "list", "states"],
  queryFn: () => all<Schemas["ScheduleState"]>("/api/v1/schedule-states"),
  // The key makes it follow changes of schedules. Runs also end without such a change.
  refetchInterval: 5000,
});

/** The next times of a schedule that is not saved. */
export function schedulePreview(body: Pick<Schemas["Schedule"], "cron" | "time_zone" | "every">) {
  return queryOptions({
    queryKey: ["schedule-preview", body],
    queryFn: async ({ signal }) => ({
      ...(await must(api.POST("/api/v1/schedules/preview", { body, signal }))),
      asked: body,
    }),
    refetchInterval: ({ state }) => (state.error ? false : 30_000),
  });
}

/** The time zones that the peer knows. Those of the browser may differ. */
export const timeZones = queryOptions({
  queryKey: ["time-zones"],
  queryFn: async () => (await must(api.GET("/api/v1/time-zones"))).items,
  staleTime: Number.POSITIVE_INFINITY,
});
