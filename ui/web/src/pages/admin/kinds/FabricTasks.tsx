import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { fileTasks } from "../../../api/fabric";
import { Empty, Loaded } from "../../../components/parts";
import { type Column, Table } from "../../../components/Table";

export const TASK_COLUMNS: Column<Schemas["FabricTask"]>[] = [
  {
    title: "Task",
    cell: ({ name, aliases = [] }) => (
      <>
        <code>{name}</code>
        {aliases.length > 0 && <span className="quiet small"> or {aliases.join(", ")}</span>}
      </>
    ),
  },
  { title: "Arguments", cell: (task) => <code>{task.arguments?.map(argumentText).join(", ")}</code> },
  { title: "Description", cell: ({ doc }) => <span style={{ whiteSpace: "pre-wrap" }}>{doc}</span> },
];

function argumentText(argument: Schemas["FabricArgument"]): string {
  return typeof argument.default === "string" ? `${argument.name}=${argument.default || '""'}` : argument.name;
}

/** The tasks of a stored Fabric script. */
export function FabricTasks({ name }: { name: string }) {
  const query = useQuery(fileTasks(name));
  return (
    <Loaded query={query}>
      {({ tasks }) => (
        <div className="stack">
          {tasks.length === 0 ? (
            <Empty title="No tasks were found in this script." />
          ) : (
            <Table label="Fabric tasks" items={tasks} id={(task) => task.name} columns={TASK_COLUMNS} />
          )}
          <p className="quiet small">Tasks that the script imports, or creates while it runs, are not listed.</p>
        </div>
      )}
    </Loaded>
  );
}
