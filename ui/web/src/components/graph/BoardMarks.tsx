import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useCallback, useMemo, useState } from "react";
import { MARKS_MAX, marks } from "../../api/marks";
import type { Dashboard } from "../../lib/dashboards/types";
import { markScope } from "../../lib/graphs/markScope";
import { MARK_TYPES, type MarkType, markFrom } from "../../lib/graphs/marks";
import { refreshOf } from "../../lib/graphs/range";
import { onceEach } from "../../lib/promql/lines";
import type { Board } from "../dashboard/useBoard";
import { Words } from "../parts";
import { BoardContext } from "./boardContext";
import "./Marks.css";

const TYPES = Object.keys(MARK_TYPES) as MarkType[];

/** Reads the marks for all graphs of a dashboard. Above them it shows a switch for each type, and the notes that they share. */
export function BoardMarks({
  dashboard,
  board,
  children,
}: {
  dashboard: Dashboard;
  board: Board;
  children: ReactNode;
}) {
  const { params, range, change } = board.view;
  const hasGraph = dashboard.rows?.some(({ panels }) => panels.some(({ type }) => type === "graph")) === true;
  const shown = TYPES.filter((type) => params.get("marks")?.split(",").includes(type) ?? true);
  const toggle = (type: MarkType) => {
    const next = TYPES.filter((one) => shown.includes(one) !== (one === type));
    change({ marks: next.length === TYPES.length ? null : next.join() || "none" }, true);
  };
  const scope = markScope(board.variables, board.cluster);
  const { data, error } = useQuery({
    ...marks({ ...scope, type: shown.join() }, range),
    enabled: hasGraph && scope !== null && shown.length > 0,
    refetchInterval: refreshOf(board.view),
  });
  const [notesOfGraphs, setNotesOfGraphs] = useState<Record<string, string[]>>({});
  const setNotes = useCallback(
    (graph: string, notes: string[]) => setNotesOfGraphs((before) => ({ ...before, [graph]: notes })),
    [],
  );
  const shared = useMemo(() => ({ marks: data?.items.map(markFrom) ?? [], setNotes }), [data, setNotes]);
  const notes = [
    ...onceEach(Object.values(notesOfGraphs).flat()),
    ...(data?.next ? [`Only the newest ${MARKS_MAX} marks are shown. Zoom in, or hide a type.`] : []),
    ...(error ? [`The marks could not be read: ${error.message}`] : []),
  ];
  return (
    <div className="board">
      {hasGraph && (
        <div className="row tight">
          <div>
            {notes.map((text) => (
              <p key={text} className="plot-note">
                <Words text={text} />
              </p>
            ))}
          </div>
          <fieldset className="mark-types push" aria-label="Marks on the graphs">
            {TYPES.map((type) => (
              <button
                key={type}
                type="button"
                className={`tone-${MARK_TYPES[type].tone}`}
                aria-pressed={shown.includes(type)}
                title={`${shown.includes(type) ? "Hide" : "Show"} these marks on the graphs`}
                onClick={() => toggle(type)}
              >
                {MARK_TYPES[type].text}
              </button>
            ))}
          </fieldset>
        </div>
      )}
      <BoardContext value={shared}>{children}</BoardContext>
    </div>
  );
}
