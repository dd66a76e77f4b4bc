import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { runOutput } from "../../../api/queries";
import { Highlighted } from "../../../components/Highlighted";
import { useSettled } from "../../../components/hooks/useSettled";
import { Badge, Empty, Loaded, Words } from "../../../components/parts";
import { listText, plural } from "../../../lib/graphs/value";
import { plainText } from "../../../lib/output/ansi";
import { failedFirst, reasonsOf } from "../../../lib/runs/runs";
import type { Run } from "../Runs";

const NAMED_MAX = 12;

type Group = Schemas["OutputGroup"];
type Task = Schemas["Task"];

interface Props {
  run: Run;
  tasks: Task[];
  search: string;
  /** Opens the whole output of a task. */
  onShow: (task: number) => void;
}

/** The output of a step, or of all. What is the same on several hosts is shown once; with a search, only the lines that match. */
export function GroupedOutput({ step, ...props }: Props & { step: number | undefined }) {
  const { run, search } = props;
  const query = useQuery(runOutput(run, useSettled(search)));
  if (step !== undefined && run.steps[step]?.tasks.length === 0) {
    return <Empty title={run.state === "running" ? "This step has not begun." : "This step has not run."} />;
  }
  return (
    <Loaded query={query} lines={5}>
      {({ groups, more }) => {
        const own = groups.filter((group) => step === undefined || group.step === step);
        // The API cuts the groups of the last steps.
        const isCut = more > 0 && (step === undefined || step >= (groups.at(-1)?.step ?? 0));
        return (
          <>
            {own.length === 0 && !isCut && <Empty title={search ? "No output contains this." : "Nothing yet."} />}
            <div className="terms groups">
              {failedFirst(own).map((group) => (
                <Output key={group.task} group={group} {...props} />
              ))}
            </div>
            {isCut && (
              <p className="quiet">
                The run has {plural(more, "more output")} than can be grouped. Search, or choose a cell of the grid.
              </p>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

function Output({ run, group, tasks, search, onShow }: Props & { group: Group }) {
  const { nodes, step, task, state, exit_code: code, text } = group;
  const names = listText(nodes, NAMED_MAX) || "no host";
  return (
    <div className="term">
      <header>
        <button type="button" className="linkish" style={{ textAlign: "left" }} onClick={() => onShow(task)}>
          {names}
        </button>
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
          <button type="button" className="linkish" onClick={() => onShow(task)}>
            See all of it
          </button>
        </footer>
      )}
    </div>
  );
}
