import { MultiSelect, SegmentedControl, Select } from "@mantine/core";
import { useRights } from "../../../api/rights";
import { useOperatedPlaces } from "../../../components/hooks/useNames";
import { listText } from "../../../lib/graphs/value";
import type { Wanted } from "../../../lib/runs/newRun";
import type { Part } from "./part";

const OPTIONS_MAX = 200;
/** More hosts than this come from the list of hosts, and would fill the screen. */
const PILLS_MAX = 100;

/** Chooses a cluster, some or all hosts, or that a selector or the script chooses them. */
export function Where({
  wanted: { target, cluster, nodes, search },
  set,
  mayLeaveToScript,
}: Part & { mayLeaveToScript: boolean }) {
  const may = useRights();
  const { clusters, hosts } = useOperatedPlaces();
  return (
    <div className="bar">
      <SegmentedControl
        size="xs"
        aria-label="Where"
        data={[
          { value: "cluster", label: "On a cluster" },
          { value: "nodes", label: "On hosts" },
          { value: "selector", label: "By labels or names" },
          ...(may("operator") ? [{ value: "all", label: "All hosts" }] : []),
          ...(mayLeaveToScript || target === "script"
            ? [{ value: "script", label: "Hosts that the script chooses" }]
            : []),
        ]}
        value={target}
        onChange={(value) => set({ target: value as Wanted["target"] })}
      />
      {target === "cluster" && (
        <Select
          size="xs"
          w={200}
          aria-label="Cluster"
          searchable
          placeholder="Choose a cluster"
          data={clusters}
          value={cluster || null}
          onChange={(value) => set({ cluster: value ?? "" })}
        />
      )}
      {target === "nodes" && nodes.length > PILLS_MAX && (
        <p>
          {listText(nodes, 5)}{" "}
          <button type="button" className="linkish" onClick={() => set({ nodes: [] })}>
            Choose others
          </button>
        </p>
      )}
      {target === "nodes" && nodes.length <= PILLS_MAX && (
        <MultiSelect
          size="xs"
          style={{ flex: 1, minWidth: 220 }}
          aria-label="Hosts"
          placeholder={nodes.length === 0 ? "One or more hosts" : ""}
          searchable
          limit={OPTIONS_MAX}
          hidePickedOptions
          selectFirstOptionOnChange
          searchValue={search}
          onSearchChange={(text) => set({ search: text })}
          error={search.trim() === "" || nodes.length === 0 ? null : `${search} is not chosen`}
          data={hosts}
          value={nodes}
          onChange={(value) => set({ nodes: value })}
        />
      )}
    </div>
  );
}
