import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects, settings } from "../../api/queries";
import { useHasOnlyJobs, useMay } from "../../api/rights";
import { NotLoaded } from "../../components/parts";
import { usesOf } from "../../lib/runs/actions";

const SHOWN_MAX = 100;

/** The schedules, triggers and other objects that name an action. */
export function UsedBy({ name }: { name: string }) {
  const seesAll = useMay("viewer");
  const triggers = useQuery(objects("trigger"));
  const schedules = useQuery(objects("schedule"));
  const jobs = useQuery(objects("job"));
  const clusters = useQuery(objects("cluster"));
  const policies = useQuery(objects("scaling-policy"));
  const actions = useQuery(objects("action"));
  const hasOnlyJobs = useHasOnlyJobs();
  const defaults = useQuery({ ...settings, enabled: !hasOnlyJobs });
  if (
    !(
      triggers.data &&
      schedules.data &&
      jobs.data &&
      clusters.data &&
      policies.data &&
      actions.data &&
      (defaults.data || hasOnlyJobs)
    )
  ) {
    const failed = [triggers, schedules, jobs, clusters, policies, actions, defaults].find(({ isError }) => isError);
    return <NotLoaded query={failed} lines={2} />;
  }
  const uses = usesOf(name, {
    triggers: triggers.data,
    schedules: schedules.data,
    jobs: jobs.data,
    clusters: clusters.data,
    policies: policies.data,
    actions: actions.data,
    defaults: defaults.data?.notify ?? [],
    heartbeat: defaults.data?.heartbeat,
  });
  if (uses.length === 0) {
    return (
      <p className="card pad quiet">
        No job, schedule, trigger, cluster or scaling policy{seesAll ? "" : " that you can see"} uses it.
      </p>
    );
  }
  return (
    <ul className="card pad stack" aria-label="Used by" style={{ maxHeight: 320, overflow: "auto" }}>
      {uses.slice(0, SHOWN_MAX).map((use) => (
        <li key={use.to}>
          {use.kind}{" "}
          <Link className="link" to={use.to}>
            {use.name}
          </Link>
          <span className="quiet"> · {use.how}</span>
        </li>
      ))}
      {uses.length > SHOWN_MAX && <li className="quiet">and {uses.length - SHOWN_MAX} more</li>}
    </ul>
  );
}
