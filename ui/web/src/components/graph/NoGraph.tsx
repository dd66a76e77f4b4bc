import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { Empty } from "../parts";

/** Takes the place of graphs where there are only counters with labels. */
export function NoGraph({ counters, cluster }: { counters: Schemas["Counter"][]; cluster: string }) {
  const mayConfigure = useMay("admin", { cluster });
  const names = counters.map(({ name }) => name).join(", ");
  return (
    <Empty title={`The metrics of ${names} have no graphs of their own.`}>
      A counter of type query makes a graph of them.{" "}
      {mayConfigure && <Link to="/admin/counters/+new">Define a counter</Link>}
    </Empty>
  );
}
