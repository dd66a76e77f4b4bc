import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { peers } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { Head, Loaded, Section } from "../../components/parts";
import { TaskTable } from "../../components/runs/TaskTable";
import { Table } from "../../components/Table";
import { BackupButton } from "./BackupButton";
import { ACTIONS, COLUMNS } from "./columns";
import { Disturbances } from "./Disturbances";
import { JoinButton } from "./JoinButton";

/** The peers of the control plane. */
export function Peers() {
  const query = useQuery(peers);
  const mayChange = useMay("admin");
  const seesAll = useMay("viewer");
  const { params, range, refresh, change } = useView();
  const peer = query.data?.find(({ id }) => String(id) === params.get("peer"));
  const leader = query.data?.find(({ role }) => role === "leader");
  return (
    <>
      <Head
        title="Control plane"
        actions={
          <>
            <Button component={Link} to="/admin/settings">
              Settings
            </Button>
            {mayChange && (
              <>
                <BackupButton />
                <JoinButton leader={leader?.peer} />
              </>
            )}
          </>
        }
      />
      <Loaded query={query}>
        {(all) => (
          <Table label="Peers" items={all} id={({ id }) => id} columns={mayChange ? [...COLUMNS, ACTIONS] : COLUMNS} />
        )}
      </Loaded>
      {params.get("view") === "tasks" && (
        <Section title={`Tasks of ${peer?.name ?? "all peers"}`}>
          <TaskTable />
        </Section>
      )}
      <Disturbances />
      {seesAll && (
        <Section title="Metrics">
          <div className="stack">
            <RangeBar range={range} refresh={refresh} change={change} />
            <BuiltIn name="control-plane" />
          </div>
        </Section>
      )}
    </>
  );
}
