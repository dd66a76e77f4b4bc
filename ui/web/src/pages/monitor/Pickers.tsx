import { Button, SegmentedControl, Select, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import type { Context } from "../../components/graph/view";
import { useNames } from "../../components/hooks/useNames";
import { useQueryString } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { mbeansPath } from "../../lib/navigation/paths";

/** Chooses which graphs are shown: of which cluster, node and JVM, and of which counters. */
export function Pickers({ context, isFocused }: { context: Context; isFocused: boolean }) {
  const { cluster, node, jvm, agg } = context;
  const { change } = context;
  const clusters = useNames("cluster");
  const nodes = useQuery(objects("node")).data?.filter((one) => one.cluster === cluster) ?? [];
  const jvms = nodes.filter((one) => !node || one.name === node).flatMap((one) => one.jvms ?? []);
  return (
    <div className="bar">
      <Select
        size="xs"
        w={150}
        aria-label="Cluster"
        searchable
        data={clusters}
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
      {node && jvm && jvms.includes(jvm) && <MbeansButton place={{ node, jvm }} />}
      {isFocused ? (
        <Button onClick={() => change({ counter: null })} leftSection={<Icon name="left" size={14} />}>
          All counters
        </Button>
      ) : (
        <CounterFilter />
      )}
      <SegmentedControl
        size="xs"
        aria-label="How samples become one point"
        data={[
          { value: "avg", label: "Average" },
          { value: "min", label: "Min" },
          { value: "max", label: "Max" },
          ...(isFocused ? [{ value: "rate", label: "Rate" }] : []),
        ]}
        value={agg}
        onChange={(value) => change({ agg: value === "avg" ? null : value })}
      />
      <RunHere cluster={cluster} node={node} />
    </div>
  );
}

function CounterFilter() {
  const { params, change } = useQueryString();
  return (
    <TextInput
      size="xs"
      w={170}
      aria-label="Counters"
      placeholder="Filter"
      value={params.get("filter") ?? ""}
      onChange={(event) => change({ filter: event.currentTarget.value }, true)}
    />
  );
}

function MbeansButton({ place }: { place: { node: string; jvm: string } }) {
  const mayLook = useMay("operator", { node: place.node });
  return (
    mayLook && (
      <Button component={Link} to={mbeansPath(place)} leftSection={<Icon name="jvm" size={14} />}>
        MBeans
      </Button>
    )
  );
}

function RunHere({ cluster, node }: { cluster: string; node: string | null }) {
  const mayRun = useMay("operator", { cluster, node });
  return (
    mayRun &&
    cluster && (
      <Button
        component={Link}
        className="push"
        to={node ? `/run?node=${encodeURIComponent(node)}` : `/run?cluster=${encodeURIComponent(cluster)}`}
        leftSection={<Icon name="run" size={14} />}
      >
        Run on {node ?? cluster}
      </Button>
    )
  );
}
