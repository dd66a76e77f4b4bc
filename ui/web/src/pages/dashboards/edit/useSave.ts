import { useMutation } from "@tanstack/react-query";
import { useLocation, useNavigate } from "react-router";
import { ApiError } from "../../../api/client";
import { createDashboard, replaceDashboard, useOwnClusters } from "../../../api/dashboards";
import { client } from "../../../api/queries";
import { say } from "../../../app/toast";
import { DONE } from "../../../components/editor/Unsaved";
import { titleOf } from "../../../lib/dashboards/edit";
import { dashboardPath } from "../../../lib/dashboards/paths";
import type { Dashboard } from "../../../lib/dashboards/types";

export interface Wish {
  value: Dashboard;
  /** The stored version that it replaces. Without one, it becomes a new dashboard. */
  over?: number | undefined;
}

/** Saves a dashboard, and leads to its page. */
export function useSave(name: string) {
  const navigate = useNavigate();
  const { search } = useLocation();
  const { first } = useOwnClusters();
  return useMutation({
    mutationFn: ({ value, over }: Wish) =>
      over === undefined
        ? createDashboard({ ...value, cluster: value.cluster ?? first })
        : replaceDashboard(name, over, value),
    onError: (error) => {
      if (error instanceof ApiError && [404, 412].includes(error.status)) {
        void client.invalidateQueries({ queryKey: ["dashboard"] });
      }
    },
    onSuccess: (stored) => {
      say(`${titleOf(stored)} is saved.`);
      void navigate(dashboardPath(stored.name) + search, { ...DONE, replace: true });
    },
  });
}
