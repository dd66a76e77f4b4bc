import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { checks } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { PlaceGraphs } from "../../components/graph/PlaceGraphs";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { AddJvmButton } from "../../components/hosts/AddJvmButton";
import { CheckList } from "../../components/hosts/CheckList";
import { Loaded } from "../../components/parts";
import { LastRuns } from "../../components/runs/LastRuns";
import { SessionTable } from "../../components/runs/SessionTable";
import { jvmPath } from "../../lib/navigation/paths";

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
      <PlaceGraphs cluster={cluster} node={name} />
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
  const mayAdd = useMay("admin");
  const jvms = node.jvms ?? [];
  if (jvms.length === 0) {
    return (
      <div className="card pad row">
        <p>
          No JVM of this host is watched.{" "}
          <span className="quiet">
            rscaler reads memory, threads and Tomcat's requests over JMX. {!mayAdd && "An admin can add a JVM."}
          </span>
        </p>
        <span className="push">
          <AddJvmButton node={node.name} isMain />
        </span>
      </div>
    );
  }
  return (
    <div className="card">
      {jvms.map((jvm) => (
        <Link key={jvm} className="kind" to={jvmPath({ node: node.name, jvm })}>
          <span>{jvm}</span>
          <span className="quiet small push">{mayLook ? "graphs and MBeans" : "graphs"}</span>
        </Link>
      ))}
    </div>
  );
}
