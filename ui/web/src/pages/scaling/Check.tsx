import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { tasks } from "../../api/queries";
import { scaling } from "../../api/scaling";
import { Badge, Trouble, Words } from "../../components/parts";
import { BASE_PATH } from "../../lib/plane/basePath";
import { profileOf, type ScalingForm } from "../../lib/scaling/plan";
import type { CheckState } from "./useCheck";

/** The button that checks the machines, and what has come of it. */
export function Check({ form, check, onCheck }: { form: ScalingForm; check: CheckState; onCheck: () => void }) {
  const { verdict, run, findings, error } = check;
  const does =
    profileOf(form.source)?.kind === "ec2-profile"
      ? "Tests the profile and its permissions. It launches nothing."
      : check.isPool
        ? "Logs in to each free address. Unknown host keys are recorded."
        : "Makes one machine, logs in, and deletes it.";
  return (
    <>
      <div className="row">
        <Button size="sm" loading={verdict === "running"} onClick={onCheck}>
          Check
        </Button>
        {run?.state === "running" && (
          <Button size="sm" disabled={run.cancel_requested} onClick={check.cancel}>
            Cancel
          </Button>
        )}
        <span className="hint">{does}</span>
      </div>
      <Trouble error={error} />
      {(run || findings) && (
        <div className={verdict === "failed" ? "problem" : "card pad"} role="status" aria-label="Result of the check">
          {run && <OfRun run={run} cluster={form.cluster} />}
          {findings && <Findings findings={findings} />}
        </div>
      )}
    </>
  );
}

function OfRun({ run, cluster }: { run: Schemas["Run"]; cluster: string }) {
  const { id, state } = run;
  const all = useQuery(tasks({ run: String(id) })).data?.items ?? [];
  const machine = useQuery(scaling(cluster)).data?.machines.find((one) => one.run === id);
  const logins = all.filter((task) => task.type === "deploy-node").sort((one, other) => one.step - other.step);
  const [tone, title, detail] =
    state === "running"
      ? ["busy", "Checking…", machine?.waiting?.reason]
      : state === "succeeded"
        ? ["ok", "It works.", ""]
        : ["firing", "The check has failed.", run.reason];
  return (
    <>
      <p>
        <span className={`dot tone-${tone}`} /> <strong>{title}</strong> <Words text={detail ?? ""} />{" "}
        {/* In this tab, it would end the form. */}
        <a className="link" href={`${BASE_PATH}/runs/${id}`} target="_blank" rel="noreferrer">
          Show run {id}
        </a>
      </p>
      {logins.map((task) => (
        <p key={task.id}>
          <Badge state={task.state} /> {task.summary}
          <Words text={task.reason ? `: ${task.reason}` : ""} />
        </p>
      ))}
    </>
  );
}

function Findings({ findings }: { findings: Schemas["Ec2Finding"][] }) {
  const wrong = findings.filter(({ ok }) => !ok);
  return wrong.length === 0 ? (
    <p>
      <span className="dot tone-ok" /> <strong>It works.</strong> All {findings.length} tests have passed.
    </p>
  ) : (
    <ul>
      {wrong.map(({ what, detail }) => (
        <li key={what + detail}>
          <span className="dot tone-firing" /> <strong>{what}</strong> <Words text={detail} />
        </li>
      ))}
    </ul>
  );
}
