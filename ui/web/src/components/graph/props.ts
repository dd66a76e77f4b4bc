import type { Axis, Bounds } from "../../lib/graphs/axis";
import type { Stroke } from "../../lib/graphs/colours";
import type { Mark } from "../../lib/graphs/marks";
import type { Aligned, Reduction } from "../../lib/graphs/series";
import type { Placed, Stack } from "../../lib/graphs/stack";
import type { Band, Level } from "./drawing";

/** The height of a graph in px, unless its page gives another. */
export const HEIGHT = 190;

/** What a graph shows, and what happens when somebody moves it. */
export interface GraphProps extends Bounds {
  /** All series have ended before the range does, so the legend has only old values. */
  hasEnded?: boolean;
  title: string;
  data: Aligned;
  /** The host of each line. A click offers its page. */
  hosts?: readonly (string | null | undefined)[];
  labels: string[];
  /** One for each label. By default the colours follow their order. */
  strokes?: Stroke[];
  stack?: Stack | null | undefined;
  unit: string;
  decimals?: number | null | undefined;
  from: number;
  to: number;
  height?: number;
  /** Whether plot and legend together take the height of their parent instead. */
  fill?: boolean;
  /** Whether the values are counts: each holds until the next one. The area below the first line is filled. */
  isCount?: boolean;
  thresholds?: Level[];
  bands?: Band[];
  marks?: Mark[];
  /** Graphs of one group show their cursors at the same time. */
  group?: string;
  onZoom?: (from: number, to: number) => void;
  onReset?: () => void;
  /** Moves the range by a part of its length. */
  onPan?: (part: number) => void;
  /** The labels of hidden series, if the page keeps them itself. */
  hidden?: ReadonlySet<string>;
  onHide?: (hidden: ReadonlySet<string>) => void;
  /** Why there is nothing to see. */
  nothing?: string;
  /** `non-zero` leaves out the series that are 0 all the time. */
  legend?: "short" | "tall" | "hidden" | "non-zero" | undefined;
  /** The comparison of a trigger, such as `>`. The legend then begins with the series that are nearest to firing. */
  fires?: string | undefined;
  /** For the lines whose strokes don't say it. */
  draw?: Stroke["draw"];
  /** Whether the left axis is logarithmic. */
  isLog?: boolean | undefined;
  /** With any of these, the legend is a table. */
  statistics?: readonly Reduction[] | undefined;
}

/** A graph with all that its plot, legend and tooltip need. */
export type Drawn = GraphProps &
  Required<Pick<GraphProps, "strokes" | "hidden" | "onHide">> & { placed: Placed; axes: Axis[]; axisOfRow: Axis[] };
