import { Button, SegmentedControl, Select, TextInput } from "@mantine/core";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import type { Context } from "../../components/graph/view";
import { useQueryString } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { mbeansPath } from "../../lib/navigation/paths";
import type { Fleet } from "../../lib/promql/ofCounter";

/** Chooses which graphs are shown: of which cluster, node and JVM, and of which counters. */
export function Pickers({ context, fleet }: { context: Context; fleet: Fleet }) {
  const { cluster, node, jvm, agg } = context;
  const { params, change } = useQueryString();
  const nodes = fleet.nodes.filter((one) => one.cluster === cluster);
  const jvms = nodes.filter((one) => !node || one.name === node).flatMap((one) => one.jvms ?? []);
  return (
    <div className="bar">
      <strong>Counters of</strong>
      <Select
        size="xs"
        w={150}
        aria-label="Cluster"
        searchable
        data={fleet.clusters.map((one) => one.name)}
        value={cluster}
        onChange={(value) => change({ cluster: value, node: null, jvm: null })}
      />
      <Select
        size="xs"
        w={150}
        aria-label="Host"
        limit={100}
        searchable
        clearable
        placeholder="All hosts"
        data={nodes.map((one) => one.name)}
        value={node}
        // The address may name only the node: its cluster stays when the node is cleared.
        onChange={(value) => change({ cluster, node: value })}
      />
      {jvms.length > 0 && (
        <Select
          size="xs"
          w={130}
          aria-label="JVM"
          clearable
          placeholder="All JVMs"
          data={[...new Set(jvms)].sort()}
          value={jvm}
          onChange={(value) => change({ jvm: value })}
        />
      )}
      <TextInput
        size="xs"
        w={170}
        aria-label="Counters"
        placeholder="Filter counters"
        value={params.get("filter") ?? ""}
        onChange={(event) => change({ filter: event.currentTarget.value, counter: null }, true)}
      />
      <SegmentedControl
        size="xs"
        aria-label="How samples become one point"
        data={[
          { value: "avg", label: "Average" },
          { value: "min", label: "Min" },
          { value: "max", label: "Max" },
        ]}
        value={agg}
        onChange={(value) => change({ agg: value === "avg" ? null : value })}
      />
      <PlaceButtons cluster={cluster} node={node} jvm={jvm && jvms.includes(jvm) ? jvm : null} />
    </div>
  );
}

/** What an operator can do in the place whose graphs are shown. */
export function PlaceButtons({ cluster, node, jvm }: Pick<Context, "cluster" | "node" | "jvm">) {
  const mayOperate = useMay("operator", { cluster, node });
  return (
    mayOperate && (
      <div className="row push">
        {node && jvm && (
          <Button component={Link} to={mbeansPath({ node, jvm })} leftSection={<Icon name="jvm" size={14} />}>
            MBeans
          </Button>
        )}
        <Button
          component={Link}
          to={`/run?${new URLSearchParams(node ? { node } : { cluster })}`}
          leftSection={<Icon name="run" size={14} />}
        >
          Run on {node ?? cluster}
        </Button>
      </div>
    )
  );
}
