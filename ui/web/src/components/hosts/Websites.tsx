import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { instantQuery } from "../../api/promql";
import { objects } from "../../api/queries";
import { isReadOn } from "../../lib/fleet/fleet";
import { explorePath } from "../../lib/promql/address";
import { matcher } from "../../lib/promql/quote";
import { Badge, Section } from "../parts";
import { Table } from "../Table";

const REFRESH_MS = 10_000;

/** The badge for each value of `probe_success`. */
const ANSWERS = [
  { state: "failed", text: "does not answer" },
  { state: "ok", text: "answers" },
];
const NO_ANSWER = { state: "waiting", text: "no recent reading" };

/** The URLs and ports that are probed for a cluster. A probe of each host answers only if all hosts do. */
export function Websites({ cluster }: { cluster: string }) {
  const counters = useQuery(objects("counter")).data ?? [];
  const probes = counters
    .filter((counter) => counter.type === "scrape")
    .filter((counter) => counter.probe && isReadOn(counter, cluster));
  const place = matcher("cluster", [cluster]);
  const answers = useQuery({
    ...instantQuery(`min by (job) (probe_success{${place}})`, { refresh: REFRESH_MS }),
    enabled: probes.length > 0,
  }).data;
  const answerOf = (name: string) => {
    const series = answers?.series.find(({ labels }) => labels["job"] === name);
    return ANSWERS[Number(series?.points[0]?.[1])] ?? NO_ANSWER;
  };
  const graphOf = (name: string) =>
    explorePath({ queries: [{ expr: `probe_duration_seconds{${place}, ${matcher("job", [name])}}` }] });
  return (
    probes.length > 0 && (
      <Section title="Websites and ports">
        <Table
          label="Websites and ports"
          items={probes}
          id={({ name }) => name}
          columns={[
            { title: "Counter", cell: ({ name }) => <Link to={`/admin/counters/${name}`}>{name}</Link> },
            { title: "URL", minor: true, cell: ({ url }) => <code className="anywhere">{url}</code> },
            { title: "State", tight: true, cell: ({ name }) => <Badge {...answerOf(name)} /> },
            {
              title: "Graph",
              tight: true,
              cell: ({ name }) => (
                <Link className="link" to={graphOf(name)}>
                  Response time
                </Link>
              ),
            },
          ]}
        />
      </Section>
    )
  );
}
