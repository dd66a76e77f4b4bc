import { queryOptions } from "@tanstack/react-query";
import { opened } from "../lib/triggers/maintenance";
import { all, type Schemas } from "./client";

/** All maintenance windows, the recurring ones with the times of their present or next opening. */
export const muteWindows = queryOptions({
  queryKey: ["maintenance-window", "list", "opened"],
  queryFn: async () => {
    const windows = await all<Schemas["MaintenanceWindow"]>("/api/v1/maintenance-windows");
    const recurs = windows.some(({ cron }) => cron);
    return opened(windows, recurs ? await all<Schemas["WindowOpening"]>("/api/v1/window-openings") : []);
  },
  // No change announces that an opening has ended and the next one counts.
  refetchInterval: ({ state }) => (state.data?.some(({ cron }) => cron) ? 30_000 : false),
});
