import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { labelValues } from "../../api/promql";
import { Empty } from "../../components/parts";
import { cpuUsed, diskUsed, memoryUsed, NETWORK_DEVICES } from "../../lib/dashboards/builtIn/linux";
import type { Range } from "../../lib/graphs/range";
import { explorePath } from "../../lib/promql/address";

const HOSTS = 'node!=""';

const EXAMPLES = [
  { text: "CPU in use", unit: "%", expr: cpuUsed(HOSTS) },
  { text: "Memory in use", unit: "%", expr: memoryUsed(HOSTS) },
  { text: "Fullest disk", unit: "%", expr: diskUsed(HOSTS) },
  {
    text: "Network received",
    expr: `sum by (node) (rate(node_network_receive_bytes_total{${NETWORK_DEVICES}}[$__rate_interval]))`,
  },
  { text: "Five highest loads", expr: "node_load1 and topk(5, node_load1 @ end())" },
];

/** Takes the place of the graph until there is a query. It offers only examples whose metrics exist. */
export function Examples({ range }: { range: Range }) {
  const metrics = useQuery(labelValues("__name__", { range })).data;
  const offered = EXAMPLES.filter(({ expr }) => expr.match(/node_\w+/g)?.every((name) => metrics?.includes(name)));
  if (metrics?.length === 0) {
    return (
      <Empty title="There are no metrics in this range.">
        Counters collect them from your <Link to="/hosts">hosts</Link>.
      </Empty>
    );
  }
  return (
    <div className="empty">
      <strong>Choose a metric{offered.length > 0 && ", or begin with an example"}.</strong>
      <div className="row" style={{ marginTop: 10 }}>
        {offered.map(({ text, expr, unit }) => (
          <Button key={text} component={Link} to={explorePath({ queries: [{ expr }], unit, range })}>
            {text}
          </Button>
        ))}
      </div>
    </div>
  );
}
