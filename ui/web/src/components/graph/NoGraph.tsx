import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import type { Range } from "../../lib/graphs/range";
import { explorePath } from "../../lib/promql/address";
import { Empty } from "../parts";

/** Takes the place of graphs where there are only counters with labels. */
export function NoGraph({ counters, range }: { counters: Schemas["Counter"][]; range: Range }) {
  const names = counters.map(({ name }) => name).join(", ");
  return (
    <Empty title={`There are many metrics in ${names}.`}>
      <Link to={explorePath({ queries: [], range })}>Choose a metric</Link> to draw it, or open a{" "}
      <Link to="/dashboards">dashboard</Link>.
    </Empty>
  );
}
