/** What Fleet lists about clusters that scale, besides their troubles. */

import { renewalText, type Scaling } from "../fleet/scaling";
import type { Concern } from "../home/concern";
import { scalingPath } from "../navigation/paths";

/** A paused renewal goes on only if a person resumes it. */
export function ofRenewal(scaling: Scaling): Concern[] {
  const { cluster, renewal } = scaling;
  const cause = renewalText(scaling);
  const id = JSON.stringify(["renewal", cluster]);
  return renewal?.paused && cause
    ? [{ id, what: cluster, to: scalingPath(cluster), state: "paused", cause, since: null, act: "Open" }]
    : [];
}
