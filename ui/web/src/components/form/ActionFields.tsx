import { useState } from "react";
import { followed, needsEach } from "../../lib/forms/fab";
import type { Field } from "../../lib/forms/schema";
import type { FormState } from "./field";
import { SchemaForm } from "./SchemaForm";

const NEED_EACH = "Canaries, batches, a health check and allowed failures need a fab for each host";

/** What the API fills in. It is no reason to show a field that a playbook can't follow. */
const UNSET: Record<string, unknown> = { batch: 0, canary: 0, max_failures: "100%" };

/** The inputs for an action. For Fabric, they keep `fab` in line with the fields of a rollout. */
export function ActionFields({ fields, state, isNew }: { fields: Field[]; state: FormState; isNew: boolean }) {
  const [isLed, setLed] = useState(false);
  const { value } = state;
  const onChange = (after: FormState["value"]) => {
    const next = followed(value, after, isNew, isLed);
    setLed(next.isLed);
    state.onChange(next.value);
  };
  const isRolling = value["type"] === "fabric" && needsEach(value);
  const errors =
    isRolling && value["fab"] === "one" ? new Map([...state.errors, ["/fab", `${NEED_EACH}.`]]) : state.errors;
  return (
    <>
      <SchemaForm
        fields={
          value["type"] === "ansible"
            ? fields.map((one) => (one.name in UNSET ? { ...one, default: UNSET[one.name] } : one))
            : fields
        }
        state={{ ...state, errors, onChange }}
      />
      {isLed && isRolling && (
        <p className="notice" role="status">
          {NEED_EACH}, so “How fab runs” was changed accordingly.
        </p>
      )}
    </>
  );
}
