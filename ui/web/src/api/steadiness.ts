import { queryOptions } from "@tanstack/react-query";
import { api, must } from "./client";

/** What has disturbed the control plane in the last hour. It is not in the log, so no change announces it. */
export const steadiness = queryOptions({
  queryKey: ["steadiness"],
  queryFn: () => must(api.GET("/api/v1/steadiness")),
  refetchInterval: 4000,
});
