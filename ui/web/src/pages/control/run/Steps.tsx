import { Fragment } from "react";
import { Link } from "react-router";
import { Badge } from "../../../components/parts";
import { actionPath } from "../../../lib/runs/actions";
import { stepPlace } from "../../../lib/runs/runs";
import type { Run } from "../Runs";
import { Details } from "./Details";

const NAMED_MAX = 3;

/** The first steps of a run: commands, and actions with links to them. */
export function StepNames({ steps }: { steps: Run["steps"] }) {
  return (
    <span>
      {steps.slice(0, NAMED_MAX).map((step, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
        <Fragment key={at}>
          {at > 0 && ", "}
          {step.action ? (
            <Link className="link" to={actionPath(step.action)}>
              {step.action}
            </Link>
          ) : (
            step.title
          )}
        </Fragment>
      ))}
      {steps.length > NAMED_MAX && ` and ${steps.length - NAMED_MAX} more`}
    </span>
  );
}

/** What a step does, where, and with which options. */
export function StepFacts({ run, index, state }: { run: Run; index: number; state: string }) {
  const step = run.steps[index];
  if (!step) {
    return null;
  }
  const isInBatches = run.rollout?.steps.includes(index);
  const facts = [
    isInBatches ? "in each batch" : (step.target || step.nodes?.length) && `on ${stepPlace(step, run)}`,
    step.on_failure === "continue" && "may fail",
  ];
  return (
    <>
      {run.steps.length > 1 && (
        <p className="anywhere">
          <span className="quiet">Step {index + 1}: </span>
          {step.action ? <StepNames steps={[step]} /> : step.title}
          <span className="quiet">{facts.map((fact) => (fact ? ` · ${fact}` : ""))}</span> <Badge state={state} />
        </p>
      )}
      <Details step={step} />
    </>
  );
}
