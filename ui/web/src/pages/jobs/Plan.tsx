import type { Schemas } from "../../api/client";
import { Words } from "../../components/parts";
import { LeftOut } from "../../components/runs/LeftOut";
import { UnreachableHosts } from "../../components/Unreachable";
import { listText, plural } from "../../lib/graphs/value";
import type { Job } from "../../lib/jobs/jobs";
import { inPageWords } from "../../lib/plane/wording";
import { SCRIPT_CHOOSES, valuesOf, whenText } from "../../lib/runs/steps";
import { RunLinks } from "./RunLinks";

const NAMED_MAX = 8;

const IF_OPEN = {
  queue: "It would wait for",
  skip: "It can't start before the end of",
  allow: "It would run at the same time as",
};

/** What a job would do if it were started now. */
export function Plan({ job, plan: { steps, open_runs: open } }: { job: Job; plan: Schemas["JobPlan"] }) {
  return (
    <>
      <ol style={{ listStyle: "none", margin: 0, padding: 0 }}>
        {steps.map((step, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
          <li key={index}>
            {steps.length > 1 && <span className="quiet num">{index + 1}. </span>}
            {step.action ?? step.summary}
            <span className="quiet">{step.skipped ? " · skipped, because it is not a playbook" : textOf(step)}</span>
            {!step.skipped && <LeftOut hosts={step.left_out} />}
            {!step.skipped && step.problem && (
              <p className="field-error">
                It would fail: <Words text={inPageWords(step.problem)} />
              </p>
            )}
          </li>
        ))}
      </ol>
      <UnreachableHosts hosts={steps.flatMap((step) => (step.skipped ? [] : step.nodes))} />
      {open.length > 0 && (
        <p className="notice">
          {IF_OPEN[job.overlap ?? "queue"]} {open.length > 1 ? "runs" : "run"} <RunLinks ids={open} />.
        </p>
      )}
    </>
  );
}

function textOf({
  count,
  nodes,
  script_chooses: isUpToScript,
  with: given,
  when,
  approve,
}: Schemas["PlannedStep"]): string {
  const more = count > NAMED_MAX ? ", …" : "";
  const hosts =
    count > 1 ? `${plural(count, "host")}: ${nodes.slice(0, NAMED_MAX).join(", ")}${more}` : listText(nodes);
  const place = isUpToScript ? SCRIPT_CHOOSES : hosts;
  return [
    place && ` on ${place}`,
    ...[...valuesOf(given), whenText(when), approve && "needs approval"].filter(Boolean),
  ].join(" · ");
}
