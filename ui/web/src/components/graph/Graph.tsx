import { useElementSize } from "@mantine/hooks";
import { type KeyboardEvent, type MouseEvent, use, useMemo, useState } from "react";
import { Link } from "react-router";
import { absolute, searchOf } from "../../lib/graphs/range";
import { lastValued, valueBefore } from "../../lib/graphs/series";
import { tooltipRows } from "../../lib/graphs/tooltip";
import { hostPath } from "../../lib/navigation/paths";
import { When } from "../parts";
import "uplot/dist/uPlot.min.css";
import { axesOf } from "../../lib/graphs/axis";
import { strokesOf } from "../../lib/graphs/colours";
import { placed } from "../../lib/graphs/stack";
import { MomentContext } from "./boardContext";
import { CursorTip } from "./CursorTip";
import "./Graph.css";
import { Legend } from "./Legend";
import { Marks } from "./Marks";
import { type Drawn, type GraphProps, HEIGHT } from "./props";
import { usePlot } from "./usePlot";

/** Lines over time. Dragging zooms, dragging with Shift pans, a double click goes back. */
export function Graph(props: GraphProps) {
  const { data, from, to, height = HEIGHT, marks = [], title, fill } = props;
  const graph = useDrawn(props);
  const { place, box, cursor, focus } = usePlot(graph);
  // All graphs of a group have a cursor, but only one has the pointer.
  const [pointer, setPointer] = useState<{ x: number; y: number } | null>(null);
  const { ref: whole, ...room } = useElementSize();
  const isEmpty = data.times.length === 0;
  const moment = use(MomentContext);
  const pinnedSample = moment?.pinned ? (sampleNear(moment.pinned, props) ?? -1) : undefined;
  const wanted = pinnedSample ?? (props.hasEnded ? -1 : data.times.length - 1);
  const isMissing = data.values.every((line) => valueBefore(line, wanted) === null);
  const old = isMissing ? lastValued(data, moment?.pinned ?? Number.POSITIVE_INFINITY) : -1;
  const oldTime = data.times[old];
  const pinned = ((moment?.pinned ?? -1) - from) / (to - from);
  const [picked, setPicked] = useState<{ host: string; at: number } | null>(null);
  const pick = (at: number) => {
    const isHidden = (row: number) => graph.hidden.has(graph.labels[row] ?? "");
    const row = cursor && tooltipRows(data.values, graph.placed, cursor, isHidden).nearest;
    const host = props.hosts?.[row ?? -1];
    setPicked(host ? { host, at } : null);
  };
  return (
    <>
      <div className={fill ? "plot-fill" : undefined} ref={fill ? whole : undefined}>
        <div
          className="plot"
          ref={place}
          role="group"
          tabIndex={0}
          aria-label={`Graph of ${title}. Arrow keys pan, plus and minus zoom, Escape goes back.`}
          style={fill ? undefined : { minHeight: height }}
          onKeyDown={(event) => moveByKey(event, props)}
          onMouseMove={(event) => {
            setPointer(event.buttons ? null : { x: event.clientX, y: event.clientY });
            moment?.point(timeUnder(event, props));
          }}
          onMouseLeave={() => {
            setPointer(null);
            setPicked(null);
            moment?.point(null);
          }}
          onClick={(event) => {
            const at = timeUnder(event, props);
            if (at !== null && !event.shiftKey) {
              (moment?.pin ?? pick)(at);
            }
          }}
          onTouchMove={() => setPointer(null)}
        >
          {isEmpty && <div className="nodata">{props.nothing ?? "No samples in this range."}</div>}
          {box && !isEmpty && marks.length > 0 && <Marks marks={marks} from={from} to={to} box={box} />}
          {picked && (
            <Link
              className="card link plot-host"
              to={`${hostPath(picked.host)}?${searchOf(absolute(from, to))}&at=${picked.at}`}
            >
              Open {picked.host} at <When at={picked.at} as="moment" />
            </Link>
          )}
          {box && pinned >= 0 && pinned <= 1 && (
            <i className="plot-pin" style={{ left: box.left + pinned * box.width }} />
          )}
        </div>
        {pointer && cursor && <CursorTip graph={graph} cursor={cursor} pointer={pointer} />}
        {!isEmpty && props.legend !== "hidden" && (
          <Legend
            graph={graph}
            room={room.height > 0 ? room : undefined}
            index={cursor?.index ?? (isMissing ? old : wanted)}
            isOld={!cursor && old >= 0}
            onFocus={focus}
          />
        )}
      </div>
      {oldTime !== undefined && props.legend !== "hidden" && (
        // It keeps its room under the cursor, so that the plot does not move.
        <p className="plot-note" style={{ visibility: cursor ? "hidden" : undefined }}>
          Values of <When at={oldTime * 1000} as="moment" />, <When at={oldTime * 1000} />
        </p>
      )}
    </>
  );
}

function useDrawn(props: GraphProps): Drawn {
  const [ownHidden, setHidden] = useState<ReadonlySet<string>>(new Set());
  const { data, labels, stack, strokes: given, hidden = ownHidden, onHide = setHidden } = props;
  const { unit, min, max, showsThresholds } = props;
  const look = useMemo(() => {
    const all = given ?? strokesOf(labels.map(() => ({})));
    const { axes, ofRows } = axesOf(all, { unit, min, max, showsThresholds });
    // Values of different axes can't be added.
    const strokes = all.map((one, row) => (ofRows[row]?.isRight ? { ...one, isUnstacked: true } : one));
    return { strokes, axes, axisOfRow: ofRows };
  }, [given, labels, unit, min, max, showsThresholds]);
  const { strokes } = look;
  const lines = useMemo(
    () => placed(data, strokes, stack, (row) => hidden.has(labels[row] ?? "")),
    [data, strokes, stack, hidden, labels],
  );
  return { ...props, ...look, hidden, onHide, placed: lines };
}

/** The place of the sample at a time in ms, or within a few pixels of it. */
function sampleNear(at: number, { data: { times }, from, to }: GraphProps): number | undefined {
  const away = (index: number) => Math.abs((times[index] ?? Infinity) * 1000 - at);
  const nearest = times.reduce((best, _, index) => (away(index) < away(best) ? index : best), 0);
  return away(nearest) < (to - from) / 100 ? nearest : undefined;
}

/** The time under the pointer, if that is over the plot. Near a sample it is the time of that, as in the tooltip. */
function timeUnder({ target, clientX }: MouseEvent, graph: GraphProps): number | null {
  const plot = (target as Element).closest(".u-over")?.getBoundingClientRect();
  if (!plot) {
    return null;
  }
  const at = graph.from + ((graph.to - graph.from) * (clientX - plot.left)) / plot.width;
  const seconds = graph.data.times[sampleNear(at, graph) ?? -1];
  return Math.round(seconds === undefined ? at : seconds * 1000);
}

function moveByKey(event: KeyboardEvent, { from, to, onPan, onZoom, onReset }: GraphProps): void {
  const length = to - from;
  const keys: Record<string, () => void> = {
    ArrowLeft: () => onPan?.(-0.25),
    ArrowRight: () => onPan?.(0.25),
    "+": () => onZoom?.(from + length / 4, to - length / 4),
    "-": () => onZoom?.(from - length / 2, Math.min(Date.now(), to + length / 2)),
    Escape: () => onReset?.(),
  };
  const move = keys[event.key];
  if (move && !event.metaKey && !event.ctrlKey) {
    event.preventDefault();
    move();
  }
}
