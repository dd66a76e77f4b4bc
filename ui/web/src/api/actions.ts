import { queryOptions } from "@tanstack/react-query";
import { all, type Schemas } from "./client";

/** How the kept runs of each action went. The peer looks at all runs for it, so it is not read again after each change. */
export const actionStates = queryOptions({
  queryKey: ["action", "list", "run-states"],
  queryFn: () => all<Schemas["ActionState"]>("/api/v1/action-states"),
  staleTime: 0,
  refetchInterval: 5000,
});
