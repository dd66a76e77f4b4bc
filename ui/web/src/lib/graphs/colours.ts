import type { AxisWish } from "./axis";
import { PALETTE, seriesColour } from "./series";

/** How a line is drawn. */
export interface Stroke {
  /** `#rrggbb`. A plain line may have `#rrggbbaa`. */
  colour: string;
  /** Lengths of dashes and gaps in px. */
  dash?: number[] | undefined;
  /** It is mirrored below the axis, like sent beside received bytes. */
  isNegative?: boolean | undefined;
  isUnstacked?: boolean | undefined;
  /** Anything but `bars` and `points` is a line. */
  draw?: string | null | undefined;
  axis?: AxisWish | undefined;
  /** How many digits of its values follow the decimal point. */
  decimals?: number | null | undefined;
  /** It is the line that the page is about. The legend names it first. */
  isBold?: boolean;
  /** It shows an earlier time, for comparison. */
  isPast?: boolean;
}

const GRAY = "#7d8794";
const NAMED = new Map([
  ["green", "#1fa97a"],
  ["yellow", "#c9a51c"],
  ["orange", "#e08a1e"],
  ["red", "#e5484d"],
  ["blue", "#3f83f0"],
  ["purple", "#8b6cf0"],
]);

/** A colour of a dashboard as `#rrggbb`. */
export function namedColour(name: string): string {
  return /^#[\da-f]{6}$/i.test(name) ? name : (NAMED.get(name) ?? GRAY);
}

/** A host's colour depends only on its name. Numbers in it count on through the palette, so `web01` to `web12` all differ. */
export function hostColour(name: string): string {
  const letters = [...name.replace(/\d/g, "")].reduce((hash, one) => (hash * 31 + one.charCodeAt(0)) % 65_521, 0);
  return seriesColour((name.match(/\d{1,9}/g) ?? []).reduce((sum, digits) => sum + Number(digits), letters));
}

/** How far the further shades of a colour go towards white, or towards black if negative. */
const SHADES = [0, 0.42, -0.32];
const DASHES = [undefined, [9, 3], [9, 3, 2, 3]];
/** Among more lines than this, dashes help nobody and are slow to draw. */
const DASHED_MAX = 36;

function shaded(colour: string, turn: number): string {
  const by = SHADES[turn % SHADES.length] ?? 0;
  return colour.replace(/\w\w/g, (hex) => {
    const part = Number.parseInt(hex, 16);
    return Math.round(part + (by > 0 ? 255 - part : part) * by)
      .toString(16)
      .padStart(2, "0");
  });
}

interface LineWish {
  host?: string | null | undefined;
  colour?: string | null | undefined;
  /** Whether a shade of `colour` will do, if an earlier line has the same. */
  mayShade?: boolean;
}

/**
 * A line has the colour of its host, and further lines of that host have shades of it. If all lines are of one host, colours tell
 * the lines apart instead. Lines that would still look alike get dashes.
 */
export function strokesOf(lines: readonly LineWish[]): Stroke[] {
  const hosts = lines.flatMap(({ host }) => host || []);
  const isByHost = hosts.length === 1 || new Set(hosts).size > 1;
  const taken = new Set([...(isByHost ? hosts.map(hostColour) : []), ...lines.map((one) => one.colour)]);
  const unused = PALETTE.filter((one) => !taken.has(one));
  const free = unused.length > 0 ? unused : PALETTE;
  const turns = new Map<string, number>();
  const turnOf = (key: string) => turns.set(key, (turns.get(key) ?? -1) + 1).get(key) ?? 0;
  const nextFree = (turn: number) => shaded(free[turn % free.length] ?? GRAY, Math.floor(turn / free.length));
  return lines.map(({ host, colour: given, mayShade }) => {
    if (given) {
      return { colour: mayShade ? shaded(given, turnOf(`given ${given}`)) : given };
    }
    const colour = host && isByHost ? shaded(hostColour(host), turnOf(`host ${host}`)) : nextFree(turnOf("free"));
    return { colour, dash: lines.length > DASHED_MAX ? undefined : DASHES[turnOf(colour) % DASHES.length] };
  });
}
