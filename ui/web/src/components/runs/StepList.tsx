import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { actionPath } from "../../lib/runs/actions";
import { firstLine, optionsOf, SCRIPT_CHOOSES, targetText } from "../../lib/runs/steps";
import { choosesHosts } from "../../lib/schedules/form";
import { type StepOwner, useStepTitles } from "./useStepTitles";

interface Props {
  steps: Schemas["Step"][];
  of: StepOwner;
  /** How many steps of their owner come before these. */
  skipped?: number | undefined;
  cluster: string | null | undefined;
  /** Whether they are those of a job that goes host by host. */
  isPaced?: boolean;
}

/** The steps of a job, a trigger or a schedule, one on each line. */
export function StepList({ steps, of, skipped = 0, cluster, isPaced }: Props) {
  const titles = useStepTitles(of).slice(skipped);
  const actions = useQuery(objects("action")).data;
  return steps.map((step, index) => (
    // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
    <Line key={index} script={step.evidence && step.script}>
      {steps.length > 1 && <span className="quiet num">{index + 1}. </span>}
      {step.action ? (
        <Link className="link" to={actionPath(step.action)}>
          {step.action}
        </Link>
      ) : (
        <code>{titles[index] ?? firstLine(step)}</code>
      )}
      <span className="quiet">
        {step.target && ` on ${targetText(step.target, cluster)}`}
        {!step.target &&
          !isPaced &&
          choosesHosts(actions?.find(({ name }) => name === step.action)) &&
          ` on ${SCRIPT_CHOOSES}`}
        {optionsOf(step).map((option) => ` · ${option}`)}
      </span>
    </Line>
  ));
}

/** The line of a step. With a `script`, it unfolds to show that. */
function Line({ script, children }: { script: unknown; children: ReactNode }) {
  return typeof script === "string" ? (
    <details>
      <summary>{children}</summary>
      <pre className="block" tabIndex={0}>
        {script}
      </pre>
    </details>
  ) : (
    <div>{children}</div>
  );
}
