import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { send } from "../../api/client";
import { projectTasks } from "../../api/fabric";
import { projectFiles } from "../../api/projects";
import { client, objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { say, sayProblem } from "../../app/toast";
import { Empty, Loaded, Section } from "../../components/parts";
import { Table } from "../../components/Table";
import { needToChange } from "../../lib/plane/rights";
import { actionPath } from "../../lib/runs/actions";
import { actionFor, type Script, scriptsOf, type Task } from "../../lib/runs/projects";
import { TASK_COLUMNS } from "../admin/kinds/FabricTasks";

/** A peer reads one fabfile at a time, so the tasks of further ones are read only on request. */
const FABFILES_READ = 1;

/** What can be run in a project, and the actions that do so. */
export function Scripts({ name, version }: { name: string; version: number }) {
  const query = useQuery(projectFiles(name, version));
  const scripts = scriptsOf(query.data?.files ?? []);
  const [requested, setRequested] = useState<string[]>([]);
  const read = scripts
    .filter(({ type }) => type === "fabric")
    .sort((a, b) => a.path.length - b.path.length)
    .filter(({ path }, place) => place < FABFILES_READ || requested.includes(path));
  const others = scripts.filter((script) => !read.includes(script));
  return (
    <Loaded query={query}>
      {() => (
        <>
          {scripts.length === 0 && (
            <Empty title="No fabfile, playbook or manifest was found.">
              An action can still name any file of the project.
            </Empty>
          )}
          {read.map((script) => (
            <Tasks key={script.path} name={name} script={script} />
          ))}
          {others.length > 0 && (
            <Section title="Scripts">
              <Table
                label="Scripts"
                items={others}
                id={({ path }) => path}
                columns={[
                  { title: "Script", cell: ({ path }) => <code>{path}</code> },
                  { title: "Type", cell: ({ type }) => type },
                  {
                    title: "Actions",
                    tight: true,
                    cell: (script) =>
                      script.type === "fabric" ? (
                        <Button
                          size="compact-xs"
                          aria-label={`Show the tasks of ${script.path}`}
                          onClick={() => setRequested([...requested, script.path])}
                        >
                          Show its tasks
                        </Button>
                      ) : (
                        <Actions project={name} script={script} />
                      ),
                  },
                ]}
              />
            </Section>
          )}
        </>
      )}
    </Loaded>
  );
}

function Tasks({ name, script }: { name: string; script: Script }) {
  const query = useQuery(projectTasks(name, script.path));
  return (
    <Section title={`Tasks of ${script.path}`}>
      <Loaded query={query}>
        {({ tasks }) => (
          <Table
            label="Fabric tasks"
            items={tasks}
            id={(task) => task.name}
            columns={[
              ...TASK_COLUMNS,
              {
                title: "Actions",
                tight: true,
                cell: (task) => <Actions project={name} script={script} task={task} />,
              },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}

/** The actions that run a script or a task, and a button that makes another one. */
function Actions({ project, script, task }: { project: string; script: Script; task?: Task }) {
  const mayConfigure = useMay(...needToChange("action"));
  const actions = useQuery(objects("action")).data;
  const make = useMutation({
    mutationFn: async () => {
      const action = actionFor(project, script, task, actions?.map(({ name }) => name) ?? []);
      await send("POST", "/api/v1/actions", action);
      await client.invalidateQueries({ queryKey: ["action"] });
      say(`The action ${action.name} is created.`);
    },
    onError: sayProblem,
  });
  const existing = (actions ?? []).filter(
    (action) =>
      "path" in action &&
      action.project === project &&
      action.path === script.path &&
      (!task || ("tasks" in action && action.tasks.some((called) => called.split(/[: ]/)[0] === task.name))),
  );
  return (
    <span className="row tight nowrap">
      {existing.map(({ name }) => (
        <Link key={name} className="link" to={actionPath(name)}>
          {name}
        </Link>
      ))}
      {mayConfigure && (
        <Button
          size="compact-xs"
          disabled={!actions}
          loading={make.isPending}
          onClick={() => make.mutate()}
          aria-label={`Make an action for ${task?.name ?? script.path}`}
        >
          Make an action
        </Button>
      )}
    </span>
  );
}
