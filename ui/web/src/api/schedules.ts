import { queryOptions } from "@tanstack/react-query";
import { all, type Schemas } from "./client";

/** The next times and the last run of each schedule. */
export const scheduleStates = queryOptions({
  queryKey: ["schedule", "list", "states"],
  queryFn: () => all<Schemas["ScheduleState"]>("/api/v1/schedule-states"),
  // The key makes it follow changes of schedules. Runs also end without such a change.
  refetchInterval: 5000,
});
