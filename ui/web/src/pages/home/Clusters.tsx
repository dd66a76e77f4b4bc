import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { labelValues } from "../../api/promql";
import { objects } from "../../api/queries";
import { HostSquares } from "../../components/hosts/HostSquares";
import { useHosts } from "../../components/hosts/useHosts";
import { Empty, Section } from "../../components/parts";
import { isReadOn, mainCounter } from "../../lib/fleet/fleet";
import { DEFAULT_RANGE } from "../../lib/graphs/range";
import { plural } from "../../lib/graphs/value";
import { clusterPath } from "../../lib/navigation/paths";
import { Cpu, Load } from "./Load";
import "./Clusters.css";

/** All clusters, with a square for each host. */
export function Clusters({ clusters, nodes }: { clusters: Schemas["Cluster"][]; nodes: Schemas["Node"][] }) {
  const counters = useQuery(objects("counter")).data ?? [];
  const triggers = useQuery(objects("trigger")).data ?? [];
  const hosts = useHosts(nodes);
  // Exporters and agents bring the same metrics as a counter of type linux.
  const withCpu = useQuery(
    labelValues("cluster", { match: 'node_cpu_seconds_total{cpu="0", mode="idle"}', range: DEFAULT_RANGE }),
  ).data;
  return (
    <Section
      title="Clusters"
      more={
        <Link className="more" to="/hosts">
          All hosts
        </Link>
      }
    >
      {clusters.length === 0 ? (
        <Empty title="No hosts yet.">An admin can add some.</Empty>
      ) : (
        <div className="card">
          {clusters.map(({ name, labels }) => {
            const own = hosts.filter(({ node }) => node.cluster === name);
            const chosen = labels?.["metric"];
            const counter = mainCounter(name, counters, triggers, chosen);
            const hasCpu = counters.some((one) => one.type === "linux" && isReadOn(one, name));
            const isPreferred = counter && (!hasCpu || counter.name === chosen || counter.unit === "load");
            return (
              <div className="cluster" key={name}>
                <div>
                  <h3>
                    <Link to={clusterPath(name)}>{name}</Link>
                  </h3>
                  <span className="quiet small">{plural(own.length, "host")}</span>
                </div>
                <HostSquares cluster={name} hosts={own} />
                {isPreferred ? (
                  <Load cluster={name} counter={counter} />
                ) : hasCpu || withCpu?.includes(name) ? (
                  <Cpu cluster={name} />
                ) : (
                  <span className="quiet">No graph yet</span>
                )}
              </div>
            );
          })}
        </div>
      )}
    </Section>
  );
}
