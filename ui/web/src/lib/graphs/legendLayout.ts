/** Shares the room of a panel between a plot and its legend. All measures are in px. */

export interface Room {
  width: number;
  height: number;
}

export interface LegendLayout {
  place: "below" | "beside" | "nowhere";
  /** The legend scrolls if it is higher. */
  height: number;
}

/** As in Graph.css. */
const LINE = 24;
const PLOT_MIN: Room = { width: 280, height: 80 };
/** A legend gets more than one line only below a plot of this height. */
const PLOT_READABLE = 104;
/** From this width on, statistics stand beside the plot, so that both have the whole height. */
const WIDE = 900;

/** About how wide an entry is, with figures of these numbers of digits. */
export function entryWidth(name: string, digits: readonly number[]): number {
  return digits.reduce((sum, count) => sum + 7.5 * count + 8, 32 + 6 * name.length);
}

/** How many entries fit into lines that wrap. */
function countInLines(widths: readonly number[], lines: number, width: number): number {
  let line = 0;
  let free = 0;
  return widths.filter((entry) => {
    if (entry > free) {
      line += 1;
      free = width;
    }
    free -= entry;
    return line <= lines;
  }).length;
}

/** Puts the legend where more of its entries show. A table has a heading, and a line for each entry. */
export function legendLayout(room: Room, widths: readonly number[], isTable: boolean): LegendLayout {
  const countInColumn = (lines: number) => Math.min(widths.length, Math.max(0, lines - Number(isTable)));
  const wanted = Math.round(((isTable ? 0.42 : 0.33) * room.height) / LINE);
  const linesUnder = (plot: number) => Math.floor((room.height - plot) / LINE);
  const linesBelow = Math.min(wanted, linesUnder(PLOT_MIN.height), Math.max(1, linesUnder(PLOT_READABLE)));
  const linesBeside = Math.floor(room.height / LINE);
  const below = isTable ? countInColumn(linesBelow) : countInLines(widths, linesBelow, room.width);
  const widest = Math.max(...widths);
  const fitsBeside = widest <= Math.min(room.width / 2, room.width - PLOT_MIN.width);
  if ((isTable && room.width >= WIDE) || (fitsBeside && countInColumn(linesBeside) > below)) {
    return { place: "beside", height: linesBeside * LINE };
  }
  return below > 0 ? { place: "below", height: linesBelow * LINE } : { place: "nowhere", height: 0 };
}
