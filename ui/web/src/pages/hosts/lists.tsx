import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { checks } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { CheckList } from "../../components/hosts/CheckList";
import { Empty, Loaded } from "../../components/parts";
import { LastRuns } from "../../components/runs/LastRuns";
import { SessionTable } from "../../components/runs/SessionTable";
import { mbeansPath } from "../../lib/navigation/paths";

type Node = Schemas["Node"];

/** The last runs on a host. */
export function RunsHere({ node }: { node: Node }) {
  return <LastRuns of="node" name={node.name} />;
}

/** CPU, memory, disks and network of a host, and a graph for each plain counter that is read on it. */
export function Graphs({ node: { name, cluster } }: { node: Node }) {
  const { range, refresh, change } = useView();
  return (
    <>
      <RangeBar range={range} refresh={refresh} change={change} />
      <BuiltIn name="host" values={{ node: name, cluster }} />
      <PlaceGraphs bare cluster={cluster} node={name} />
    </>
  );
}

/** What people did in terminals on a host. */
export function SessionsHere({ node }: { node: Node }) {
  return <SessionTable node={node.name} />;
}

/** The last output of each script on a host. */
export function LastReadings({ node }: { node: Node }) {
  const query = useQuery(checks({ node: node.name }));
  return <Loaded query={query}>{(all) => <CheckList items={all} />}</Loaded>;
}

/** Links to the JVMs of a host. */
export function Jvms({ node }: { node: Node }) {
  const mayLook = useMay("operator", { node: node.name });
  const jvms = node.jvms ?? [];
  if (jvms.length === 0) {
    return <Empty title="No JVMs are set up for this host.">Create a JVM profile, and add its name to the host.</Empty>;
  }
  return (
    <div className="card">
      {jvms.map((jvm) => (
        <Link key={jvm} className="kind" to={mbeansPath({ node: node.name, jvm })}>
          <span>{jvm}</span>
          <span className="quiet small push">{mayLook ? "MBeans" : "graphs"}</span>
        </Link>
      ))}
    </div>
  );
}
