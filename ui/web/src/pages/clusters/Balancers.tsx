import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { Badge, Section, Words } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import type { Scaling } from "../../lib/fleet/scaling";

const TONES: Record<string, string> = { healthy: "ok", failing: "failing", unknown: "unknown" };

const COLUMNS: Column<Schemas["HostPlacement"]>[] = [
  {
    title: "Host",
    sort: ({ host }) => host,
    cell: ({ host }) => <Link to={`/hosts/${encodeURIComponent(host)}`}>{host}</Link>,
  },
  {
    title: "Health",
    sort: ({ health }) => health,
    cell: ({ health }) => <Badge state={TONES[health] ?? "no-data"} text={health} />,
  },
  {
    title: "In the balancer",
    sort: ({ in_balancer: isIn }) => Number(isIn),
    cell: ({ in_balancer: isIn }) => (isIn ? "yes" : <strong>no</strong>),
  },
  { title: "Why", cell: ({ detail }) => <Words text={detail} /> },
];

/** The load balancers of a cluster, and which hosts are in them. */
export function Balancers({ scaling: { cluster, policy, hosts = [] } }: { scaling: Scaling }) {
  const own = useQuery(objects("cluster")).data?.find(({ name }) => name === cluster)?.balancers;
  const ofPolicy = useQuery(objects("scaling-policy")).data?.find(({ name }) => name === policy)?.balancers;
  const names = [...(own ?? []), ...(ofPolicy ?? [])].map(balancerText);
  return (
    <Section title="Load balancers" more={<span className="quiet small">{names.join(", ")}</span>}>
      <Table label="Hosts in the load balancers" items={hosts} id={({ host }) => host} columns={COLUMNS} />
    </Section>
  );
}

/** Such as `haproxy on lb`, or the name in the ARN of a target group. */
function balancerText({ action, target, target_group: arn }: Schemas["Step"]): string {
  const host = (target as { node?: string } | undefined)?.node;
  return [arn?.split("/")[1] ?? action ?? "a script", host].filter(Boolean).join(" on ");
}
