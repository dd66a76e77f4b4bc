import { ActionIcon, Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import type { Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { NameField } from "../../../components/form/NameField";
import { Icon } from "../../../components/Icon";
import { ParameterInput } from "../../../components/runs/ParameterInput";
import { toPointer, valueAt } from "../../../lib/forms/pointer";
import { ownParameters } from "../../../lib/jobs/form";
import { choosesHosts, needsHost, parametersOf, type Step, stepsOf, withTarget } from "../../../lib/schedules/form";
import { errorAt, MoreOptions, type Parts, setAt } from "./inputs";
import { type Owner, Reach, Target } from "./Target";

const STEPS_MAX = 64;
const OWN = ["action", "target", "with"];

/** The steps of a job, a schedule or a trigger, in order. `fields` are those of one step. */
export function Steps({ fields, state, ...owner }: Omit<Parts, "path"> & Owner) {
  const actions = useQuery(objects("action")).data;
  const clusters = useQuery(objects("cluster")).data?.map(({ name }) => name);
  const steps = stepsOf(state.value);
  // The step that has just got its action. A script there begins with hosts, too: that it chooses them must be asked for.
  const fresh = useRef<number | null>(null);
  // An action may also come from another page or from a dialog, and be read only later.
  useEffect(() => {
    const next =
      actions &&
      clusters &&
      withTarget(state.value, actions, clusters, owner.hasFiringHost ? "firing-node" : "cluster", fresh.current);
    if (next) {
      fresh.current = null;
      state.onChange(next);
    }
  });
  // Each step keeps its key when it moves, and so what its inputs have set aside.
  const [moved, setMoved] = useState<number[]>([]);
  const keys = steps.map((_, at) => moved[at] ?? Math.max(0, ...moved) + at + 1);
  const arrange = (change: <T>(list: T[]) => T[]) => {
    fresh.current = null;
    setMoved(change(keys));
    setAt(state, ["steps"], change(steps));
  };
  const swap = (at: number) => arrange((list) => list.toSpliced(at, 2, ...list.slice(at, at + 2).reverse()));
  return (
    <div className="stack">
      {steps.map((step, at) => (
        <section key={keys[at]} className="card pad stack" aria-label={`Step ${at + 1}`}>
          {(steps.length > 1 || owner.isTrigger) && (
            <div className="row tight">
              <span className="quiet" style={{ flex: 1 }}>
                Step {at + 1}
              </span>
              {at > 0 && <Button onClick={() => swap(at - 1)}>Move up</Button>}
              {at < steps.length - 1 && <Button onClick={() => swap(at)}>Move down</Button>}
              <ActionIcon aria-label="Remove this step" onClick={() => arrange((list) => list.toSpliced(at, 1))}>
                <Icon name="trash" size={14} />
              </ActionIcon>
            </div>
          )}
          <StepInputs
            {...owner}
            step={step}
            actions={actions ?? []}
            fields={fields}
            path={["steps", at]}
            state={state}
            onFresh={() => {
              fresh.current = at;
            }}
          />
        </section>
      ))}
      <div className="row">
        <Button
          disabled={steps.length >= STEPS_MAX}
          leftSection={<Icon name="plus" size={14} />}
          onClick={() => setAt(state, ["steps"], [...steps, {}])}
        >
          Add a step
        </Button>
        {state.errors.has("/steps") && <span className="field-error">{errorAt(state, ["steps"])}</span>}
      </div>
    </div>
  );
}

interface StepProps extends Parts, Owner {
  step: Step;
  actions: Schemas["Action"][];
  onFresh: () => void;
}

function StepInputs({ step, actions, onFresh, ...parts }: StepProps) {
  const { fields, path, state } = parts;
  const action = actions.find(({ name }) => name === step.action);
  const parameters = parametersOf(step.action, actions);
  const Input = parts.isJob ? ValueInJob : Value;
  // The values that the chosen action does not ask for. They come back with one that does.
  const aside = useRef<Step["with"]>({});
  const choose = (name: string) => {
    const asked = new Set(parametersOf(name, actions).map((one) => one.name));
    const { with: given, ...rest } = step;
    const all = Object.entries({ ...aside.current, ...given });
    const kept = all.filter(([key]) => asked.has(key));
    aside.current = Object.fromEntries(all.filter(([key]) => !asked.has(key)));
    if (!step.target && !choosesHosts(action)) {
      onFresh();
    }
    setAt(state, path, { ...rest, action: name, ...(kept.length > 0 && { with: Object.fromEntries(kept) }) });
  };
  return (
    <>
      <div className="two">
        <NameField
          kind="action"
          label="Action"
          required
          placeholder="Choose an action"
          value={String(step.action ?? "")}
          error={errorAt(state, [...path, "action"])}
          onChange={choose}
        />
        {(needsHost(action) || step.target) && <Target {...parts} step={step} action={action} />}
      </div>
      {needsHost(action) && <Reach target={step.target} cluster={state.value["cluster"]} type={action?.type} />}
      {parameters.length > 0 && (
        <fieldset className="field-group">
          <legend>Parameters</legend>
          <div className="two">
            {parameters.map((one) => (
              <Input key={one.name} parameter={one} path={[...path, "with", one.name]} state={state} />
            ))}
          </div>
        </fieldset>
      )}
      <MoreOptions
        {...parts}
        title={
          parts.isTrigger
            ? "Only while it fires, failure, approval and retries"
            : "Failure, approval, timeout and retries"
        }
        fields={fields.filter(({ name }) => !OWN.includes(name))}
      />
    </>
  );
}

type ValueProps = Omit<Parts, "fields"> & { parameter: Schemas["Parameter"] };

/** A step of a job may leave a value to the job's parameter of the same name. */
function ValueInJob({ parameter, path, state }: ValueProps) {
  const asked = ownParameters(state.value);
  if (asked.some(({ name }) => name === parameter.name)) {
    const passed = { ...parameter, required: false, default: null, description: "If empty, the value of the job." };
    return <Value parameter={passed} path={path} state={state} />;
  }
  return (
    <div>
      <Value parameter={parameter} path={path} state={state} />
      {valueAt(state.value, path) === undefined && (
        <button
          type="button"
          className="linkish small"
          onClick={() => setAt(state, ["parameters"], [...asked, parameter])}
        >
          Let the job ask for {parameter.name}
        </button>
      )}
    </div>
  );
}

/** Every viewer can read a schedule, so a secret parameter takes the name of a secret. */
export function Value({ parameter, path, state }: ValueProps) {
  return parameter.secret ? (
    <NameField
      kind="secret"
      label={parameter.name}
      description={parameter.description}
      required={Boolean(parameter.required)}
      placeholder="Choose a secret"
      value={String(valueAt(state.value, [...path, "secret"]) ?? "")}
      error={errorAt(state, path) || errorAt(state, [...path, "secret"])}
      onChange={(secret) => setAt(state, path, secret ? { secret } : undefined)}
    />
  ) : (
    <ParameterInput
      parameter={parameter}
      value={String(valueAt(state.value, path) ?? "")}
      error={state.errors.get(toPointer(path))}
      onChange={(text) => setAt(state, path, text || undefined)}
    />
  );
}
