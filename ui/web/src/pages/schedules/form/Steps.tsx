import { ActionIcon, Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { objects } from "../../../api/queries";
import { Icon } from "../../../components/Icon";
import { FieldError } from "../../../components/parts";
import { withTargetInJob } from "../../../lib/jobs/form";
import { isPaced } from "../../../lib/jobs/pace";
import { asEvidence, NEW_STEP, NEW_STEP_OF_JOB, type Step, stepsOf, withTarget } from "../../../lib/schedules/form";
import { errorAt, type Parts, setAt } from "./inputs";
import { ShippedFold } from "./ShippedFold";
import { StepCard } from "./StepCard";
import type { Owner } from "./Target";

const STEPS_MAX = 64;

/** The steps that the buttons add. A job that goes back to its previous release needs no rollback step. */
function offeredSteps(owner: Owner, value: Record<string, unknown>): [string, Step][] {
  const { script, verify, reboot, action } = owner.isJob ? NEW_STEP_OF_JOB : NEW_STEP;
  const goesBack = value["release"] && value["rollback"] !== "none";
  const repairs = owner.isJob && isPaced(value);
  return Object.entries<Step>({
    "a script": script,
    "a check": verify,
    "a reboot": reboot,
    "a saved action": action,
    ...(!goesBack && { "a rollback": { ...script, when: "failed", ...(repairs && { repairs }) } }),
  });
}

/** The steps of a job, a schedule or a trigger, in order. `fields` are those of one step. */
export function Steps({ fields, state, ...owner }: Omit<Parts, "path"> & Owner) {
  const actions = useQuery(objects("action")).data;
  const clusters = useQuery(objects("cluster")).data?.map(({ name }) => name);
  const steps = stepsOf(state.value);
  // The step that has just got its action. A script there begins with hosts, too: that it chooses them must be asked for.
  const fresh = useRef<number | null>(null);
  // An action may also come from another page or from a dialog, and be read only later.
  useEffect(() => {
    const usual = owner.hasFiringHost ? "firing-node" : "cluster";
    const next =
      actions &&
      clusters &&
      (owner.isJob
        ? withTargetInJob(state.value, actions, fresh.current)
        : withTarget(state.value, actions, clusters, usual, fresh.current));
    if (next) {
      fresh.current = null;
      state.onChange(next);
    }
  });
  // Each step keeps its key when it moves, and so what its inputs have set aside.
  const [moved, setMoved] = useState<number[]>([]);
  const keys = steps.map((_, at) => moved[at] ?? Math.max(0, ...moved) + at + 1);
  const [added, setAdded] = useState<number | null>(null);
  const arrange = (change: <T>(list: T[]) => T[]) => {
    fresh.current = null;
    setMoved(change(keys));
    setAt(state, ["steps"], change(steps));
  };
  const swap = (at: number) => arrange((list) => list.toSpliced(at, 2, ...list.slice(at, at + 2).reverse()));
  // Evidence comes before the repair.
  const addEvidence = () => {
    const at = steps.findLastIndex(({ evidence }) => evidence) + 1;
    fresh.current = null;
    setAdded(at);
    setMoved(keys.toSpliced(at, 0, Math.max(0, ...keys) + 1));
    setAt(state, ["steps"], steps.toSpliced(at, 0, asEvidence(NEW_STEP.script)));
  };
  return (
    <div className="stack">
      {steps.map((step, at) => (
        <ShippedFold key={keys[at]} step={step} at={at} state={state}>
          <StepCard
            {...owner}
            step={step}
            at={at}
            isAdded={at === added}
            actions={actions ?? []}
            fields={fields}
            path={["steps", at]}
            state={state}
            onFresh={() => {
              fresh.current = at;
            }}
          >
            {at > 0 && (
              <ActionIcon aria-label="Move up" onClick={() => swap(at - 1)}>
                <Icon name="up" size={14} />
              </ActionIcon>
            )}
            {at < steps.length - 1 && (
              <ActionIcon aria-label="Move down" onClick={() => swap(at)}>
                <Icon name="down" size={14} />
              </ActionIcon>
            )}
            {(steps.length > 1 || owner.isTrigger) && (
              <ActionIcon aria-label="Remove this step" onClick={() => arrange((list) => list.toSpliced(at, 1))}>
                <Icon name="trash" size={14} />
              </ActionIcon>
            )}
          </StepCard>
        </ShippedFold>
      ))}
      <div className="row">
        {offeredSteps(owner, state.value).map(([what, step]) => (
          <Button
            key={what}
            aria-label={`Add ${what}`}
            disabled={steps.length >= STEPS_MAX}
            leftSection={<Icon name="plus" size={14} />}
            onClick={() => {
              setAdded(steps.length);
              setAt(state, ["steps"], [...steps, step]);
            }}
          >
            {what}
          </Button>
        ))}
        {owner.hasFiringHost && (
          <Button
            aria-label="Add evidence"
            disabled={steps.length >= STEPS_MAX}
            leftSection={<Icon name="plus" size={14} />}
            onClick={addEvidence}
          >
            evidence
          </Button>
        )}
        <FieldError error={errorAt(state, ["steps"])} />
      </div>
    </div>
  );
}
