import { type ReactNode, useMemo, useState } from "react";
import type { Schemas } from "../../api/client";
import { plainLine } from "../../lib/output/ansi";
import type { OutputLine } from "../../lib/output/output";
import { hasEnded, hostText } from "../../lib/runs/runs";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";
import { Trouble } from "../parts";
import { OutputRow } from "./OutputRow";
import { Results } from "./Results";
import "./Terminal.css";
import { Tools } from "./Tools";
import type { TaskOutput } from "./useOutput";
import { useScrollToEnd } from "./useScrollToEnd";

/** At most this many lines are shown; the file that can be saved has all. */
const LINES_MAX = 4000;

/** The output of a task while it grows, with its colours. It can be searched, followed and saved as a file. */
export function Terminal({
  task,
  output: { lines, results, query },
  head,
  search = "",
  reason,
  children,
}: {
  task: Schemas["Task"];
  output: TaskOutput;
  head: ReactNode;
  /** What to mark, unless something is searched for in this terminal alone. */
  search?: string;
  reason?: ReactNode;
  /** What belongs right below the output. */
  children?: ReactNode;
}) {
  const [own, setOwn] = useState("");
  const wanted = (own || search).toLowerCase();
  const count = lines.length;
  // biome-ignore lint/correctness/useExhaustiveDependencies: lines are added to the same array
  const found = useMemo(
    () => (wanted ? lines.filter((line) => plainLine(line.runs).toLowerCase().includes(wanted)).length : null),
    [wanted, lines, count],
  );
  const { place, follow, onScroll, resume } = useScrollToEnd(count, query.dataUpdatedAt);
  const canFollow = !follow && !hasEnded(task.state);
  return (
    <div className="term">
      <header>
        {head}
        <Tools task={task} found={found} typed={own} onType={setOwn} />
      </header>
      {reason}
      <Trouble error={query.error} />
      {results.length > 0 && <Results all={results} />}
      <div
        className="out"
        hidden={count === 0 && MESSAGE_TYPES.includes(task.type)}
        ref={place}
        tabIndex={0}
        role="log"
        aria-label={`Output on ${hostText(task)}`}
        onScroll={onScroll}
      >
        <Lines lines={lines} search={wanted} />
        {count === 0 && query.isPending && <span className="note">Loading the output…</span>}
        {count === 0 && query.data && (
          <span className="note">{query.data.complete ? "It printed nothing." : "Nothing yet."}</span>
        )}
      </div>
      {children}
      {canFollow && (
        <footer className="row">
          <button type="button" className="linkish push" onClick={resume}>
            Follow
          </button>
        </footer>
      )}
    </div>
  );
}

/** The last lines of an output. They are added to the same array, so this is drawn again each time. */
function Lines({ lines, search }: { lines: readonly OutputLine[]; search: string }) {
  const last = lines.at(-1);
  const before = Math.max(0, lines.length - LINES_MAX);
  // The last line is left out while nothing is written into it.
  const shown = lines.slice(before, last?.runs.length === 0 && last.stream !== "note" ? -1 : undefined);
  return (
    <>
      {before > 0 && (
        <div className="note">
          — the last {LINES_MAX} of {lines.length} lines; the file has all
        </div>
      )}
      {shown.map((line, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: a line is known by its number
        <OutputRow key={before + index} line={line} search={search} />
      ))}
    </>
  );
}
