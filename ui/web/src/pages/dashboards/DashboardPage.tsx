import { Button, Menu } from "@mantine/core";
import { useState } from "react";
import { Link, Navigate, useLocation, useNavigate, useParams } from "react-router";
import { deleteDashboard, type Stored } from "../../api/dashboards";
import { writable } from "../../api/kinds";
import { useMay } from "../../api/rights";
import { say, sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { Collected } from "../../components/dashboard/Collected";
import { Controls } from "../../components/dashboard/Controls";
import { Rows } from "../../components/dashboard/Rows";
import { useBoard, useValuesInAddress } from "../../components/dashboard/useBoard";
import { Icon } from "../../components/Icon";
import { download, Empty, Head } from "../../components/parts";
import { UnreachableHost } from "../../components/Unreachable";
import { BUILT_IN } from "../../lib/dashboards/builtIn";
import { copyOf, panelCount, titleOf } from "../../lib/dashboards/edit";
import { type BuiltInName, dashboardPath, NEW_DASHBOARD } from "../../lib/dashboards/paths";
import type { Dashboard } from "../../lib/dashboards/types";
import { yamlOf } from "../../lib/dashboards/yaml";
import { historyPath } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";
import { CRUMBS, NoSuchDashboard, WithStored } from "./frame";

/** A stored dashboard. */
export function DashboardPage() {
  // While it is being deleted it is not read again, though the peer reports a change.
  const [isDeleting, setDeleting] = useState(false);
  const navigate = useNavigate();
  const remove = async (stored: Stored) => {
    setDeleting(true);
    try {
      await deleteDashboard(stored);
      say(`${titleOf(stored)} is deleted.`);
      await navigate("/dashboards");
    } catch (problem) {
      setDeleting(false);
      sayProblem(problem);
    }
  };
  return (
    <WithStored enabled={!isDeleting}>
      {(stored, isDeleted) =>
        isDeleted ? (
          <NoSuchDashboard name={stored.name} />
        ) : (
          <One key={stored.name} stored={stored} onDelete={() => remove(stored)} />
        )
      }
    </WithStored>
  );
}

function One({ stored, onDelete }: { stored: Stored; onDelete: () => Promise<void> }) {
  const board = useBoard(stored);
  useValuesInAddress(board.variables);
  const mayChange = useMay(...needToChange("dashboard", stored));
  const navigate = useNavigate();
  const editor = `${dashboardPath(stored.name)}/edit${useLocation().search}`;
  const [isAsking, setAsking] = useState(false);
  const document = writable(stored) as Dashboard;
  const actions = (
    <>
      {mayChange && (
        <Button component={Link} to={editor} leftSection={<Icon name="edit" size={14} />}>
          Edit
        </Button>
      )}
      <CopyButton dashboard={document} />
      <Menu position="bottom-end">
        <Menu.Target>
          <Button rightSection={<Icon name="down" size={12} />}>More</Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item onClick={() => downloadYaml(document)}>Download YAML</Menu.Item>
          <Menu.Item component={Link} to={historyPath("dashboard", stored.name)}>
            History
          </Menu.Item>
          {mayChange && <Menu.Item onClick={() => setAsking(true)}>Delete</Menu.Item>}
        </Menu.Dropdown>
      </Menu>
    </>
  );
  return (
    <div className="stack">
      <Head title={titleOf(stored)} crumbs={CRUMBS} actions={actions} />
      {stored.description && <p className="quiet">{stored.description}</p>}
      <Controls board={board} />
      {panelCount(stored) === 0 ? (
        <Empty title="This dashboard has no panels yet.">
          {mayChange && <Link to={editor}>Add the first one</Link>}
        </Empty>
      ) : (
        <Rows
          dashboard={stored}
          board={board}
          onEdit={mayChange ? (spot) => void navigate(editor, { state: { spot } }) : undefined}
        />
      )}
      <Confirm
        open={isAsking}
        title={`Delete ${titleOf(stored)}?`}
        text="The dashboard is deleted for everybody. Its metrics stay."
        verb="Delete"
        onClose={() => setAsking(false)}
        onYes={onDelete}
      />
    </div>
  );
}

export function BuiltInPage() {
  const { name = "" } = useParams();
  return Object.hasOwn(BUILT_IN, name) ? (
    <OneBuiltIn key={name} name={name as BuiltInName} />
  ) : (
    <NoSuchDashboard name={name} />
  );
}

function OneBuiltIn({ name }: { name: BuiltInName }) {
  const dashboard = BUILT_IN[name];
  const board = useBoard(dashboard);
  useValuesInAddress(board.variables);
  const subject = Object.fromEntries([...board.variables.bindings].map(([key, { values }]) => [key, values[0]]));
  return (
    <div className="stack">
      <Head
        title={titleOf(dashboard)}
        crumbs={CRUMBS}
        actions={
          <>
            <CopyButton dashboard={dashboard} />
            <Button onClick={() => downloadYaml(dashboard)}>Download YAML</Button>
          </>
        }
      />
      <Controls board={board} />
      {subject["node"] && <UnreachableHost host={subject["node"]} />}
      <Collected name={name} subject={subject} range={board.view.range}>
        <Rows dashboard={dashboard} board={board} />
      </Collected>
    </div>
  );
}

function CopyButton({ dashboard }: { dashboard: Dashboard }) {
  const { search } = useLocation();
  const mayCreate = useMay("admin", "somewhere");
  return (
    mayCreate && (
      <Button
        component={Link}
        to={NEW_DASHBOARD + search}
        state={{ start: copyOf(dashboard) }}
        leftSection={<Icon name="copy" size={14} />}
      >
        Copy
      </Button>
    )
  );
}

function downloadYaml(dashboard: Dashboard): void {
  import("yaml").then(
    (yaml) => download(`${dashboard.name}.yaml`, yamlOf(yaml, dashboard), "application/yaml"),
    sayProblem,
  );
}

/** Links that are made for any kind of object lead to /admin. */
export function FromAdmin() {
  const { name = "" } = useParams();
  return <Navigate replace to={name === "+new" ? NEW_DASHBOARD : dashboardPath(name)} />;
}
