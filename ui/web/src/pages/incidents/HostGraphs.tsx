import { useMemo } from "react";
import { Link } from "react-router";
import { Collected, useClusterOf } from "../../components/dashboard/Collected";
import { PanelCard } from "../../components/dashboard/PanelCard";
import { Grid } from "../../components/dashboard/Rows";
import type { View } from "../../components/dashboard/useBoard";
import { Section } from "../../components/parts";
import { host } from "../../lib/dashboards/builtIn/host";
import { resolveVariables } from "../../lib/dashboards/variables";
import { searchOf } from "../../lib/graphs/range";
import { hostPath } from "../../lib/navigation/paths";

/** CPU, memory, disk space and network of the host's dashboard, two in a row. */
const PANELS = (host.rows?.[0]?.panels ?? [])
  .filter(({ type }) => type === "graph")
  .map((panel, index) => ({ ...panel, at: { x: 12 * (index % 2), y: 7 * Math.floor(index / 2), w: 12, h: 7 } }));

/** How the host was doing at the time of an incident. */
export function HostGraphs({ node, view }: { node: string; view: View }) {
  const cluster = useClusterOf({ node });
  const variables = useMemo(
    () =>
      resolveVariables(
        host.variables ?? [],
        (name) => (name === "node" ? [node] : cluster ? [cluster] : []),
        () => [],
      ),
    [node, cluster],
  );
  const more = (
    <Link className="more" to={`${hostPath(node)}?${searchOf(view.range)}`}>
      All graphs
    </Link>
  );
  return (
    <Section title={`${node} at that time`} more={more}>
      <Collected name="host" subject={{ node }} range={view.range}>
        <Grid panels={PANELS}>{(panel) => <PanelCard panel={panel} board={{ view, variables, cluster }} />}</Grid>
      </Collected>
    </Section>
  );
}
