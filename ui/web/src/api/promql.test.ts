import { beforeEach, expect, it, vi } from "vitest";

const { api } = await import("./client");
const { client, objects } = await import("./queries");
const { graphQuery, instantQuery, resolvedQuery } = await import("./promql");

const INTERVALS = { shop: "10s", site: "1h", stock: "5m" };
const JOBS: Record<string, string[]> = { sold_total: ["shop"], 'packages{a="}"}': ["stock"], pushed_total: ["agent"] };
let asked: (string | null)[] = [];

beforeEach(() => {
  asked = [];
  client.clear();
  const counters = Object.entries(INTERVALS).map(([name, interval]) => ({ name, type: "scrape", interval }));
  client.setQueryDefaults(objects("counter").queryKey, { staleTime: Number.POSITIVE_INFINITY });
  client.setQueryData(objects("counter").queryKey, counters as never);
  const post = async (path: string, { body }: { body: URLSearchParams }) => {
    if (path.endsWith("label/job/values")) {
      return { data: { data: body.getAll("match[]").flatMap((one) => JOBS[one] ?? []) } };
    }
    asked.push(body.get("query"));
    return { data: { data: { resultType: "matrix", result: [] } } };
  };
  vi.spyOn(api, "POST").mockImplementation(post as never);
});

it("keeps an hourly probe out of the window of another counter's rate", async () => {
  await client.fetchQuery(instantQuery("sum(rate(sold_total[$__rate_interval]))"));
  expect(asked).toEqual(["sum(rate(sold_total[40s]))"]);
});

it("gives each query of a graph the window of its own series, and its trigger too", async () => {
  const slow = 'rate(packages{a="}"}[$__rate_interval])';
  const exprs = ["rate(sold_total[$__rate_interval])", slow, "rate(pushed_total[$__rate_interval])", "up"];
  const { windows } = await client.fetchQuery(graphQuery(exprs, {}));
  expect(asked).toEqual(["rate(sold_total[40s])", 'rate(packages{a="}"}[1200s])', "rate(pushed_total[60s])", "up"]);
  expect(windows).toEqual([40_000, 1_200_000, 60_000]);
  expect(resolvedQuery(slow)).toBe('rate(packages{a="}"}[1200s])');
});

it("does not widen the window of a single value with the range", async () => {
  await client.fetchQuery(instantQuery("rate(sold_total[$__rate_interval])", { range: { from: "-30d", to: "now" } }));
  expect(asked).toEqual(["rate(sold_total[40s])"]);
});
