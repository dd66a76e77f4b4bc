import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { KINDS } from "../../api/kinds";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { Section, Trouble, Wait } from "../../components/parts";
import type { Job } from "../../lib/jobs/jobs";
import { holdersOf, placeOfJob } from "../../lib/plane/rights";

const AT_FIRST = 6;

/** Who may start a job. It reads users and their rights, so it is only for viewers of everything. */
export function Runners({ job: { name = "", cluster }, isStored }: { job: Partial<Job>; isStored: boolean }) {
  const [showsAll, setShowsAll] = useState(false);
  const mayAdd = useMay("admin") && isStored;
  const grants = [{ role: "operator", jobs: [name] }];
  const users = useQuery(objects("user"));
  const groups = useQuery(objects("group"));
  const tokens = useQuery(objects("token"));
  const clusters = useQuery(objects("cluster"));
  const error = users.error ?? groups.error ?? tokens.error ?? clusters.error;
  const holders =
    users.data &&
    groups.data &&
    tokens.data &&
    clusters.data &&
    holdersOf(
      { user: users.data, group: groups.data, token: tokens.data },
      ["operator", placeOfJob({ name, cluster })],
      { clusters: new Map(clusters.data.map((one) => [one.name, one])), nodes: new Map() },
    );
  if (!holders) {
    return <Section title="Who may run it">{error ? <Trouble error={error} /> : <Wait lines={2} />}</Section>;
  }
  return (
    <Section title="Who may run it">
      <div className="card pad stack">
        <ul aria-label="Who may run it" className="job-batches">
          {holders.slice(0, showsAll ? undefined : AT_FIRST).map(({ kind, name, why }) => (
            <li key={`${kind}/${name}`}>
              {kind !== "user" && `${kind} `}
              <Link className="link" to={`/admin/${KINDS[kind].path}/${encodeURIComponent(name)}`}>
                {name}
              </Link>{" "}
              <small className="quiet small">· {why}</small>
            </li>
          ))}
        </ul>
        {!showsAll && holders.length > AT_FIRST && (
          <Button onClick={() => setShowsAll(true)}>Show all {holders.length}</Button>
        )}
        <p className="quiet small">A role must cover the hosts of all steps.</p>
        {mayAdd && (
          <Button component={Link} to="/admin/users/+new" state={{ start: { role: undefined, grants } }}>
            Add a user for only this job
          </Button>
        )}
      </div>
    </Section>
  );
}
