import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../../api/client";
import { runOutput } from "../../../api/queries";
import { Highlighted } from "../../../components/Highlighted";
import { Badge, Empty, Loaded } from "../../../components/parts";
import { useSettled } from "../../../components/useSettled";
import { plainText } from "../../../lib/ansi";
import { listText, plural } from "../../../lib/value";
import type { Run } from "../Runs";

const NAMED_MAX = 30;

type Group = Schemas["OutputGroup"];

/** The output of all tasks. What is the same on several hosts is shown once; with a search, only the lines that match. */
export function GroupedOutput({
  run,
  search,
  isChosen,
}: {
  run: Run;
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
            {groups.filter(isChosen).map((group) => (
              <Output key={group.task} run={run} group={group} search={search} />
            ))}
          </div>
          {more > 0 && (
            <p className="quiet">Not shown: {plural(more, "other output")}. Search to find what you need.</p>
          )}
        </>
      )}
    </Loaded>
  );
}

function Output({ run, group, search }: { run: Run; group: Group; search: string }) {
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
      <div className="out" role="log" aria-label={`Output of ${names}`} tabIndex={0} style={{ minHeight: 0 }}>
        {text ? <Highlighted text={plainText(text)} search={search} /> : <span className="note">— no output</span>}
      </div>
      {group.is_cut && (
        <footer>
          This is only a part.{" "}
          <Link className="link" to={`/tasks/${task}`}>
            See all of it
          </Link>
        </footer>
      )}
    </div>
  );
}
