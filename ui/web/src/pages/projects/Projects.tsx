import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { projectStates } from "../../api/projects";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { NewButton } from "../../components/NewButton";
import { Badge, Empty, Head, Loaded, Trouble, When } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { projectPath } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";

/** All projects, with the newest version of each. */
export function Projects() {
  const query = useQuery(objects("project"));
  const states = useQuery(projectStates);
  const mayConfigure = useMay(...needToChange("project"));
  const byName = new Map(states.data?.map((state) => [state.project, state]));
  const rows = (query.data ?? []).map((project) => ({ project, state: byName.get(project.name) }));
  return (
    <>
      <Head title="Projects" actions={mayConfigure && <NewButton kind="project" />} />
      {query.data && states.isError && <Trouble error={states.error} again={() => void states.refetch()} />}
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="There are no projects yet.">
              A project has fabfiles, playbooks or manifests, with all that they need. Upload a directory with{" "}
              <code>rscaler projects push NAME DIR</code>, or name a git repository in a new project.
            </Empty>
          ) : (
            <Table label="Projects" items={rows} id={({ project }) => project.name} columns={COLUMNS} />
          )
        }
      </Loaded>
    </>
  );
}

interface Row {
  project: Schemas["Project"];
  /** `undefined` until it is read. */
  state: Schemas["ProjectState"] | undefined;
}

const COLUMNS: Column<Row>[] = [
  {
    title: "Project",
    sort: ({ project }) => project.name,
    cell: ({ project: { name, description }, state }) => (
      <>
        <Link to={projectPath(name)}>{name}</Link> {state?.sync_failure && <Badge state="failed" text="not fetched" />}
        <div className="desc">{description}</div>
      </>
    ),
  },
  { title: "From", cell: ({ project: { repository, ref } }) => [repository ?? "pushed", ref].join(" ") },
  { title: "Version", number: true, cell: ({ state }) => (state ? (state.versions[0]?.version ?? "none") : "…") },
  { title: "Files", number: true, cell: ({ state }) => state?.versions[0]?.files },
  { title: "Changed", tight: true, cell: ({ state }) => <When at={state?.versions[0]?.at} /> },
];
