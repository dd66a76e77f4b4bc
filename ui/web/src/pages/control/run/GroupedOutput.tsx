import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../../api/client";
import { runOutput } from "../../../api/queries";
import { Highlighted } from "../../../components/Highlighted";
import { useSettled } from "../../../components/hooks/useSettled";
import { Badge, Empty, Loaded, Words } from "../../../components/parts";
import { listText, plural } from "../../../lib/graphs/value";
import { plainText } from "../../../lib/output/ansi";
import { failedFirst, reasonsOf } from "../../../lib/runs/runs";
import type { Run } from "../Runs";

const NAMED_MAX = 30;

type Group = Schemas["OutputGroup"];
type Task = Schemas["Task"];

/** The output of all tasks. What is the same on several hosts is shown once; with a search, only the lines that match. */
export function GroupedOutput({
  run,
  tasks,
  search,
  isChosen,
}: {
  run: Run;
  tasks: Task[];
  search: string;
  isChosen: (group: Group) => boolean;
}) {
  const query = useQuery(runOutput(run, useSettled(search)));
  return (
    <Loaded query={query} lines={5}>
      {({ groups, more }) => (
        <>
          {!groups.some(isChosen) && <Empty title={search ? "No output contains this." : "No task matches."} />}
          <div className="terms one">
            {failedFirst(groups.filter(isChosen)).map((group) => (
              <Output key={group.task} run={run} group={group} tasks={tasks} search={search} />
            ))}
          </div>
          <p className="quiet small">
            This view shows standard error after standard output, so that equal outputs can be grouped. The view “Side
            by side” shows the lines in the order in which they arrived.
          </p>
          {more > 0 && (
            <p className="quiet">Not shown: {plural(more, "other output")}. Search to find what you need.</p>
          )}
        </>
      )}
    </Loaded>
  );
}

function Output({ run, group, tasks, search }: { run: Run; group: Group; tasks: Task[]; search: string }) {
  const { nodes, step, task, state, exit_code: code, text } = group;
  const names = listText(nodes, NAMED_MAX) || "no host";
  return (
    <div className="term">
      <header>
        <Link to={`/tasks/${task}`} style={{ fontWeight: 500 }}>
          {names}
        </Link>
        <Badge bare state={state} text={code ? `exit ${code}` : undefined} />
        {nodes.length > 1 && <span className="quiet small">{plural(nodes.length, "host")}</span>}
        {run.steps.length > 1 && <span className="quiet small push">step {step + 1}</span>}
      </header>
      <div className="out" role="log" aria-label={`Output of ${names}`} tabIndex={0}>
        {text ? <Highlighted text={plainText(text)} search={search} /> : <span className="note">— no output</span>}
        {reasonsOf(group, tasks).map((reason) => (
          <div key={reason} className="note">
            — <Words text={reason} />
          </div>
        ))}
      </div>
      {group.is_cut && (
        <footer>
          This is only a part of the output.{" "}
          <Link className="link" to={`/tasks/${task}`}>
            See all of it
          </Link>
        </footer>
      )}
    </div>
  );
}
