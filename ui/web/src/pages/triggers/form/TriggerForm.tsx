import { Button, Select, Textarea, TextInput } from "@mantine/core";
import { Fold } from "../../../components/form/Fold";
import { SchemaForm } from "../../../components/form/SchemaForm";
import { SpanField } from "../../../components/form/SpanField";
import { Icon } from "../../../components/Icon";
import { NotifyInput } from "../../../components/receivers/NotifyInput";
import { labelOf } from "../../../lib/forms/fieldNames";
import { isUnusual } from "../../../lib/triggers/form/unusual";
import { ObjectForm } from "../../admin/edit/ObjectForm";
import { Steps } from "../../schedules/form/Steps";
import { ConditionInput } from "./ConditionInput";
import { Preview } from "./Preview";
import "./TriggerForm.css";
import type { TriggerFormState } from "./useTriggerForm";

type Props = { form: TriggerFormState };

const CONDITIONS_MAX = 16;
const UNFOLDED = ["name", "description", "cluster", "when", "match", "for", "notify", "steps"];
const OF_MESSAGES = ["group_wait", "repeat", "escalate", "depends_on", "flapping"];

/** The condition, its graph and the receivers on one screen. All other fields are folded. */
export function TriggerForm({ form }: Props) {
  const { value, edited, set, errorAt } = form;
  const { notify } = value;
  const steps = edited.fields.find(({ name }) => name === "steps");
  const text = (field: string) => ({
    value: String(value[field] ?? ""),
    error: errorAt(`/${field}`),
    onChange: (event: { currentTarget: { value: string } }) => set([field], event.currentTarget.value || undefined),
  });
  return (
    <div className="trigger-form">
      <ObjectForm edited={edited} form={form}>
        <div className="trigger-inputs">
          {!edited.saved && <TextInput label="Name" placeholder="such as web-busy" {...text("name")} />}
          <Select
            label="Cluster"
            placeholder="Choose a cluster"
            searchable
            allowDeselect={false}
            data={form.clusters}
            nothingFoundMessage={form.clusters.length === 0 && "There is no cluster yet. Add hosts first."}
            value={form.cluster || null}
            error={errorAt("/cluster")}
            onChange={(next) => next && set(["cluster"], next)}
          />
        </div>
        <Conditions form={form} />
        <Preview form={form} />
        <NotifyInput
          value={Array.isArray(notify) ? notify.map(String) : undefined}
          error={errorAt("/notify")}
          onChange={(next) => set(["notify"], next)}
        />
        <Textarea
          label="Description (optional)"
          placeholder="What it means, and what to do"
          autosize
          {...text("description")}
        />
        <Fold title="Run steps when it fires" isNeeded={isUnusual(value, "steps") || Boolean(errorAt("/steps"))}>
          <Steps
            fields={steps?.type === "list" && steps.item.type === "object" ? steps.item.fields : []}
            state={form.state}
            isTrigger
            hasFiringHost={!isUnusual(value, "aggregate")}
          />
        </Fold>
        <Folded form={form} title="Reminders, grouping and escalation" has={(name) => OF_MESSAGES.includes(name)} />
        <Folded
          form={form}
          title="Missing values, cooldown and more"
          has={(name) => ![...UNFOLDED, ...OF_MESSAGES].includes(name)}
        />
      </ObjectForm>
    </div>
  );
}

function Conditions({ form }: Props) {
  const { conditions, value, set } = form;
  return (
    <div className="stack">
      {conditions.map((condition, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: conditions are known by their place, which changes if one is removed
        <ConditionInput key={`${at}/${conditions.length}`} form={form} condition={condition} at={at} />
      ))}
      {form.state.errors.has("/when") && <p className="field-error">{form.errorAt("/when")}</p>}
      <div className="trigger-inputs">
        <SpanField
          label="Pending for"
          title="It fires only if the condition holds for this long."
          placeholder="fires at once"
          value={String(value["for"] ?? "")}
          error={form.errorAt("/for")}
          onChange={(next) => set(["for"], next || undefined)}
        />
        {conditions.length > 1 && (
          <Select
            label="Of the conditions"
            allowDeselect={false}
            data={[
              { value: "any", label: "one is enough" },
              { value: "all", label: "all must hold" },
            ]}
            value={String(value["match"] ?? "any")}
            onChange={(next) => set(["match"], next)}
          />
        )}
        <Button
          className="add-condition"
          leftSection={<Icon name="plus" size={14} />}
          disabled={conditions.length >= CONDITIONS_MAX}
          onClick={() => set(["when"], [...conditions, { op: ">" }])}
        >
          Add condition
        </Button>
      </div>
    </div>
  );
}

/** Fields that most triggers leave alone. The title names those that this one has set. */
function Folded({ form, title, has }: Props & { title: string; has: (name: string) => boolean }) {
  const fields = form.edited.fields.filter(({ name }) => has(name));
  const used = fields
    .filter(({ name }) => isUnusual(form.value, name))
    .map((field) => (field.name === "enabled" ? "Disabled" : labelOf(field)));
  return (
    <Fold
      title={used.length > 0 ? `${title} (set: ${used.join(", ")})` : title}
      isNeeded={fields.some(({ name }) => form.errorAt(`/${name}`))}
    >
      <SchemaForm fields={fields.map(({ isRare: _folded, ...field }) => field)} state={form.state} />
    </Fold>
  );
}
