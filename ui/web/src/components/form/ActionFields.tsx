import { useState } from "react";
import { fabricFields, followed, needsEach } from "../../lib/forms/fab";
import type { Field } from "../../lib/forms/schema";
import type { FormState } from "./field";
import { SchemaForm } from "./SchemaForm";

const NEED_EACH = "Canaries, batches, a health check and allowed failures need a fab for each host";

/** What the API fills in. It is no reason to unfold a field, or to show one that a playbook can't follow. */
const USUAL: Record<string, unknown> = {
  batch: 0,
  canary: 0,
  parallelism: 0,
  max_failures: "100%",
  on_executor_loss: "fail",
  retry: { attempts: 1, backoff: "5s", on: ["failed", "timed-out"] },
};

/** The inputs for an action. For Fabric, they keep `fab` in line with the fields of a rollout. */
export function ActionFields({ fields, state, isNew }: { fields: Field[]; state: FormState; isNew: boolean }) {
  const [isLed, setLed] = useState(false);
  const { value } = state;
  // An input must not move while somebody types into it.
  const [beganWithProject] = useState(Boolean(value["project"]));
  const onChange = (after: FormState["value"]) => {
    // Without batches, 100% is only the default. New batches must stop at the first failure.
    const isDefault = !value["batch"] && value["max_failures"] === "100%" && Boolean(after["batch"]);
    const next = followed(value, isDefault ? { ...after, max_failures: "0%" } : after, isNew, isLed);
    setLed(next.isLed);
    state.onChange(next.value);
  };
  const known = fields.map((field) => ({ ...field, usual: USUAL[field.name] }));
  const isFabric = value["type"] === "fabric";
  const isRolling = isFabric && needsEach(value);
  const errors =
    isRolling && value["fab"] === "one" ? new Map([...state.errors, ["/fab", `${NEED_EACH}.`]]) : state.errors;
  return (
    <>
      <SchemaForm
        {...(isFabric
          ? {
              fields: fabricFields(known, value, beganWithProject),
              foldTitle: `Timeout (${value["timeout"] ?? "1h"}), project and more options`,
            }
          : { fields: known })}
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
