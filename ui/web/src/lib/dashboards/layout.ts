/** The places of panels on the grid. Its units are Grafana's, so that imported dashboards look the same. */

import type { Box, Panel } from "./types";

export const COLUMNS = 24;
export const CELL_PX = 30;
export const GAP_PX = 8;
export const SIZE_MIN = 2;
export const HEIGHT_MAX = 100;

const SIZES = { graph: [12, 8], number: [4, 3], gauge: [4, 5], bars: [8, 8], table: [12, 8], text: [12, 4] } as const;

function sharesColumns(one: Box, other: Box): boolean {
  return one.x < other.x + other.w && other.x < one.x + one.w;
}

function overlaps(one: Box, other: Box): boolean {
  return sharesColumns(one, other) && one.y < other.y + other.h && other.y < one.y + one.h;
}

function byPlace(one: Box, other: Box): number {
  return one.y - other.y || one.x - other.x;
}

/** The indexes of the boxes from top left to bottom right. */
export function readingOrder(boxes: Box[]): number[] {
  return [...boxes.entries()].sort(([, one], [, other]) => byPlace(one, other)).map(([at]) => at);
}

/** Moves each box up or down until it hangs right below those before it. */
function packed(boxes: Box[]): Box[] {
  const copies = boxes.map((box) => ({ ...box }));
  const bottoms = new Array<number>(COLUMNS).fill(0);
  for (const box of copies.toSorted(byPlace)) {
    box.y = Math.max(0, ...bottoms.slice(box.x, box.x + box.w));
    bottoms.fill(box.y + box.h, box.x, box.x + box.w);
  }
  return copies;
}

/** The first place with room for a box of this size. */
export function freePlace(taken: Box[], w: number, h: number): Box {
  const tops = [...new Set([0, ...taken.map((box) => box.y + box.h)])].sort((one, other) => one - other);
  const places = tops.flatMap((y) => Array.from({ length: COLUMNS - w + 1 }, (_, x) => ({ x, y, w, h })));
  return places.find((place) => !taken.some((box) => overlaps(box, place))) ?? { x: 0, y: tops.at(-1) ?? 0, w, h };
}

/** A box for each panel of a row, without overlaps. A panel that has no place gets the first free one. */
export function boxesOf(panels: Panel[]): Box[] {
  const taken = panels.flatMap((panel) => panel.at ?? []);
  return packed(
    panels.map((panel) => {
      if (panel.at) {
        return panel.at;
      }
      const [w, h] = SIZES[panel.type];
      const box = freePlace(taken, w, h);
      taken.push(box);
      return box;
    }),
  );
}

function within(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(max, value));
}

/** The boxes after one was moved by a key. If a neighbour is in the way, the two change places. */
export function moved(boxes: Box[], index: number, dx: number, dy: number): Box[] {
  const box = boxes[index];
  if (!box) {
    return boxes;
  }
  const next = { ...box, x: within(box.x + dx, 0, COLUMNS - box.w), y: box.y + dy };
  const others = boxes.filter((one) => one !== box).sort(byPlace);
  const other = others.find((one) => (dy > 0 ? sharesColumns(one, box) && one.y > box.y : overlaps(one, next)));
  if (!other) {
    return packed(boxes.with(index, next));
  }
  if (dy !== 0) {
    // Half a cell is enough to change the order in which they are packed.
    return packed(boxes.with(index, { ...box, y: other.y + dy / 2 }));
  }
  const [x, otherX] = dx > 0 ? [box.x + other.w, box.x] : [other.x, other.x + box.w];
  return packed(boxes.with(index, { ...box, x }).with(boxes.indexOf(other), { ...other, x: otherX }));
}

/** The boxes after one was resized by a key. */
export function resized(boxes: Box[], index: number, dw: number, dh: number): Box[] {
  const grown = (box: Box) => ({
    ...box,
    w: Math.min(Math.max(box.w + dw, SIZE_MIN), COLUMNS - box.x),
    h: within(box.h + dh, SIZE_MIN, HEIGHT_MAX),
  });
  return packed(boxes.map((box, at) => (at === index ? grown(box) : box)));
}
