import { Button, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { objects } from "../../../api/queries";
import { Words } from "../../../components/parts";
import { PromqlInput } from "../../../components/promql/PromqlInput";
import { valueAt } from "../../../lib/forms/pointer";
import { listText } from "../../../lib/graphs/value";
import { COMPARISONS } from "../../../lib/hints/hint";
import { offeredWith } from "../../../lib/promql/builder";
import { EXAMPLES } from "../../../lib/triggers/form/examples";
import { begunWith, HAS_RESULT, isCondition, joined, type Parts } from "../../../lib/triggers/form/parts";
import { isFormula } from "../../../lib/triggers/measures";
import { HostThresholds } from "./HostThresholds";
import { ThresholdField } from "./ThresholdField";
import type { TriggerFormState } from "./useTriggerForm";

const CHOICES = [
  ...Object.entries(COMPARISONS).map(([value, text]) => ({ value, label: `is ${text}` })),
  { value: HAS_RESULT, label: "has a result" },
];
const SUMMARY = ["annotations", "summary"];

/** The expression of a trigger: what is measured, and what it is compared with. */
export function ExpressionInput({ form, parts }: { form: TriggerFormState; parts: Parts }) {
  const { measured, op, threshold, rest } = parts;
  const { unit, unknown, setParts } = form;
  const [isTyping, setTyping] = useState(false);
  const measure = !isTyping && op !== HAS_RESULT && namedIn(measured, form);
  const type = (next: string) => {
    setTyping(true);
    // An expression that compares by itself needs no threshold.
    const follows = isCondition(next) !== isCondition(measured) && isCondition(next) !== (op === HAS_RESULT);
    setParts({ ...parts, measured: next, op: follows ? (isCondition(next) ? HAS_RESULT : ">") : op });
  };
  const begin = ({ expr, summary }: (typeof EXAMPLES)[number]) => {
    // Only a summary that was typed into this form can be meant for the new measure.
    const outdated = [undefined, valueAt(form.edited.start, SUMMARY), ...EXAMPLES.map((one) => one.summary)];
    setTyping(false);
    setParts(begunWith(expr));
    if (outdated.includes(valueAt(form.value, SUMMARY))) {
      form.set(SUMMARY, summary);
    }
  };
  const ofPacks = offeredWith(useQuery(objects("counter")).data ?? []).filter(({ pack }) => pack);
  const error = form.state.errors.get("/expr");
  return (
    <section className="card pad stack" aria-label="Condition">
      <div>
        {measure ? (
          <p className="row">
            <strong>{measure.title}</strong>
            <button type="button" className="linkish push" onClick={() => setTyping(true)}>
              Edit the formula
            </button>
          </p>
        ) : (
          <PromqlInput label="Expression" value={measured} onChange={(next) => next !== measured && type(next)} />
        )}
        {error && (
          <p className="field-error small">
            <Words text={error} />
          </p>
        )}
      </div>
      {(measure || measured.trim() === "") && (
        <div className="row tight">
          <span className="quiet small">{measure ? "Change to" : "Begin with"}</span>
          {EXAMPLES.filter(({ pack }) => !pack).map((one) => (
            <Button key={one.title} size="compact-sm" fz={12} onClick={() => begin(one)}>
              {one.title}
            </Button>
          ))}
          {ofPacks.length > 0 && (
            <Select
              size="xs"
              w={280}
              searchable
              aria-label="Measure of a service"
              placeholder="A measure of a service"
              data={ofPacks.map(({ title }) => title)}
              onChange={(title) => EXAMPLES.filter((one) => one.title === title).forEach(begin)}
            />
          )}
        </div>
      )}
      {unknown.length > 0 && (
        <p className="notice anywhere" role="status">
          No stored series of the last day matches <code>{listText(unknown)}</code>. Check the spelling and the
          clusters.
        </p>
      )}
      <div className="trigger-inputs">
        <Select
          label="Fires if it"
          allowDeselect={false}
          data={CHOICES}
          value={op}
          onChange={(next) => next && setParts({ ...parts, op: next })}
        />
        {op !== HAS_RESULT && (
          <ThresholdField
            unit={unit}
            value={threshold}
            error={form.errorAt("/expr/threshold")}
            onChange={(next) => setParts({ ...parts, threshold: next })}
          />
        )}
      </div>
      {op !== HAS_RESULT && <HostThresholds form={form} parts={parts} />}
      {rest && (
        <p className="row small">
          <code className="anywhere quiet">{rest.trim()}</code>
          <button
            type="button"
            className="linkish push"
            onClick={() => setParts({ measured: joined(parts), op: HAS_RESULT })}
          >
            Edit as one expression
          </button>
        </p>
      )}
    </section>
  );
}

/** The measure whose title is shown in place of its formula. */
function namedIn(measured: string, { measured: { measures = [] } }: TriggerFormState) {
  const example = EXAMPLES.find(({ expr }) => expr === measured);
  return example ?? (isFormula(measured) ? measures.find(({ named }) => named) : undefined);
}
