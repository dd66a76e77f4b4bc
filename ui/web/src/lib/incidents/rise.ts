/** How far the graph of an incident looks back. A disk may have taken days to reach its limit. */

import { holds, isState, type Limit } from "../triggers/measures";
import { USUAL_LEAD_MS } from "./incidents";

const MINUTE = 60_000;
const LEADS_MS = [USUAL_LEAD_MS, 60 * MINUTE, 6 * 60 * MINUTE, 24 * 60 * MINUTE, 7 * 24 * 60 * MINUTE];

/** A value this far from its limit, as a share of the limit, is visibly apart from it. */
const APART = 0.05;

/** The shortest time before an incident at which its value was clearly within the limit. `valueAt` reads that value. */
export async function leadOf(
  limits: readonly Limit[],
  valueAt: (before: number) => Promise<number | undefined>,
): Promise<number> {
  const [limit, other] = limits;
  if (typeof limit?.value !== "number" || other || isState(limits)) {
    return USUAL_LEAD_MS;
  }
  let best = { lead: USUAL_LEAD_MS, distance: 0 };
  for (const lead of LEADS_MS) {
    const value = await valueAt(lead);
    if (value === undefined) {
      break;
    }
    const distance = Math.abs(value - limit.value);
    // A longer range makes the incident narrower, so it must show much more of the rise.
    if (!holds(limit, value) && distance >= 2 * best.distance) {
      best = { lead, distance };
      if (distance >= APART * Math.abs(limit.value)) {
        break;
      }
    }
  }
  return best.lead;
}
