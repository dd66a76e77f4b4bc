import { Button, Modal, Select, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { addPanel, createDashboard, useOwnClusters } from "../../api/dashboards";
import { objects } from "../../api/queries";
import { useMay, useRights } from "../../api/rights";
import { patched, titleOf, withNewPanel } from "../../lib/dashboards/edit";
import { dashboardPath } from "../../lib/dashboards/paths";
import type { Dashboard, Panel } from "../../lib/dashboards/types";
import { type Range, searchOf } from "../../lib/graphs/range";
import { needToChange } from "../../lib/plane/rights";
import { Empty, Loaded, Trouble, Wait } from "../parts";

const NEW = "+new";

interface Props {
  panel: Panel;
  /** The dashboard is opened with it, so that the panel looks as it did. */
  range: Range;
  onClose: () => void;
}

/** Adds a panel to a stored dashboard, or to a new one. */
export function AddToDashboard({ opened, ...props }: Props & { opened: boolean }) {
  const mayChange = useMay("admin", "somewhere");
  return (
    <Modal opened={opened} onClose={props.onClose} title="Add to a dashboard">
      {mayChange ? (
        <WithList {...props} />
      ) : (
        <Empty title="You can see dashboards, but not change them.">To change them, you need the role admin.</Empty>
      )}
    </Modal>
  );
}

/** The form keeps its first choice, so it waits for a new list: the one in the cache may lack a dashboard that was just made. */
function WithList(props: Props) {
  const query = useQuery({ ...objects("dashboard"), refetchOnMount: "always" });
  return query.isFetchedAfterMount ? (
    <Loaded query={query}>{(all) => <Form {...props} all={all} />}</Loaded>
  ) : (
    <Wait lines={3} />
  );
}

function Form({ panel, range, onClose, all }: Props & { all: (Dashboard & { updated?: string | null })[] }) {
  const may = useRights();
  const clusters = useOwnClusters();
  // People usually add several graphs to the same dashboard.
  const own = all
    .filter((one) => may(...needToChange("dashboard", one as Dashboard)))
    .sort((one, other) => (other.updated ?? "").localeCompare(one.updated ?? ""));
  const [target, setTarget] = useState(own[0]?.name ?? NEW);
  const [title, setTitle] = useState(panel.title ?? "");
  const [newTitle, setNewTitle] = useState("");
  const [chosen, setCluster] = useState<string | null>(null);
  const cluster = chosen ?? clusters.first;
  const add = useMutation({
    mutationFn: () => {
      const titled = patched(panel, { title });
      return target === NEW
        ? createDashboard(withNewPanel({ name: "", title: newTitle, cluster }, titled))
        : addPanel(target, titled);
    },
  });
  if (add.data) {
    return (
      <div className="stack">
        <p role="status">The panel is now on {titleOf(add.data)}.</p>
        <div className="row">
          <Button
            component={Link}
            to={`${dashboardPath(add.data.name)}?${searchOf(range)}`}
            variant="filled"
            autoFocus
            onClick={onClose}
          >
            Open the dashboard
          </Button>
          <Button onClick={onClose}>Stay here</Button>
        </div>
      </div>
    );
  }
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        event.stopPropagation();
        add.mutate();
      }}
    >
      {own.length > 0 && (
        <Select
          label="Dashboard"
          searchable
          limit={100}
          data={[
            { value: NEW, label: "A new dashboard" },
            ...own.map((one) => ({ value: one.name, label: titleOf(one) })),
          ]}
          value={target}
          onChange={(value) => setTarget(value ?? NEW)}
        />
      )}
      {target === NEW && (
        <TextInput
          label="Title of the new dashboard"
          required
          autoFocus
          data-autofocus
          value={newTitle}
          onChange={(event) => setNewTitle(event.target.value)}
        />
      )}
      {target === NEW && clusters.first && (
        <Select label="Cluster" searchable data={clusters.names} value={cluster} onChange={setCluster} />
      )}
      <TextInput label="Title of the panel" value={title} onChange={(event) => setTitle(event.target.value)} />
      <Trouble error={add.error} />
      <div className="row">
        <Button type="submit" variant="filled" loading={add.isPending}>
          Add
        </Button>
        <Button onClick={onClose}>Cancel</Button>
      </div>
    </form>
  );
}
