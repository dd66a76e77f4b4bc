import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { actionPath } from "../../lib/runs/actions";
import { optionsOf, SCRIPT_CHOOSES, targetText } from "../../lib/runs/steps";
import { choosesHosts } from "../../lib/schedules/form";

/** The steps of a job, a trigger or a schedule, one on each line. */
export function StepList({ steps, cluster }: { steps: Schemas["Step"][]; cluster: string | null | undefined }) {
  const actions = useQuery(objects("action")).data;
  return steps.map((step, index) => (
    // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
    <div key={index}>
      {steps.length > 1 && <span className="quiet num">{index + 1}. </span>}
      <Link className="link" to={actionPath(step.action)}>
        {step.action}
      </Link>
      <span className="quiet">
        {step.target && ` on ${targetText(step.target, cluster)}`}
        {!step.target && choosesHosts(actions?.find(({ name }) => name === step.action)) && ` on ${SCRIPT_CHOOSES}`}
        {optionsOf(step).map((option) => ` · ${option}`)}
      </span>
    </div>
  ));
}
