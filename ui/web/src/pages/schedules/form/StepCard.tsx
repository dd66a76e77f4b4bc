import { Checkbox, SegmentedControl, Select } from "@mantine/core";
import { type ReactNode, useRef } from "react";
import { optionText } from "../../../lib/forms/fieldNames";
import type { Field } from "../../../lib/forms/schema";
import { isPaced, runsOf } from "../../../lib/jobs/pace";
import { STEP_RUNS } from "../../../lib/runs/steps";
import {
  asEvidence,
  FIELDS_OF,
  kindOf,
  NEW_STEP,
  NEW_STEP_OF_JOB,
  NOT_OF_EVIDENCE,
  needsHost,
  type Step,
  type StepKind,
  splitByKind,
} from "../../../lib/schedules/form";
import { errorAt, MoreOptions, setAt } from "./inputs";
import { BODIES, type StepProps } from "./StepBodies";
import "./StepCard.css";
import { Reach, Target } from "./Target";

const KINDS: { value: StepKind; label: string }[] = [
  { value: "script", label: "Script" },
  { value: "verify", label: "Check" },
  { value: "reboot", label: "Reboot" },
  { value: "action", label: "Saved action" },
];

/** The fields that have inputs of their own. The others are folded. */
const OWN = [
  "action",
  "script",
  "sudo",
  ...FIELDS_OF.verify,
  "reboot",
  "target",
  "runs",
  "when",
  "hosts",
  "repairs",
  "on_rollback",
  "approve",
  "evidence",
];
const OF_SOME_KINDS = Object.values(FIELDS_OF).flat();

/** One step, with all that it does in sight. `children` are the buttons that move and remove it. */
export function StepCard({ children, ...props }: StepProps & { children: ReactNode }) {
  const { step, at, actions, fields, path, state, isJob, hasFiringHost } = props;
  const kind = kindOf(step);
  const Body = BODIES[kind];
  const action = actions.find(({ name }) => name === step.action);
  const isOnHosts = kind !== "action" || needsHost(action);
  // What was entered for the other kinds. It comes back with its kind.
  const aside = useRef<Partial<Record<StepKind, Step>>>({});
  const changeKind = (next: StepKind) => {
    const { own, common } = splitByKind(step);
    aside.current[kind] = own;
    setAt(state, path, { ...common, ...(aside.current[next] ?? (isJob ? NEW_STEP_OF_JOB : NEW_STEP)[next]) });
  };
  const isFolded = (name: string) =>
    !OWN.includes(name) &&
    (!step.evidence || !NOT_OF_EVIDENCE.test(name) || name in step) &&
    (name === "with" ? kind === "script" : !OF_SOME_KINDS.includes(name) || FIELDS_OF[kind].includes(name)) &&
    (!name.startsWith("approve_") || Boolean(step.approve) || name in step);
  const approve = () => {
    const { approve: was, approve_role: _role, approve_within: _within, ...rest } = step;
    setAt(state, path, was ? rest : { ...step, approve: true });
  };
  const toggleEvidence = () => {
    const { evidence: was, ...rest } = step;
    setAt(state, path, was ? rest : asEvidence(step));
  };
  const undoes = step.when === "failed" || step.when === "cancelled";
  const mayBeEvidence = hasFiringHost && (kind === "script" || kind === "action");
  return (
    <section className={`card stack step-card when-${step.when ?? "succeeded"}`} aria-label={`Step ${at + 1}`}>
      <div className="row">
        <strong className="num">{at + 1}</strong>
        <SegmentedControl size="xs" aria-label="Kind of step" data={KINDS} value={kind} onChange={changeKind} />
        {(mayBeEvidence || step.evidence) && (
          <Checkbox
            ml={8}
            label="Evidence"
            checked={Boolean(step.evidence)}
            error={errorAt(state, [...path, "evidence"])}
            onChange={toggleEvidence}
          />
        )}
        {(!step.evidence || step.approve) && (
          <Checkbox
            ml={8}
            label="Wait for approval"
            checked={Boolean(step.approve)}
            error={errorAt(state, [...path, "approve"])}
            onChange={approve}
          />
        )}
        <span className="row tight push">{children}</span>
      </div>
      <Body {...props} />
      {step.evidence ? (
        <p className="quiet small">
          The step inspects the host that fired, before any repair. The incident keeps the output, and the notification
          has its first lines.
        </p>
      ) : (
        <div className="step-options">
          {(isOnHosts || step.target) && (
            <Target
              {...props}
              action={action}
              hasDefault={Boolean(isJob) && (kind !== "action" || isPaced(state.value))}
            />
          )}
          {((isJob && isOnHosts && isPaced(state.value)) || step.runs) && <Runs {...props} />}
          <When {...props} />
          {((isJob && Boolean(state.value["release"]) && !undoes) || step.on_rollback) && <OnRollback {...props} />}
        </div>
      )}
      {isOnHosts && step.target && <Reach target={step.target} cluster={state.value["cluster"]} type={action?.type} />}
      <MoreOptions
        title={
          step.evidence
            ? "Timeout and result"
            : FIELDS_OF[kind].includes("result")
              ? "Timeout, result, failure and retries"
              : "Timeout, failure and retries"
        }
        fields={fields.filter(({ name }) => isFolded(name))}
        path={path}
        state={state}
      />
    </section>
  );
}

/** Whether a step runs once or in the batches. Without a choice, it shows what the targets of the job imply. */
function Runs({ step, path, state }: StepProps) {
  return (
    <Select
      label="How often"
      clearable
      clearButtonProps={{ "aria-label": "Let its target decide" }}
      data={Object.entries(STEP_RUNS).map(([value, label]) => ({ value, label }))}
      placeholder={STEP_RUNS[runsOf(step, state.value)]}
      value={step.runs ?? null}
      error={errorAt(state, [...path, "runs"])}
      onChange={(runs) => setAt(state, [...path, "runs"], runs ?? undefined)}
    />
  );
}

/** Whether a rollback to an earlier release runs the step. */
function OnRollback({ step, fields, path, state }: StepProps) {
  const field = fields.find(({ name }) => name === "on_rollback");
  return (
    <Select
      label="In a rollback"
      title={field?.description}
      clearable
      clearButtonProps={{ "aria-label": "Use the default" }}
      data={optionsFor(field)}
      placeholder="if it runs in the batches"
      value={step.on_rollback ?? null}
      error={errorAt(state, [...path, "on_rollback"])}
      onChange={(choice) => setAt(state, [...path, "on_rollback"], choice ?? undefined)}
    />
  );
}

function optionsFor(field: Field | undefined) {
  return field?.type === "choice" ? field.options.map((value) => ({ value, label: optionText(field, value) })) : [];
}

const REPAIRS = [
  { value: "nothing", label: "nothing: its host stays out" },
  { value: "batch", label: "the failed batch" },
  { value: "changed", label: "all changed hosts" },
];

/** After which results a step runs, and which hosts it repairs. */
function When({ step, fields, path, state, isJob }: StepProps) {
  const { hosts, repairs, ...plain } = step;
  const { when, ...usual } = plain;
  const mayRepair = isJob && (when === "failed" || when === "cancelled") && isPaced(state.value);
  return (
    <>
      <Select
        label="Runs if"
        allowDeselect={false}
        data={optionsFor(fields.find(({ name }) => name === "when"))}
        value={when ?? "succeeded"}
        error={errorAt(state, [...path, "when"])}
        onChange={(next) => setAt(state, path, next === "succeeded" ? usual : { ...usual, when: next })}
      />
      {(mayRepair || hosts || repairs) && (
        <Select
          label="Repairs"
          allowDeselect={false}
          data={REPAIRS.filter(({ value }) => value !== "changed" || when === "failed")}
          value={hosts ?? (repairs ? "batch" : "nothing")}
          error={errorAt(state, [...path, "hosts"]) ?? errorAt(state, [...path, "repairs"])}
          onChange={(next) =>
            setAt(state, path, {
              ...plain,
              ...(next === "batch" && { repairs: true }),
              ...(next === "changed" && { hosts: next }),
            })
          }
        />
      )}
    </>
  );
}
