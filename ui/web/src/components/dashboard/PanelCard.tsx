import { Tooltip } from "@mantine/core";
import { useIntersection } from "@mantine/hooks";
import { lazy, type ReactNode, Suspense, useMemo, useState } from "react";
import { type Expanded, expandPanel, titleAlone } from "../../lib/dashboards/expand";
import { copiesOf } from "../../lib/dashboards/repeat";
import { PANEL_TYPES } from "../../lib/dashboards/shape";
import type { Panel } from "../../lib/dashboards/types";
import { earlier, isRelative, rangeText } from "../../lib/graphs/range";
import { parseSpan, spanText } from "../../lib/time";
import { GraphMenu } from "../graph/GraphMenu";
import { Trouble, Wait } from "../parts";
import "./dashboard.css";
import { GraphPanel } from "./panels/GraphPanel";
import { ValuePanel } from "./panels/ValuePanel";
import type { Board, View } from "./useBoard";

const TextPanel = lazy(() => import("./panels/TextPanel"));

interface Props {
  panel: Panel;
  board: Board;
  /** Whether something lies over it, so that it need not be read. */
  isCovered?: boolean;
  /** What the editor shows in place of the usual menu. */
  tools?: ReactNode;
  /** More items for the usual menu. */
  children?: ReactNode;
}

/** A panel that fills its parent. It runs its queries only while it is in sight. */
export function PanelCard({ panel: written, board, isCovered, tools, children }: Props) {
  // Only the editor gives a panel with `repeat`. It shows the first copy.
  const expanded = useMemo(
    () => expandPanel(written, copiesOf(written.repeat, board.variables, 1)[0] ?? board.variables),
    [written, board.variables],
  );
  const { panel } = expanded;
  const ownRange = panel.range && isRelative(board.view.range) ? { from: `-${panel.range}`, to: "now" } : undefined;
  const shift = parseSpan(panel.shift ?? "");
  const view = shifted(ownRange ? { ...board.view, range: ownRange } : board.view, shift);
  const { ref, entry } = useIntersection({ rootMargin: "150px" });
  const isInSight = entry?.isIntersecting === true && !isCovered;
  const [wasSeen, setSeen] = useState(false);
  if (isInSight && !wasSeen) {
    setSeen(true);
  }
  const title = panel.title || PANEL_TYPES[panel.type];
  return (
    <section ref={ref} className={`card board-panel board-${panel.type}`} aria-label={title}>
      <header>
        {panel.title && (
          <Tooltip
            label={panel.description}
            disabled={!panel.description}
            multiline
            maw={360}
            events={{ hover: true, focus: true, touch: true }}
          >
            <h3 className="cut" {...(panel.description ? { tabIndex: 0 } : { title })}>
              {title}
            </h3>
          </Tooltip>
        )}
        {ownRange && <span className="board-range">{rangeText(ownRange, Date.now(), "utc")}</span>}
        {shift ? <span className="board-range">{spanText(shift)} earlier</span> : null}
        <div className="board-tools">
          {tools ?? (
            <GraphMenu
              title={title}
              queries={panel.queries ?? []}
              unit={panel.unit ?? ""}
              range={view.range}
              cluster={board.cluster}
              panel={{ ...panel, title: titleAlone(written, board.variables) }}
            >
              {children}
            </GraphMenu>
          )}
        </div>
      </header>
      <div className="board-body">{wasSeen && <Body {...expanded} view={view} enabled={isInSight} />}</div>
    </section>
  );
}

/** The view of a panel that shows an earlier time. Zooming and panning in it still move the dashboard's own range. */
function shifted(view: View, ms: number | null): View {
  if (!ms) {
    return view;
  }
  return {
    ...view,
    range: earlier(view.range, ms),
    zoom: (range) => view.zoom(earlier(range, -ms)),
    change: ({ from, to }) => from && to && view.change({ ...earlier({ from: String(from), to: String(to) }, -ms) }),
  };
}

function Body({ isReady, problem, ...props }: Expanded & { view: View; enabled: boolean }) {
  const { panel } = props;
  if (panel.type === "text") {
    return (
      <Suspense>
        <TextPanel text={panel.text ?? ""} />
      </Suspense>
    );
  }
  if (problem) {
    return <Trouble error={problem} />;
  }
  if (!panel.queries?.length) {
    return <p className="board-nothing">No query yet</p>;
  }
  return !isReady ? <Wait lines={1} /> : panel.type === "graph" ? <GraphPanel {...props} /> : <ValuePanel {...props} />;
}
