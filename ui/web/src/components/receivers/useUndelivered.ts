import { useQuery } from "@tanstack/react-query";
import { actionStates } from "../../api/actions";
import { deliveryTroubles } from "../../api/deliveries";

/** Those of these receivers that refuse messages, or whose last one failed. That may have been a test. */
export function useUndelivered(names: readonly string[]): string[] {
  const enabled = names.length > 0;
  const troubles = useQuery({ ...deliveryTroubles, enabled }).data ?? [];
  const states = useQuery({ ...actionStates, enabled }).data ?? [];
  return names.filter(
    (name) =>
      troubles.some(({ action }) => action === name) ||
      states.some((one) => one.name === name && one.last_run?.state === "failed"),
  );
}
