import type { Schemas } from "../api/client";
import { personOf } from "../lib/plane/rights";
import { Badge } from "./parts";

/** Says who takes care of a trigger that fires, if anybody does. */
export function AcknowledgedBadge({ by }: { by: Schemas["Acknowledgement"] | null | undefined }) {
  return (
    by && (
      <span style={{ display: "inline-flex" }} title={by.note || undefined}>
        <Badge state="acknowledged" text={`acknowledged by ${personOf(by.by)}`} />
      </span>
    )
  );
}
