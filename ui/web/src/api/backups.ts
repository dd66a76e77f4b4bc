import { queryOptions } from "@tanstack/react-query";
import { api, must } from "./client";

/** The last backups, and what is wrong with them. No change announces a new one. */
export const backups = queryOptions({
  queryKey: ["backups"],
  queryFn: () => must(api.GET("/api/v1/backups")),
  refetchInterval: 15_000,
});
