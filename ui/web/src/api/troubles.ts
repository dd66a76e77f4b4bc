import { queryOptions } from "@tanstack/react-query";
import { all, type Schemas } from "./client";

/** All that the control plane knows to be wrong now, and its standing advice. Not all of it is in the log. */
export const troubles = queryOptions({
  queryKey: ["troubles"],
  queryFn: () => all<Schemas["Trouble"]>("/api/v1/troubles"),
  refetchInterval: 5000,
});
