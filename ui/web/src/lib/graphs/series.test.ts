import { expect, it } from "vitest";
import {
  align,
  csv,
  highest,
  lastValued,
  linesOf,
  lonePoints,
  namedRows,
  type Point,
  seriesLabels,
  sparkline,
  valueBefore,
} from "./series";

const line = (key: string, points: Point[]) => ({ key, label: key, points });
/** Single samples at this interval, in ms. */
const every = (interval: number) => ({ interval, step: null, rolledUp: [] });

it("puts series with other times on one axis without breaking them", () => {
  const { times, values } = align(
    [
      line("a", [
        [1000, 1],
        [3000, 3],
      ]),
      line("b", [
        [2000, 2],
        [4000, 4],
      ]),
    ],
    every(2000),
  );
  expect(times).toEqual([1, 2, 3, 4]);
  expect(values[0]).toEqual([1, undefined, 3, undefined]);
  expect(values[1]).toEqual([undefined, 2, undefined, 4]);
});

it("breaks a line where samples are missing", () => {
  const { times, values } = align(
    [
      line("a", [
        [1000, 1],
        [2000, 2],
        [9000, 9],
      ]),
    ],
    every(1000),
  );
  expect(times).toEqual([1, 2, 3, 9]);
  expect(values[0]).toEqual([1, 2, null, 9]);
});

it("leaves a hole where one of several lines has no samples", () => {
  const steady = line(
    "steady",
    Array.from({ length: 10 }, (_, at) => [at * 1000, 1] as Point),
  );
  const silent = line("silent", [
    [1000, 5],
    [8000, 7],
  ]);
  const gone = line("gone", [[2000, 3]]);
  const { values } = align([steady, silent, gone], every(1000));
  expect(values[2]).toEqual([undefined, undefined, 3, ...Array(7).fill(null)]);
  expect(values[1]).toEqual([undefined, 5, null, null, null, null, null, null, 7, undefined]);
  expect(values[0]).toEqual(Array(10).fill(1));
});

it("draws what is kept once in five minutes as a line, and an outage in it as a hole", () => {
  const minutes = (at: number, value: number): Point => [at * 60_000, value];
  const old = line("a", [minutes(0, 1), minutes(5, 2), minutes(30, 3), minutes(31, 4), minutes(40, 5)]);
  const rolledUp = [{ before: 30 * 60_000, every: 300_000 }];
  for (const step of [null, 60_000]) {
    const { times, values } = align([old], { interval: 60_000, step, rolledUp });
    expect(times.map((time) => time / 60)).toEqual([0, 5, 6, 30, 31, 32, 40]);
    expect(values[0]).toEqual([1, 2, null, 3, 4, null, 5]);
  }
});

it("breaks a line at a single empty step, if that is longer than three intervals", () => {
  const steps = (length: number) =>
    line(
      "a",
      [0, 1, 3].map((at): Point => [at * length, at]),
    );
  const valuesOf = (interval: number, step: number) => align([steps(step)], { interval, step, rolledUp: [] }).values[0];
  expect(valuesOf(10_000, 900_000)).toEqual([0, 1, null, 3]);
  expect(valuesOf(10_000, 15_000)).toEqual([0, 1, 3]);
});

it("draws what is kept once in five minutes as a line, whatever step it falls into", () => {
  const rolledUp = [{ before: 3_600_000, every: 300_000 }];
  for (const step of [20_000, 90_000, 120_000, 180_000, 300_000, 900_000]) {
    const starts = Array.from({ length: 12 }, (_, at) => Math.floor((at * 300_000) / step) * step);
    const points = [...new Set(starts)].map((at): Point => [at, 1]);
    expect(align([line("a", points)], { interval: 10_000, step, rolledUp }).values[0]).not.toContain(null);
  }
});

it("names series by what differs", () => {
  expect(
    seriesLabels([
      { node: "a", instance: "x" },
      { node: "a", instance: "y" },
    ]),
  ).toEqual(["x", "y"]);
  expect(seriesLabels([{ node: "a", instance: "x" }])).toEqual(["a x"]);
  expect(seriesLabels([{}])).toEqual(["all"]);
});

it("finds the value under the cursor of a line that has no sample just there", () => {
  expect(valueBefore([1, undefined, undefined], 2)).toBe(1);
  expect(valueBefore([1, null, undefined], 2)).toBeNull();
});

it("draws small pictures, with gaps", () => {
  expect(sparkline({ points: [] }, [0, 10], 10, 10)).toBe("");
  const points: Point[] = [0, 10, 20, 80, 90].map((time) => [time, time / 90]);
  expect(sparkline({ points }, [0, 100], 100, 10)).toBe("M0.0,9.0L10.0,8.1L20.0,7.2M80.0,1.9L90.0,1.0");
  expect(sparkline({ points: [[0, 0]], extremes: [[10, 0, 8]] }, [0, 100], 100, 10)).toBe("M0.0,9.0M10.0,9.0L10.0,1.0");
});

it("writes CSV that a spreadsheet takes for text", () => {
  expect(
    csv(
      ["time", "a,b"],
      [
        [1, '=cmd("x")'],
        [2, -3],
        [3, null],
      ],
    ),
  ).toBe('time,"a,b"\r\n1,"\'=cmd(""x"")"\r\n2,-3\r\n3,');
});

it("leaves no formula for a spreadsheet that splits CSV at semicolons or tabs", () => {
  expect(csv(["/mnt/x;=1+1;"], [])).toBe('"/mnt/x;\'=1+1;"');
  for (const text of ["a\t@x", 'a;"=1', "a; +1", "a\n-1", " =1", "a;＝1", "a;\t=1;;=2"]) {
    const cells = csv(["time", text], []).split(/[,;\t\r\n]/);
    expect(
      cells.filter((cell) => /^[\s"]*[=+\-@＝]/.test(cell)),
      text,
    ).toEqual([]);
  }
  expect(csv(["/var/a-b", "x=1"], [[-1, 2]])).toBe("/var/a-b,x=1\r\n-1,2");
});

it("aligns 50 series of a day at 10 s in reasonable time", () => {
  const lines = Array.from({ length: 50 }, (_, series) =>
    line(
      String(series),
      Array.from({ length: 8640 }, (_, at) => [at * 10_000, Math.sin(at / 100 + series)] as Point),
    ),
  );
  const { times, values } = align(lines, every(10_000));
  expect([times.length, values.length]).toEqual([8640, 50]);
});

it("finds samples between two gaps, which no stroke would show", () => {
  expect(lonePoints([1, null, 2, undefined, 3, null, undefined, 4, null, 5])).toEqual([0, 7, 9]);
  expect(lonePoints([1, undefined, 2])).toEqual([]);
});

it("breaks a line by the distance of its own points", () => {
  const points = (every: number) => Array.from({ length: 4 }, (_, at): [number, number] => [at * every, 1]);
  const lines = [
    { key: "a", label: "a", points: points(10) },
    { key: "b", label: "b", points: points(100), step: 100 },
  ];
  expect(align(lines, every(10)).values[1]).not.toContain(null);
});

it("orders series by their numbers, and labels each by what differs", () => {
  const series = ["web10", "web2"].map((node) => ({ node, jvm: "shop", points: [[1, 2]] }));
  expect(linesOf(series).map((one) => one.label)).toEqual(["web2", "web10"]);
});

it("names a series without a node after its cluster", () => {
  const labels = (...names: object[]) =>
    linesOf(
      names.map((name) => ({ ...name, points: [] })),
      "web",
    ).map((one) => one.label);
  expect(labels({})).toEqual(["cluster web"]);
  expect(labels({ node: "a" }, { node: null })).toEqual(["cluster web", "a"]);
  expect(labels({ instance: "idle" }, { instance: "user" })).toEqual(["idle", "user"]);
});

it("gives former nodes lines of their own, after the present ones", () => {
  const of = (node: string, number?: number) => ({ node, former: number ? { number } : null, points: [] });
  const lines = linesOf([of("web1", 12), of("web2", 5), of("web1", 9), of("web3"), of("web1")]);
  expect(lines.map((one) => one.label)).toEqual([
    "web1",
    "web3",
    "web1 (former 1)",
    "web1 (former 2)",
    "web2 (former)",
  ]);
  expect(new Set(lines.map((one) => one.key)).size).toBe(5);
});

it("names the lines of the chosen time in a legend that has no room for all", () => {
  const values = [
    [undefined, 1],
    [undefined, 1],
    [1, null],
  ];
  expect([0, 1].map((index) => namedRows(values, 3, index, 2))).toEqual([
    [0, 2],
    [0, 1],
  ]);
});

it("keeps the lines with the highest peaks, in their order", () => {
  const lines = linesOf(
    [5, 1, 9].map((peak, at) => ({
      node: `web${at}`,
      points: [
        [0, peak],
        [1, 0],
      ],
    })),
  );
  expect(highest(lines, 2).map((one) => one.label)).toEqual(["web0", "web2"]);
  const flat = [5, 1, 9].map((value) => ({ ...lines[0], points: [[0, value]] }) as (typeof lines)[number]);
  expect(highest(flat, 1, -1)).toEqual([flat[1]]);
});

it("finds the last values before a gap, and after the end", () => {
  const data = {
    times: [1, 2, 3, 4, 5],
    values: [
      [7, null, null, 8, null],
      [7, 7, null, undefined, undefined],
    ],
  };
  expect([500, 3000, 9000].map((at) => lastValued(data, at))).toEqual([-1, 1, 3]);
});
