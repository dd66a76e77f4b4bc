/** What Home lists about clusters that scale. */

import { blockedText, renewalText, type Scaling } from "../fleet/scaling";
import { plural } from "../graphs/value";
import type { Concern } from "../home/concern";
import { scalingPath } from "../navigation/paths";
import { inPageWords } from "../plane/wording";

function concern(kind: string, cluster: string, state: string, cause: string): Concern[] {
  const id = JSON.stringify([kind, cluster]);
  return [{ id, what: cluster, to: scalingPath(cluster), state, cause, since: null, act: "Open" }];
}

/** A cluster that has too few hosts. The warnings of its policy are in the list of troubles. */
export function ofSize(scaling: Scaling, now: number): Concern[] {
  const { cluster, desired, actual, coming } = scaling;
  if (scaling.dry_run) {
    return [];
  }
  const lacking = (desired ?? 0) - actual;
  const lacks = `lacks ${plural(lacking, "host")}`;
  const blocked = blockedText(scaling, now);
  if (blocked) {
    return concern("size", cluster, "failing", blocked);
  }
  return lacking > coming ? concern("size", cluster, "failing", `${lacks}. ${inPageWords(scaling.explanation)}`) : [];
}

/** A paused renewal goes on only if a person resumes it. */
export function ofRenewal(scaling: Scaling): Concern[] {
  const cause = renewalText(scaling);
  return scaling.renewal?.paused && cause ? concern("renewal", scaling.cluster, "paused", cause) : [];
}
