import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useCallback, useEffect, useMemo, useRef, useState } from "react";
import { ApiError } from "../../api/client";
import { hostHistoryIn } from "../../api/history";
import { hostsReadBy, marks } from "../../api/marks";
import type { Dashboard } from "../../lib/dashboards/types";
import { markScope } from "../../lib/graphs/markScope";
import { MARK_TYPES, type MarkType, markFrom, marksOfHistory, RUN_TONES } from "../../lib/graphs/marks";
import { fitting, refreshOf, resolve } from "../../lib/graphs/range";
import { onceEach } from "../../lib/promql/lines";
import type { Board } from "../dashboard/useBoard";
import { Words } from "../parts";
import { BoardContext, type Report } from "./boardContext";
import "./Marks.css";

const TYPES = Object.keys(MARK_TYPES) as MarkType[];

interface Props {
  dashboard: Dashboard;
  board: Board;
  /** The title of the only graph that has marks. By default all do. */
  marked?: string | undefined;
  children: ReactNode;
}

/** Reads the marks for all graphs of a dashboard. Above them it shows a switch for each type, and the notes that they share. */
export function BoardMarks({ dashboard, board, marked, children }: Props) {
  const { params, range, change } = board.view;
  const hasGraph = dashboard.rows?.some(({ panels }) => panels.some(({ type }) => type === "graph")) === true;
  const shown = TYPES.filter((type) => params.get("marks")?.split(",").includes(type) ?? true);
  const toggle = (type: MarkType) => {
    const next = TYPES.filter((one) => shown.includes(one) !== (one === type));
    change({ marks: next.length === TYPES.length ? null : next.join() || "none" }, true);
  };
  const [byGraph, setByGraph] = useState<Record<string, Report | null>>({});
  const setReport = useCallback((id: string, one: Report | null) => setByGraph((all) => ({ ...all, [id]: one })), []);
  const reports = Object.values(byGraph).filter((one) => one !== null);
  useFit(reports, board.view);
  const summed = useQuery(hostsReadBy([...new Set(reports.flatMap((one) => one.summed))].sort(), range)).data ?? [];
  const drawn = [...reports.flatMap(({ places }) => places), ...summed.map((node) => ({ node }))];
  const scope = hasGraph ? markScope(board.variables, board.cluster, drawn) : null;
  const { all, isCut, error } = useMarks(scope, shown, board.view);
  const shared = useMemo(
    () => ({ marksOn: (title: string) => (title === (marked ?? title) ? all : []), setReport }),
    [all, marked, setReport],
  );
  const notes = [
    ...onceEach(reports.flatMap((one) => one.notes)),
    ...(isCut ? ["Only the newest marks are shown. Zoom in, or hide a type."] : []),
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
            {TYPES.filter((type) => type !== "change" || scope?.host).map((type) => (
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
            {RUN_TONES.filter(({ tone }) => all.some((mark) => mark.tone === tone)).map(({ text, tone }) => (
              <span key={tone} className={`tone-${tone}`}>
                {text}
              </span>
            ))}
          </fieldset>
        </div>
      )}
      <BoardContext value={shared}>{children}</BoardContext>
    </div>
  );
}

/** A single host has its releases and other changes from its history, which knows whether they have reached it. */
function useMarks(scope: ReturnType<typeof markScope>, shown: MarkType[], view: Board["view"]) {
  const host = scope?.host;
  const hasReleases = shown.includes("release");
  const hasChanges = shown.includes("change");
  const type = shown.filter((one) => one !== "change" && !(host && one === "release")).join();
  const events = useQuery({
    ...marks({ cluster: scope?.cluster, node: scope?.node, type }, view.range),
    enabled: scope !== null && type !== "",
    refetchInterval: refreshOf(view),
  });
  const history = useQuery({
    ...hostHistoryIn(host ?? "", view.range),
    enabled: Boolean(host) && (hasReleases || hasChanges),
    refetchInterval: refreshOf(view),
  });
  const all = useMemo(() => {
    const changes = history.data?.items.filter((one) => (one.type === "release" ? hasReleases : hasChanges));
    return [...(events.data?.items.map(markFrom) ?? []), ...marksOfHistory(host ?? "", changes ?? [])];
  }, [events.data, history.data, host, hasReleases, hasChanges]);
  // The label `node` of an agent's series need not name a host.
  const isUnknown = history.error instanceof ApiError && history.error.status === 404;
  return {
    all,
    isCut: Boolean(events.data?.next ?? history.data?.next),
    error: events.error ?? (isUnknown ? null : history.error),
  };
}

/** Shortens the usual range once, if the samples of all graphs in sight have only just begun. */
export function useFit(reports: Pick<Report, "first">[], { range, shorten }: Board["view"]): void {
  const isDone = useRef(false);
  useEffect(() => {
    const firsts = reports.flatMap(({ first }) => first ?? []);
    if (!isDone.current && firsts.length > 0 && reports.every(({ first }) => first !== undefined)) {
      isDone.current = true;
      const { from, to } = resolve(range, Date.now());
      const shorter = range.from.startsWith("-") && fitting(Math.min(...firsts), from, to);
      if (shorter) {
        shorten({ from: shorter.from, to: "now" });
      }
    }
  });
}
