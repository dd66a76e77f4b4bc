import { useLayoutEffect, useRef } from "react";
import { createPortal } from "react-dom";
import { usePrefs } from "../../app/prefs";
import { type Cursor, tooltipRows } from "../../lib/graphs/tooltip";
import { momentText } from "../../lib/time";
import { lineText, Swatch } from "./Legend";
import type { Drawn } from "./props";

const GAP_PX = 14;

/** After the pointer, or before it if the window ends there. */
function beside(pointer: number, size: number, room: number): string {
  return `${Math.max(4, pointer + size + 2 * GAP_PX > room ? pointer - size - GAP_PX : pointer + GAP_PX)}px`;
}

/** The values at the cursor. It lies outside the graph's card, which would cut it off. */
export function CursorTip({
  graph,
  cursor,
  pointer,
}: {
  graph: Drawn;
  cursor: Cursor;
  pointer: { x: number; y: number };
}) {
  const { data, placed, labels, strokes, hidden } = graph;
  const { zone } = usePrefs();
  const place = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const tip = place.current;
    if (tip) {
      tip.style.left = beside(pointer.x, tip.offsetWidth, innerWidth);
      tip.style.top = beside(pointer.y, tip.offsetHeight, innerHeight);
    }
  });
  const { rows, nearest, more } = tooltipRows(data.values, placed, cursor, (row) => hidden.has(labels[row] ?? ""));
  const at = data.times[cursor.index];
  if (at === undefined || rows.length === 0) {
    return null;
  }
  const reachedText = (row: number) => {
    const reached = data.extremes?.[row]?.[cursor.index];
    return (
      reached && (
        <span className="quiet">
          ({lineText(graph, row, reached.min, zone)} to {lineText(graph, row, reached.max, zone)})
        </span>
      )
    );
  };
  return createPortal(
    <div className="card cursor-tip num" role="tooltip" ref={place}>
      <p className="quiet">{momentText(at * 1000, zone)}</p>
      {rows.map(({ row, value }) => (
        <p key={row} className={row === nearest && rows.length > 1 ? "nearest" : undefined}>
          <Swatch stroke={strokes[row]} />
          <span className="cut">{labels[row]}</span>
          <span className="push">{lineText(graph, row, value, zone)}</span>
          {reachedText(row)}
        </p>
      ))}
      {more > 0 && <p className="quiet">and {more} more</p>}
    </div>,
    document.body,
  );
}
