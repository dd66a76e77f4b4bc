import { ActionIcon, Select, TextInput } from "@mantine/core";
import type { Schemas } from "../../../api/client";
import { Fold } from "../../../components/form/Fold";
import { NumberField } from "../../../components/form/NumberField";
import { Icon } from "../../../components/Icon";
import { isPlain, isReadOn } from "../../../lib/fleet/fleet";
import { COMPARISONS } from "../../../lib/hints/hint";
import type { Condition } from "../../../lib/triggers/form/conditions";
import { ThresholdField } from "./ThresholdField";
import type { TriggerFormState } from "./useTriggerForm";

interface Props {
  form: TriggerFormState;
  condition: Condition;
  at: number;
}

/** One condition: a counter, and what it is compared with. */
export function ConditionInput({ form, condition, at }: Props) {
  const { counters, cluster, conditions } = form;
  const counter = counters.find(({ name }) => name === condition.counter);
  const change = (next: Condition) => form.set(["when", at], { ...condition, ...next });
  const error = (field: string) => form.errorAt(`/when/${at}/${field}`);
  const offered = counters.filter((one) => one === counter || (isPlain(one) && (!cluster || isReadOn(one, cluster))));
  const unit = counter?.unit ?? "";
  return (
    <section className="card pad stack" aria-label={`Condition ${at + 1}`}>
      {conditions.length > 1 && (
        <div className="row">
          <ActionIcon
            className="push"
            aria-label={`Remove condition ${at + 1}`}
            onClick={() => form.set(["when"], conditions.toSpliced(at, 1))}
          >
            <Icon name="trash" size={14} />
          </ActionIcon>
        </div>
      )}
      <Select
        aria-label="Counter"
        placeholder="Choose a counter"
        searchable
        limit={100}
        data={offered.map(({ name }) => name)}
        nothingFoundMessage="No such counter. For other metrics, use PromQL."
        description={counter?.type === "query" ? <code>{counter.query}</code> : counter?.description}
        inputWrapperOrder={["input", "description", "error"]}
        value={counter?.name ?? null}
        error={error("counter")}
        onChange={(name) => name && change({ counter: name })}
      />
      <div className="trigger-inputs">
        <Select
          label="Fires if it"
          allowDeselect={false}
          data={Object.entries(COMPARISONS).map(([value, text]) => ({ value, label: `is ${text}` }))}
          value={condition.op ?? null}
          error={error("op")}
          onChange={(op) => op && change({ op: op as Schemas["Operator"] })}
        />
        <ThresholdField
          unit={unit}
          value={condition.threshold}
          error={error("threshold")}
          onChange={(next) => form.set(["when", at, "threshold"], next)}
        />
      </div>
      <Details form={form} condition={condition} at={at} unit={unit} />
    </section>
  );
}

function Details({ form, condition: { recover, instance }, at, unit }: Props & { unit: string }) {
  return (
    <Fold title="Resolving and instance" isNeeded={Boolean(instance) || (recover ?? "") !== ""}>
      <div className="trigger-inputs">
        <NumberField
          label="Resolves at"
          unit={unit}
          placeholder="the threshold"
          value={recover}
          error={form.errorAt(`/when/${at}/recover`)}
          onChange={(next) => form.set(["when", at, "recover"], next)}
        />
        <TextInput
          label="Only the instance"
          placeholder="such as /var"
          value={instance ?? ""}
          error={form.errorAt(`/when/${at}/instance`)}
          onChange={(event) => form.set(["when", at, "instance"], event.currentTarget.value || undefined)}
        />
      </div>
    </Fold>
  );
}
