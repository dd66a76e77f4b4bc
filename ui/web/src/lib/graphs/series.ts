/** Prepares samples for graphs: all series share one time axis, with gaps where samples are missing. */

export type Point = [number, number];

/** The lowest and the highest value in the step that the point of this time stands for. */
export type Extremes = [time: number, min: number, max: number];

export interface MinMax {
  min: number;
  max: number;
}

export interface Line {
  key: string;
  label: string;
  points: Point[];
  extremes?: Extremes[] | undefined;
  /** The host whose colour it has. */
  host?: string | undefined;
  /** Whether that host has left. */
  isFormer?: boolean;
  /** Length of its steps in ms, if that differs from the other lines. */
  step?: number;
}

export interface Aligned {
  /** Seconds since the epoch, ascending, as uPlot takes them. */
  times: number[];
  /** The values of each line: `null` in a gap, `undefined` if the line only has no sample at that very time. */
  values: (number | null | undefined)[][];
  /** For each line, what it reached in the steps in which it had other values than that of its point. */
  extremes?: (MinMax | undefined)[][] | undefined;
}

/** A line gets a gap if there is no sample for more than this many intervals of its counter. */
const GAP_INTERVALS = 3;

/** A time of which only one point is stored for each `every` ms. */
export interface RolledUp {
  before: number;
  every: number;
}

/** How far apart points are if no sample is missing, in ms. */
export interface Spacing {
  /** How often the counter is read. */
  interval: number;
  /** Length of the step that each point stands for; `null` if points are single samples. */
  step: number | null;
  rolledUp: readonly RolledUp[];
}

/** Puts all lines on one axis, with gaps where samples are missing. */
export function align(lines: readonly Line[], { interval, step: usual, rolledUp }: Spacing): Aligned {
  const isGap = (from: number, to: number, step: number | null) => {
    const distance = to - from;
    // A short cut for nearly all points.
    if (distance <= Math.max(step ?? 0, GAP_INTERVALS * interval)) {
      return false;
    }
    const every = rolledUp.find((part) => from < part.before)?.every ?? 0;
    // The first single sample after a time with rolled-up ones may come later than usual.
    return distance > (step === null ? every + 2 * interval : Math.ceil(every / step) * step);
  };
  const longest = lines.reduce<readonly Point[]>(
    (most, line) => (line.points.length > most.length ? line.points : most),
    [],
  );
  const axis = new Set(longest.map(([time]) => time));
  const ordered = axis.size;
  for (const { points, extremes = [], step = usual } of lines) {
    for (const [time] of extremes) {
      axis.add(time);
    }
    let before = Number.POSITIVE_INFINITY;
    for (const [at, [time]] of points.entries()) {
      if (isGap(before, time, step)) {
        // The gap needs a point of its own on the axis, between the two samples.
        axis.add(before + (step ?? interval));
      }
      // Usually all lines have the same times.
      if (time !== longest[at]?.[0]) {
        axis.add(time);
      }
      before = time;
    }
  }
  const times = [...axis];
  if (times.length > ordered) {
    times.sort((a, b) => a - b);
  }
  const values = lines.map(({ points, step = usual }) => {
    const row: (number | null | undefined)[] = new Array(times.length);
    let place = 0;
    let before = Number.POSITIVE_INFINITY;
    for (const [time, value] of points) {
      const after = place;
      while ((times[place] as number) < time) {
        place += 1;
      }
      if (isGap(before, time, step)) {
        // The whole gap, because other lines may have points within it.
        row.fill(null, after + 1, place);
      }
      row[place] = value;
      before = time;
    }
    if (isGap(before, times.at(-1) ?? 0, step)) {
      row.fill(null, place + 1);
    }
    return row;
  });
  return { times: times.map((time) => time / 1000), values, extremes: alignedExtremes(lines, times) };
}

function alignedExtremes(lines: readonly Line[], times: readonly number[]): Aligned["extremes"] {
  if (!lines.some((line) => line.extremes?.length)) {
    return undefined;
  }
  return lines.map(({ extremes = [] }) => {
    const byTime = new Map(extremes.map(([time, min, max]) => [time, { min, max }]));
    return times.map((time) => byTime.get(time));
  });
}

export interface SeriesName {
  node?: string | null;
  jvm?: string | null;
  instance?: string | null;
  /** Set if the node was removed or has moved. Another one may have its name. */
  former?: { number: number } | null;
}

export function seriesKey(series: SeriesName): string {
  return [series.node ?? "", series.jvm ?? "", series.instance ?? "", series.former?.number ?? ""].join("\u0000");
}

/** Labels that tell the series apart. Parts that all of them share are left out. */
export function seriesLabels(series: readonly SeriesName[]): string[] {
  const differs = (part: "node" | "jvm" | "instance") => new Set(series.map((one) => one[part] ?? "")).size > 1;
  const parts = (["node", "jvm", "instance"] as const).filter(differs);
  const mark = formerMarks(series);
  return series.map((one) => {
    const shown = (parts.length > 0 ? parts : (["node", "jvm", "instance"] as const)).map((part) => one[part]);
    return `${shown.filter(Boolean).join(" ") || "all"}${mark(one)}`;
  });
}

/** What follows the label of a former node. Several of the same name are counted, in the order in which they have left. */
function formerMarks(series: readonly SeriesName[]): (one: SeriesName) => string {
  const byName = new Map<SeriesName["node"], Set<number>>();
  for (const { node, former } of series) {
    if (former) {
      byName.set(node, (byName.get(node) ?? new Set<number>()).add(former.number));
    }
  }
  return ({ node, former }) => {
    if (!former) {
      return "";
    }
    const all = [...(byName.get(node) ?? [])];
    return all.length > 1 ? ` (former ${all.filter((number) => number <= former.number).length})` : " (former)";
  };
}

const ORDER = new Intl.Collator("en", { numeric: true });

/**
 * The series of an answer as lines, in the order that people expect: `web2` before `web10`, and former nodes last. A series without
 * a node is named after the `cluster`.
 */
export function linesOf(
  series: readonly (SeriesName & { points: unknown; extremes?: Extremes[] })[],
  cluster?: string,
): Line[] {
  const ordered = [...series].sort(
    (a, b) => Number(Boolean(a.former)) - Number(Boolean(b.former)) || ORDER.compare(seriesKey(a), seriesKey(b)),
  );
  const labels = seriesLabels(
    ordered.map((one) => (cluster && !one.node ? { ...one, node: `cluster ${cluster}` } : one)),
  );
  return ordered.map((one, index) => ({
    key: seriesKey(one),
    label: labels[index] ?? "",
    host: one.node ?? undefined,
    ...(one.former ? { isFormer: true } : {}),
    // The schema knows only lists of numbers, not pairs.
    points: one.points as Point[],
    extremes: one.extremes,
  }));
}

/** All values that a line is known to have had. */
export function valuesOf({ points, extremes = [] }: Pick<Line, "points" | "extremes">): number[] {
  return [...points.map(([, value]) => value), ...extremes.flatMap(([, min, max]) => [min, max])];
}

/** The `max` lines with the highest peaks, in their order. With the `sign` -1, those with the lowest. */
export function highest(lines: readonly Line[], max: number, sign = 1): readonly Line[] {
  if (lines.length <= max) {
    return lines;
  }
  const peaks = lines.map((line) => ({ line, peak: Math.max(...valuesOf(line).map((value) => sign * value)) }));
  const kept = new Set(
    peaks
      .sort((a, b) => b.peak - a.peak)
      .slice(0, max)
      .map(({ line }) => line),
  );
  return lines.filter((line) => kept.has(line));
}

/** Colours that can be told apart on a dark and a light background, also by most people who are colour-blind. */
export const PALETTE = [
  "#3f83f0",
  "#e08a1e",
  "#1fa97a",
  "#d84f8b",
  "#8b6cf0",
  "#16a3bd",
  "#b0912a",
  "#e2604a",
  "#5f7fa8",
  "#6aa121",
  "#b45fd0",
  "#7d8794",
];

export function seriesColour(index: number): string {
  return PALETTE[index % PALETTE.length] as string;
}

/** The value of a line at an index of the axis, or the last one before; `null` within a gap. */
export function valueBefore(row: readonly (number | null | undefined)[], index: number): number | null {
  for (let at = index; at >= 0; at -= 1) {
    const value = row[at];
    if (value !== undefined) {
      return value;
    }
  }
  return null;
}

/** The last index of the axis at which any line has a value, up to the time `at` in ms; -1 if there is none. */
export function lastValued({ times, values }: Aligned, at: number): number {
  return times.findLastIndex(
    (time, index) => time * 1000 <= at && values.some((row) => typeof row[index] === "number"),
  );
}

/** Which lines a legend names, if it has room for `max`: first those with a value at this index of the axis. */
export function namedRows(values: Aligned["values"], count: number, index: number, max: number): number[] {
  const rows = Array.from({ length: count }, (_, row) => row);
  if (count <= max) {
    return rows;
  }
  const has = rows.map((row) => valueBefore(values[row] ?? [], index) !== null);
  return [...rows.filter((row) => has[row]), ...rows.filter((row) => !has[row])].slice(0, max).sort((a, b) => a - b);
}

/** The single points between two gaps. They need a dot, because there is no line through them. */
export function lonePoints(row: readonly (number | null | undefined)[]): number[] {
  const lone: number[] = [];
  let last = -1;
  let isAlone = false;
  for (const [at, value] of row.entries()) {
    if (value === null) {
      if (isAlone) {
        lone.push(last);
      }
      isAlone = false;
      last = -1;
    } else if (value !== undefined) {
      isAlone = last === -1;
      last = at;
    }
  }
  return isAlone ? [...lone, last] : lone;
}

/** An SVG path through points, for a picture of `width` × `height` that shows the time between `from` and `to`. Extremes are upright strokes. */
export function sparkline(
  line: Pick<Line, "points" | "extremes">,
  [from, to]: [number, number],
  width: number,
  height: number,
  max = Number.NEGATIVE_INFINITY,
): string {
  const { points, extremes = [] } = line;
  const pauses = points.slice(1).map((point, at) => point[0] - (points[at]?.[0] ?? 0));
  const usual = pauses.sort((a, b) => a - b)[Math.floor(pauses.length / 2)] ?? 0;
  let low = Math.min(0, ...valuesOf(line));
  const high = Math.max(max, ...valuesOf(line));
  if (high === low) {
    low -= 1;
  }
  const place = (time: number, value: number) => {
    const x = ((time - from) / (to - from)) * width;
    const y = height - ((value - low) / (high - low)) * (height - 2) - 1;
    return `${x.toFixed(1)},${y.toFixed(1)}`;
  };
  const path = points.map(([time, value], index) => {
    const before = points[index - 1]?.[0] ?? Number.NEGATIVE_INFINITY;
    return `${time - before > 3 * usual ? "M" : "L"}${place(time, value)}`;
  });
  const strokes = extremes.map(([time, min, top]) => `M${place(time, min)}L${place(time, top)}`);
  return [...path, ...strokes].join("");
}

/** Where a spreadsheet may begin a formula. Depending on its language it splits at `;` or at tabs, and then ignores our quotes. */
const FORMULA = /(^|[;\t\r\n])(?=[\s"]*[=+\-@＝＋－＠])/g;

/** A table as CSV (RFC 4180). */
export function csv(
  header: readonly string[],
  rows: readonly (readonly (string | number | null | undefined)[])[],
): string {
  const cell = (value: string | number | null | undefined) => {
    const text = value === null || value === undefined ? "" : String(value);
    // The quote keeps a spreadsheet from running text of a host as a formula.
    const tame = typeof value === "string" ? text.replace(FORMULA, "$1'") : text;
    return /[",;\t\r\n]/.test(tame) ? `"${tame.replaceAll('"', '""')}"` : tame;
  };
  return [header, ...rows].map((row) => row.map(cell).join(",")).join("\r\n");
}

export const REDUCTIONS = { last: "Last", first: "First", min: "Min", max: "Max", mean: "Mean", sum: "Sum" };
export type Reduction = keyof typeof REDUCTIONS;

/** One value for all points of a line. Gaps don't count. Its minimum and maximum may lie between the points, in `extremes`. */
export function reduced(
  points: readonly (number | null | undefined)[],
  how?: Reduction | null,
  extremes: readonly (MinMax | undefined)[] = [],
): number | null {
  const all = how === "min" || how === "max" ? [...points, ...extremes.map((one) => one?.[how])] : points;
  const values = all.filter((value): value is number => typeof value === "number" && !Number.isNaN(value));
  if (values.length === 0) {
    return null;
  }
  const sum = values.reduce((total, value) => total + value);
  const [min, max] = [Math.min(...values), Math.max(...values)];
  return { last: values.at(-1), first: values[0], min, max, mean: sum / values.length, sum }[how ?? "last"] ?? null;
}
