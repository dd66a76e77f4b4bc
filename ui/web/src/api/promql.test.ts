import { beforeEach, expect, it, vi } from "vitest";

const { api } = await import("./client");
const { client } = await import("./queries");
const { graphQuery, instantQuery, rateInterval } = await import("./promql");

/** In seconds. */
const INTERVALS: Record<string, number> = { fast: 1, slow: 10 };
let asked: Record<string, string>[] = [];

beforeEach(() => {
  asked = [];
  client.clear();
  const post = async (_path: string, { body }: { body: URLSearchParams }) => {
    const fields = Object.fromEntries(body);
    asked.push(fields);
    const interval = INTERVALS[fields["query"] ?? ""];
    const result = interval ? [{ metric: {}, values: [[1, "1"]] }] : [];
    const step = Math.max(Number(fields["step"]), interval ?? 15);
    return { data: { data: { resultType: "matrix", result }, step, interval, extremes: [[[1, "0", "40"]]] } };
  };
  vi.spyOn(api, "POST").mockImplementation(post as never);
});

it("reads all queries of a graph at the step of the slowest that has series", async () => {
  const graph = await client.fetchQuery(graphQuery(["fast", "slow", "none"], { range: { from: "-5m", to: "now" } }));
  expect(asked.map(({ query, step }) => `${query} ${step}`)).toEqual(["fast 1", "slow 1", "none 1", "fast 10"]);
  expect([graph.step, graph.present[0]?.series[0]?.extremes]).toEqual([10_000, [[1000, 0, 40]]]);
  expect(client.getQueryData(rateInterval("slow").queryKey)).toBe(10_000);
});

it("leaves the window of a rate to the peer, and asks for a single value at the end of the range", async () => {
  const expr = "rate(a[$__rate_interval]) / increase(a[$__range])";
  await client.fetchQuery(instantQuery(expr, { range: { from: "-1h", to: "now" } }));
  expect(asked).toMatchObject([{ query: expr.replace("$__range", "3600s"), start: asked[0]?.["end"] }]);
});
