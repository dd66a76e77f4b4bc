import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useNavigate, useParams, useSearchParams } from "react-router";
import { api, Once, type Schemas } from "../../api/client";
import { projectStates } from "../../api/projects";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { HistoryButton } from "../../components/HistoryButton";
import { Badge, Empty, Head, Loaded, When, Words } from "../../components/parts";
import { Tabs } from "../../components/Tabs";
import { needToChange } from "../../lib/plane/rights";
import { Files } from "./Files";
import { Scripts } from "./Scripts";
import { Versions } from "./Versions";

const CRUMBS = [{ to: "/projects", text: "Projects" }];
const TABS = [
  { key: "scripts", text: "Scripts and tasks" },
  { key: "files", text: "Files" },
  { key: "versions", text: "Versions" },
];

/** One project: its scripts, its files and its versions. */
export function ProjectPage() {
  const { name = "" } = useParams();
  const project = useQuery(objects("project")).data?.find((one) => one.name === name);
  const states = useQuery(projectStates);
  const state = states.data?.find((one) => one.project === name);
  const [mayConfigure, mayOperate] = [useMay(...needToChange("project")), useMay("operator")];
  return (
    <>
      <Head
        title={name}
        crumbs={CRUMBS}
        actions={
          project && (
            <>
              {project.repository && mayOperate && <Sync name={name} />}
              <HistoryButton kind="project" name={name} />
              {mayConfigure && (
                <Button component={Link} to={`/admin/projects/${encodeURIComponent(name)}`}>
                  Edit
                </Button>
              )}
            </>
          )
        }
      />
      <Loaded query={states}>
        {() =>
          state ? (
            <Content state={state} project={project} />
          ) : (
            <Empty title="There is no such project.">
              <Link to="/projects">All projects</Link>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Content({ state, project }: { state: Schemas["ProjectState"]; project: Schemas["Project"] | undefined }) {
  const [params, setParams] = useSearchParams();
  const { project: name, versions, synced, sync_failure: failure } = state;
  const view = params.get("view") ?? "scripts";
  const newest = versions[0]?.version;
  return (
    <>
      {project?.repository && (
        <p className="quiet" style={{ overflowWrap: "anywhere" }}>
          From <code>{project.repository}</code>, {project.ref ?? "default branch"}
          {synced && (
            <>
              {" "}
              · {failure ? "tried" : "fetched"} <When at={synced} />
            </>
          )}
        </p>
      )}
      {project?.repository && failure && (
        <p role="status" style={{ overflowWrap: "anywhere" }}>
          <Badge state="failed" text="not fetched" /> <Words text={failure} />
        </p>
      )}
      {newest === undefined ? (
        <Empty title="This project has no files yet.">
          {project?.repository ? (
            "“Fetch now” gets them from its repository."
          ) : (
            <code>rscaler projects push {name} DIR</code>
          )}
        </Empty>
      ) : (
        <>
          <Tabs label="What is shown" tabs={TABS} shown={view} onShow={(next) => setParams({ view: next })} />
          {view === "scripts" && <Scripts name={name} version={newest} />}
          {view === "files" && <Files name={name} version={Number(params.get("version")) || newest} />}
          {view === "versions" && <Versions name={name} versions={versions} />}
        </>
      )}
    </>
  );
}

/** Fetches the repository, and leads to the run. */
function Sync({ name }: { name: string }) {
  const navigate = useNavigate();
  const [once] = useState(() => new Once());
  const sync = useMutation({
    mutationFn: () =>
      once.ask(name, (header) => api.POST("/api/v1/projects/{name}/sync", { params: { path: { name }, header } })),
    onSuccess: ({ run }) => {
      once.done();
      void navigate(`/runs/${run}`);
    },
    onError: sayProblem,
  });
  return (
    <Button loading={sync.isPending} onClick={() => sync.mutate()}>
      Fetch now
    </Button>
  );
}
