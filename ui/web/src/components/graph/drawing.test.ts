import type uPlot from "uplot";
import { expect, it, vi } from "vitest";
import { type Band, drawBands, drawThresholds } from "./drawing";

vi.stubGlobal("devicePixelRatio", 1);
vi.stubGlobal("document", {});
vi.stubGlobal(
  "Path2D",
  class {
    rect() {}
  },
);
vi.stubGlobal("getComputedStyle", () => ({ getPropertyValue: () => "red" }));

/** What is written into a graph 100 px wide, of 100 s, with its place. */
function written(draw: (plot: uPlot) => void): [text: string, x: number, y: number][] {
  const texts: [string, number, number][] = [];
  const ctx = new Proxy(
    {
      measureText: (text: string) => ({ width: text.length * 5 }),
      fillText: (text: string, x: number, y: number) => texts.push([text, x, Math.round(y)]),
    } as Record<string | symbol, unknown>,
    { get: (known, key) => known[key] ?? (() => {}) },
  );
  const plot = {
    ctx,
    bbox: { left: 0, top: 0, width: 100, height: 100 },
    valToPos: (at: number, axis: string) => (axis === "y" ? 100 - at : at),
  };
  draw(plot as unknown as uPlot);
  return texts;
}

it("names the firings of two triggers in lines of their own, if there is room", () => {
  const firing = (label: string, from: number, to: number): Band => ({
    from: from * 1000,
    to: to * 1000,
    state: "firing",
    label,
  });
  const texts = written((plot) =>
    drawBands(plot, [firing("busy", -20, 50), firing("hot", 10, 60), firing("hot", 80, 90)]),
  );
  expect(texts).toEqual([
    ["busy", 4, 94],
    ["hot", 14, 80],
  ]);
});

it("names thresholds beyond the axis at its edge, side by side", () => {
  const levels = [
    { value: 50, label: "calm" },
    { value: 200, label: "busy" },
    { value: 300, label: "hot" },
  ];
  expect(written((plot) => drawThresholds(plot, levels))).toEqual([
    ["↑ hot", 4, 3],
    ["↑ busy", 41, 3],
    ["calm", 4, 47],
  ]);
});
