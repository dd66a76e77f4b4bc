import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { actionPath } from "../../lib/runs/actions";
import { optionsOf, targetText } from "../../lib/runs/steps";

/** The steps of a trigger or a schedule, one on each line. */
export function StepList({ steps, cluster }: { steps: Schemas["Step"][]; cluster: string | null | undefined }) {
  return steps.map((step, index) => (
    // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
    <div key={index}>
      {steps.length > 1 && <span className="quiet num">{index + 1}. </span>}
      <Link className="link" to={actionPath(step.action)}>
        {step.action}
      </Link>
      <span className="quiet">
        {step.target && ` on ${targetText(step.target, cluster)}`}
        {optionsOf(step).map((option) => ` · ${option}`)}
      </span>
    </div>
  ));
}
