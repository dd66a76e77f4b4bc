import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api, must } from "../../../api/client";
import { useMay } from "../../../api/rights";
import { say, sayProblem } from "../../../app/toast";
import { When } from "../../../components/parts";
import { listText } from "../../../lib/graphs/value";
import { placesOfRun } from "../../../lib/plane/rights";
import { awaited, stepPlace } from "../../../lib/runs/runs";
import type { Run } from "../Runs";
import { Details } from "./Details";
import { StepNames } from "./Steps";
import "./Approval.css";

/** The step that waits for approval, if there is one: what it would do, where, and until when it waits. */
export function Approval({ run }: { run: Run }) {
  const found = awaited(run);
  if (!found) {
    return null;
  }
  const { step, index } = found;
  const batch = step.target && run.rollout?.steps.includes(index) ? run.rollout.batch : [];
  const until = step.approval?.until;
  return (
    <section className="approval stack" aria-label="Approval">
      <h2>{run.steps.length > 1 ? `Step ${index + 1} needs approval` : "This run needs approval"}</h2>
      <p>
        It would run {step.action ? <StepNames steps={[step]} /> : "this"} on{" "}
        <strong>{batch.length > 0 ? listText(batch, 12) : stepPlace(step, run)}</strong>.
        {until && (
          <>
            {" "}
            If nobody decides by <When at={until} as="moment" />, the step fails.
          </>
        )}
      </p>
      <Details step={step} />
      <Decide key={`${index}/${run.rollout?.batches}`} run={run} step={index} />
    </section>
  );
}

function Decide({ run: { id, steps, cluster, node, job }, step }: { run: Run; step: number }) {
  const role = steps[step]?.approval?.role ?? "operator";
  // Without the job: a grant for it does not let its holder approve.
  const may = useMay(role, placesOfRun({ cluster, node }));
  const decide = useMutation({
    mutationFn: (verb: "approve" | "reject") =>
      must(api.POST(`/api/v1/runs/{id}/${verb}`, { params: { path: { id } }, body: { step } })),
    onSuccess: (_, verb) => say(verb === "approve" ? "The step is approved." : "The step is rejected."),
    onError: sayProblem,
  });
  if (!may) {
    return (
      <p>
        To approve or reject this step, you need the role of an {role}
        {job && " for its hosts"}.
      </p>
    );
  }
  const isSent = decide.isPending || decide.isSuccess;
  return (
    <div className="row">
      <Button size="sm" variant="filled" disabled={isSent} onClick={() => decide.mutate("approve")}>
        Approve
      </Button>
      <Button size="sm" disabled={isSent} onClick={() => decide.mutate("reject")}>
        Reject
      </Button>
    </div>
  );
}
