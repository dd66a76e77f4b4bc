import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { labelValues } from "../../api/promql";
import { objects } from "../../api/queries";
import { Badge, Section } from "../../components/parts";
import { dashboardPath, parameterOf } from "../../lib/dashboards/paths";
import { hasNotRun } from "../../lib/fleet/checks";
import { type Range, searchOf } from "../../lib/graphs/range";
import { jvmPath } from "../../lib/navigation/paths";
import { matcher } from "../../lib/promql/quote";

interface Props {
  node: Schemas["Node"];
  readings: Schemas["Check"][];
  range: Range;
}

/** The counters that have brought more than the series about their own readings. */
export function jobsOn(node: string, range: Range) {
  const match = `{${matcher("node", [node])}, __name__!~"up|scrape_.*|rscaler_.*"}`;
  return { ...labelValues("job", { match, range }), refetchInterval: 30_000 };
}

/** The JVMs, packs and exporters of a host. Each leads to its graphs, for this host and this time. */
export function Services({ node: { name: node, cluster, jvms = [] }, readings, range }: Props) {
  const counters = useQuery(objects("counter")).data ?? [];
  const dashboards = useQuery(objects("dashboard")).data ?? [];
  const jobs = useQuery(jobsOn(node, range)).data ?? [];
  const ofCounters = counters.flatMap(({ name, type, labels }) => {
    const pack = labels?.["pack"];
    const check = readings.find(({ counter }) => counter === name);
    const isFailing = Boolean(check?.failure);
    // The counter of a pack is read on all hosts, also on those without its service.
    const isHere = pack ? jobs.includes(name) || (check && isFailing && !hasNotRun(check)) : type === "scrape" && check;
    const dashboard = pack ? dashboards.find((one) => one.labels?.["pack"] === pack) : undefined;
    const values = Object.entries({ node, cluster }).flatMap(([label, value]) =>
      (dashboard?.variables ?? []).filter((one) => one.label === label).map((one) => [parameterOf(one.name), value]),
    );
    const to = dashboard
      ? `${dashboardPath(dashboard.name)}?${new URLSearchParams(values)}`
      : `/monitor?${new URLSearchParams({ node, counter: name })}`;
    return isHere ? { name: dashboard?.title || name, what: pack ? "pack" : "exporter", to, isFailing } : [];
  });
  const all = [
    ...jvms.map((jvm) => ({ name: jvm, what: "JVM", to: jvmPath({ node, jvm }), isFailing: false })),
    ...ofCounters,
  ];
  return (
    <Section title="Services">
      <div className="card">
        {all.length === 0 && <p className="pad quiet">No JVM, pack or exporter is watched on this host.</p>}
        {all.map(({ name, what, to, isFailing }) => (
          <Link key={to} className="kind" to={`${to}&${searchOf(range)}`}>
            <span>{name}</span>
            {isFailing && <Badge state="failed" text="can't be read" />}
            <span className="quiet small push">{what}</span>
          </Link>
        ))}
      </div>
    </Section>
  );
}
