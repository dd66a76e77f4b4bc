import type { Schemas } from "../../api/client";
import { listText, plural } from "../../lib/graphs/value";
import type { Job } from "../../lib/jobs/jobs";
import { paceText } from "../../lib/jobs/pace";
import { SCRIPT_CHOOSES, valuesOf, whenText } from "../../lib/runs/steps";
import { Words } from "../parts";
import { LeftOut } from "../runs/LeftOut";
import { Batches } from "./Batches";
import { RunLinks } from "./RunLinks";

const NAMED_MAX = 8;

const IF_OPEN = {
  queue: "It would wait for",
  "queue-by-cluster": "It would wait for",
  skip: "It can't start before the end of",
  allow: "It would run at the same time as",
};

interface PlanProps {
  job: Job;
  plan: Schemas["JobPlan"];
  isCheck: boolean;
  /** A rollback has its own rule for failures, so the job's limit would mislead. */
  isRollback?: boolean;
}

/** What a job would do if it were started now. */
export function Plan({ job, plan, isCheck, isRollback = false }: PlanProps) {
  const { steps, open_runs: open, batches = [], batch_steps: inBatches = [] } = plan;
  const total = Math.max(0, ...inBatches.map((index) => steps[index]?.count ?? 0));
  return (
    <>
      {batches.length > 0 && (
        <>
          {!isRollback && <p>{paceText(job, plural(total, "host"))}</p>}
          <Batches batches={batches} total={total} hasCanary={Boolean(job.canary)} />
        </>
      )}
      <ol style={{ listStyle: "none", margin: 0, padding: 0 }}>
        {steps.map((step, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
          <li key={index}>
            {steps.length > 1 && <span className="quiet num">{index + 1}. </span>}
            <span title={step.summary}>{step.title}</span>
            <span className="quiet">
              {step.skipped
                ? ` · skipped, because ${isCheck ? "it is not a playbook" : "all its hosts are left out"}`
                : textOf(step, inBatches.includes(index), total)}
            </span>
            {!step.skipped && !inBatches.slice(1).includes(index) && <LeftOut hosts={step.left_out} />}
            {!step.skipped && step.problem && (
              <p className="field-error">
                It would fail: <Words text={step.problem} />
              </p>
            )}
          </li>
        ))}
      </ol>
      {plan.warnings?.map((warning) => (
        <p key={warning} className="notice">
          <Words text={warning} />
        </p>
      ))}
      {open.length > 0 && (
        <p className="notice">
          {IF_OPEN[job.overlap ?? "queue"]} {open.length > 1 ? "runs" : "run"} <RunLinks ids={open} />.
        </p>
      )}
    </>
  );
}

function textOf(
  { count, nodes, script_chooses: isUpToScript, with: given, when, approve }: Schemas["PlannedStep"],
  isInBatches: boolean,
  hostsInBatches: number,
): string {
  const more = count > NAMED_MAX ? ", …" : "";
  const hosts =
    count > 1 ? `${plural(count, "host")}: ${nodes.slice(0, NAMED_MAX).join(", ")}${more}` : listText(nodes);
  const place = isUpToScript ? SCRIPT_CHOOSES : hosts;
  const batches = count > 0 && count < hostsInBatches ? ` in the batches, on ${place}` : " in each batch";
  return [
    isInBatches ? batches : place && ` on ${place}`,
    ...[...valuesOf(given), whenText(when), approve && "needs approval"].filter(Boolean),
  ].join(" · ");
}
