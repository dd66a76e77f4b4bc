import { Button, MultiSelect, SegmentedControl, Select, Textarea, TextInput } from "@mantine/core";
import { Fold } from "../../../components/form/Fold";
import { SchemaForm } from "../../../components/form/SchemaForm";
import { SpanField } from "../../../components/form/SpanField";
import { Icon } from "../../../components/Icon";
import { FieldError } from "../../../components/parts";
import { NotifyInput } from "../../../components/receivers/NotifyInput";
import { labelOf, stepFieldsIn } from "../../../lib/forms/fieldNames";
import { valueAt } from "../../../lib/forms/pointer";
import { ALL_CLUSTERS } from "../../../lib/triggers/clusters";
import { fitsForm } from "../../../lib/triggers/form/conditions";
import { isDescriptionBehind } from "../../../lib/triggers/form/description";
import { hasRepair, hasSteps, withRateLimits } from "../../../lib/triggers/form/rateLimits";
import { isUnusual } from "../../../lib/triggers/form/unusual";
import { ObjectForm } from "../../admin/edit/ObjectForm";
import { Work } from "../../schedules/form/Work";
import { ConditionInput } from "./ConditionInput";
import { ExpressionInput } from "./ExpressionInput";
import { Preview } from "./Preview";
import { RateLimits } from "./RateLimits";
import { StepNotes } from "./StepNotes";
import { WhileDown } from "./WhileDown";
import "./TriggerForm.css";
import type { TriggerFormState } from "./useTriggerForm";

type Props = { form: TriggerFormState };

const CONDITIONS_MAX = 16;
const UNFOLDED = [
  "name",
  "description",
  "cluster",
  "when",
  "match",
  "for",
  "notify",
  "steps",
  "job",
  "with",
  "expr",
  "clusters",
  "annotations",
  "at_once",
  "give_up",
];
const OF_MESSAGES = ["group_wait", "repeat", "escalate", "depends_on", "flapping"];

/** The condition, its graph and the receivers on one screen. All other fields are folded. */
export function TriggerForm({ form }: Props) {
  const { value, edited, set, errorAt } = form;
  const { notify } = value;
  const text = (...path: string[]) => ({
    value: String(valueAt(value, path) ?? ""),
    error: errorAt(`/${path.join("/")}`),
    onChange: (event: { currentTarget: { value: string } }) => set(path, event.currentTarget.value || undefined),
  });
  const changeSteps = (next: typeof value) => form.state.onChange(withRateLimits(value, next, !edited.saved));
  return (
    <div className="trigger-form">
      <ObjectForm edited={edited} form={form}>
        <div className="trigger-inputs">
          {!edited.saved && <TextInput label="Name" placeholder="such as web-busy" {...text("name")} />}
          {form.parts ? <Clusters form={form} /> : <Cluster form={form} />}
        </div>
        <Conditions form={form} />
        <Preview form={form} />
        {form.parts && (
          <Textarea
            label="Summary (optional)"
            description="One line for each alert, in lists and messages. If empty, the line shows the alert's value and labels."
            placeholder="{{ $labels.mountpoint }} is at {{ $value | humanize }}"
            autosize
            spellCheck={false}
            {...text("annotations", "summary")}
          />
        )}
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
        {isDescriptionBehind(edited.start, value) && (
          <p className="notice" role="status">
            You have changed the condition. Check the numbers in the description, because messages quote it.
          </p>
        )}
        {form.parts && (
          <TextInput label="Runbook (optional)" placeholder="https://" {...text("annotations", "runbook_url")} />
        )}
        <Fold title="Run steps when it fires" isNeeded={hasSteps(value) || Boolean(errorAt("/steps"))}>
          <Work
            fields={stepFieldsIn(edited.fields)}
            state={{ ...form.state, onChange: changeSteps }}
            isTrigger
            hasFiringHost={!isUnusual(value, "aggregate")}
          />
          <StepNotes form={form} />
          {hasRepair(value) && <RateLimits form={form} />}
        </Fold>
        <Folded form={form} title="Reminders, grouping and escalation" has={(name) => OF_MESSAGES.includes(name)} />
        <Folded
          form={form}
          title={form.parts ? "Interval, cooldown and more" : "Missing values, cooldown and more"}
          has={(name) => ![...UNFOLDED, ...OF_MESSAGES].includes(name)}
        />
      </ObjectForm>
    </div>
  );
}

function Cluster({ form }: Props) {
  return (
    <Select
      label="Cluster"
      placeholder="Choose a cluster"
      searchable
      allowDeselect={false}
      data={form.clusters}
      nothingFoundMessage={form.clusters.length === 0 && "There is no cluster yet. Add hosts first."}
      value={form.cluster || null}
      error={form.errorAt("/cluster")}
      onChange={(next) => next && form.set(["cluster"], next)}
    />
  );
}

function Clusters({ form: { clusters, mayWatchAll, watched, set, errorAt } }: Props) {
  const names = [...new Set([...(mayWatchAll ? [ALL_CLUSTERS] : []), ...clusters, ...watched])];
  // "All clusters" and single ones replace each other.
  const choose = (next: string[]) =>
    set(["clusters"], next.at(-1) === ALL_CLUSTERS ? [ALL_CLUSTERS] : next.filter((one) => one !== ALL_CLUSTERS));
  return (
    <MultiSelect
      label="Clusters"
      searchable
      limit={100}
      data={names.map((value) => ({ value, label: value === ALL_CLUSTERS ? "All clusters" : value }))}
      value={watched}
      error={errorAt("/clusters")}
      onChange={choose}
    />
  );
}

function Conditions({ form }: Props) {
  const { conditions, parts, value, set } = form;
  return (
    <div className="stack">
      <div className="row">
        <SegmentedControl
          size="xs"
          aria-label="Source"
          data={["PromQL", "Counter"]}
          value={parts ? "PromQL" : "Counter"}
          onChange={form.switchForm}
        />
      </div>
      {parts && <ExpressionInput form={form} parts={parts} />}
      {conditions.map((condition, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: conditions are known by their place, which changes if one is removed
        <ConditionInput key={`${at}/${conditions.length}`} form={form} condition={condition} at={at} />
      ))}
      <FieldError error={form.errorAt("/when")} />
      <div className="trigger-inputs">
        <SpanField
          label="Pending for"
          title="The trigger fires only if the condition holds for this long."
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
        {!parts && (
          <Button
            className="add-condition"
            leftSection={<Icon name="plus" size={14} />}
            disabled={conditions.length >= CONDITIONS_MAX}
            onClick={() => set(["when"], [...conditions, { op: ">" }])}
          >
            Add condition{" "}
          </Button>
        )}{" "}
      </div>
      <WhileDown form={form} />
    </div>
  );
}

/** Fields that most triggers leave alone. The title names those that this one has set. */
function Folded({ form, title, has }: Props & { title: string; has: (name: string) => boolean }) {
  const fields = form.edited.fields.filter(({ name }) => has(name) && fitsForm(form.value, name));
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
