import { PolicyPreview, usePreview } from "../../../components/scaling/PolicyPreview";
import { missingIn } from "../../../lib/forms/missing";
import type { Field } from "../../../lib/forms/schema";
import { draftOf } from "../../../lib/scaling/preview";

/** What saving a scaling policy would do, as soon as it is complete. */
export function ScalingNotice({ fields, value }: { fields: Field[]; value: Record<string, unknown> }) {
  const isComplete = [...missingIn(fields, value).keys()].every((pointer) => pointer === "/name");
  const preview = usePreview(isComplete ? draftOf(value) : null);
  return (
    isComplete && (
      // The button below must not move when the answer arrives.
      <section className="card pad" style={{ minHeight: 200 }} aria-label="Preview">
        <PolicyPreview preview={preview} />
      </section>
    )
  );
}
