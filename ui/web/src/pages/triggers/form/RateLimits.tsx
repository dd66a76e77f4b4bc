import { Checkbox } from "@mantine/core";
import type { Schemas } from "../../../api/client";
import { NumberField } from "../../../components/form/NumberField";
import { SpanField } from "../../../components/form/SpanField";
import { GIVE_UP } from "../../../lib/triggers/form/rateLimits";
import type { TriggerFormState } from "./useTriggerForm";

/** The limits that keep a repair from running on all hosts at once, or for ever. */
export function RateLimits({ form: { value, set, errorAt } }: { form: TriggerFormState }) {
  const { at_once, give_up } = value as Partial<Schemas["Trigger"]>;
  return (
    <section className="card pad stack" aria-label="Rate limits">
      <span className="quiet">Rate limits</span>
      <div className="trigger-inputs">
        <NumberField
          label="Runs at a time"
          placeholder="no limit"
          integer
          min={1}
          value={at_once}
          error={errorAt("/at_once")}
          onChange={(next) => set(["at_once"], next)}
        />
        <NumberField
          label="Give up after runs"
          placeholder="never"
          integer
          min={1}
          value={give_up?.after}
          error={errorAt("/give_up/after")}
          onChange={(after) => set(["give_up"], after === undefined ? undefined : { ...(give_up ?? GIVE_UP), after })}
        />
        {give_up && (
          <SpanField
            label="Within"
            value={give_up.within}
            error={errorAt("/give_up/within")}
            onChange={(next) => set(["give_up", "within"], next)}
          />
        )}
      </div>
      {give_up && (
        <Checkbox
          label="Count the runs for each host separately"
          description="When the trigger gives up, it notifies its receivers."
          checked={Boolean(give_up.per_node)}
          onChange={(event) => set(["give_up", "per_node"], event.currentTarget.checked)}
        />
      )}
    </section>
  );
}
