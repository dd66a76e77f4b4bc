import { useLocalStorage } from "@mantine/hooks";
import { currentSession } from "../../api/session";
import type { Concern } from "../../lib/home/concern";

/** More than the failed runs that Fleet reads. */
const KEPT_MAX = 2000;

/** The past failures that this person has dismissed in this browser. A further failure brings its row back. */
export function useDismissed() {
  const [stored, store] = useLocalStorage<string[]>({
    key: `rscaler.dismissed.${currentSession()?.actor}`,
    getInitialValueInEffect: false,
  });
  const known = new Set(Array.isArray(stored) ? stored : []);
  return {
    has: ({ past }: Concern) => past?.every((one) => known.has(one)) ?? false,
    add: ({ past = [] }: Concern) => store([...new Set([...past, ...known])].slice(0, KEPT_MAX)),
    clear: () => store([]),
  };
}
