import { Link } from "react-router";
import { When, Words } from "../../../components/parts";
import { LeftOut } from "../../../components/runs/LeftOut";
import { Outcome } from "../../../components/runs/Outcome";
import { Took } from "../../../components/runs/Took";
import { searchOf } from "../../../lib/graphs/range";
import { choicesOf, startedWith } from "../../../lib/jobs/jobs";
import { sourceText } from "../../../lib/jobs/releases";
import { jobPath, projectPath, scalingPath, schedulePath } from "../../../lib/navigation/paths";
import { retryText } from "../../../lib/runs/again";
import { causeText, evidenceText, firingRange, placeText, reasonText } from "../../../lib/runs/runs";
import { isMessage, titleOf } from "../../../lib/triggers/messages";
import type { Run } from "../Runs";
import type { Task } from "../TaskTerminal";
import { StepNames } from "./Steps";

/** What a run does, where and why, and how it went. */
export function Summary({ run, tasks }: { run: Run; tasks: Task[] }) {
  const { cause } = run;
  const reason = reasonText(run, tasks);
  const [first, ...others] = run.steps;
  const waits = run.rollout?.waits;
  const isWaitReason = Boolean(waits) && run.reason === waits;
  const place = placeText(run);
  const about = isMessage(run) ? `“${titleOf(run)}” · ` : place === "–" ? "" : `on ${place} · `;
  return (
    <div className="stack" style={{ gap: 6, marginTop: -10 }}>
      <p className="anywhere">
        {run.job && (
          <span>
            Job{" "}
            <Link className="link" to={jobPath(run.job)}>
              {run.job}
            </Link>
            <span className="quiet">{choicesOf(startedWith(run)).map((choice) => ` · ${choice}`)}</span>
          </span>
        )}
        {!run.job && first?.action && others.length === 0 && <StepNames steps={run.steps} />}
        <span className="quiet">
          {(run.job || (first?.action && others.length === 0)) && " · "}
          {about}
          <Cause run={run} /> · <When at={run.created} as="moment" /> ·{" "}
          <Took begin={run.created} end={run.state === "running" ? null : run.finished} />
          {run.source && ` · ${sourceText(run.source)}`}
          {run.retry_of && (
            <>
              {" "}
              · retry of <Link to={`/runs/${run.retry_of}`}>#{run.retry_of}</Link>
            </>
          )}
        </span>
      </p>
      <Result run={run} />
      {run.last_retry && (
        <p>
          <Link className="link" to={`/runs/${run.last_retry.id}`}>
            {retryText(run)}
          </Link>
        </p>
      )}
      {reason && !isWaitReason && (
        <p className="anywhere">
          <Words text={reason} />
        </p>
      )}
      {waits && (
        <p className="notice anywhere">
          It waits: <Words text={waits} />
        </p>
      )}
      {tasks.some(({ state }) => state === "lost") && <p>A lost task may have been done, in part or completely.</p>}
      {run.warnings?.map((warning) => (
        <p key={warning} className="notice anywhere">
          Warning: <Words text={warning} />
        </p>
      ))}
      {run.for_new_machines && (
        <p className="quiet">
          <Words text={run.for_new_machines} />
        </p>
      )}
      <LeftOut hosts={run.left_out} more={run.more_left_out} namesSteps={others.length > 0} />
      {run.projects?.map(({ project, version, commit, sync_failure: failure }) => (
        <p key={project} className="quiet small">
          Project{" "}
          <Link className="link" to={projectPath(project)}>
            {project}
          </Link>
          , {version === 0 ? "at the ref that was chosen for this run" : `version ${version}`}
          {commit && `, commit ${commit.slice(0, 12)}`}.
          {failure && ` The project could not be fetched for this run: ${failure}`}
        </p>
      ))}
      {cause.type === "trigger" && cause.reason && <p className="quiet small anywhere">The alert: {cause.reason}</p>}
      {cause.evidence && cause.evidence.length > 0 && (
        <p className="quiet small">
          {cause.trigger} saw {evidenceText(cause.evidence)}.
        </p>
      )}
    </div>
  );
}

/** The outcome of a run, and the links between a failed release and its automatic rollback. */
function Result({ run: { state, outcome, undoes, rollback_run: next } }: { run: Run }) {
  return (
    Boolean(outcome ?? undoes ?? next) && (
      <p className="row">
        {outcome && <Outcome state={state} outcome={outcome} />}
        {undoes && (
          <span>
            This automatic rollback undoes the failed release in{" "}
            <Link className="link" to={`/runs/${undoes}`}>
              run {undoes}
            </Link>
            .
          </span>
        )}
        {next && (
          <Link className="link" to={`/runs/${next}`}>
            {undoes ? `It continues in run ${next}` : `See the rollback in run ${next}`}
          </Link>
        )}
      </p>
    )
  );
}

/** Who or what started a run. A trigger leads to its graph of that time, scaling to the state of the cluster. */
function Cause({ run }: { run: Run }) {
  const { trigger, schedule, type } = run.cause;
  if (schedule) {
    return (
      <Link className="link" to={schedulePath(schedule)}>
        {causeText(run)}
      </Link>
    );
  }
  if (type === "scaling" && run.cluster) {
    return (
      <Link className="link" to={scalingPath(run.cluster)}>
        {causeText(run)}
      </Link>
    );
  }
  if (!trigger) {
    return causeText(run);
  }
  const then = searchOf(firingRange(run, Date.now()));
  return (
    <Link className="link" to={`/triggers/${encodeURIComponent(trigger)}?${then}`}>
      {causeText(run)}
    </Link>
  );
}
