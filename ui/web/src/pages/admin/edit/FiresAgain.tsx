import { useQuery } from "@tanstack/react-query";
import { triggerState } from "../../../api/queries";

/** Warns that a trigger which is firing will fire again after it is saved. */
export function FiresAgain({ trigger }: { trigger: string }) {
  const firings = useQuery(triggerState(trigger)).data?.firings ?? [];
  return firings.some((one) => one.active) ? (
    <p className="notice" role="status">
      This trigger is firing. After this change it starts again, and runs its steps once more if its condition still
      holds.
    </p>
  ) : null;
}
