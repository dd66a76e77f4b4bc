import { useQuery } from "@tanstack/react-query";
import { muteWindows } from "../../api/mutes";
import { useNow } from "../../app/prefs";
import { isActive, type Window } from "../../lib/triggers/maintenance";

/** The maintenance windows that are in force now. */
export function useWindows(): Window[] {
  const now = Math.max(useNow(30_000), Date.now());
  return useQuery(muteWindows).data?.filter((one) => isActive(one, now)) ?? [];
}
