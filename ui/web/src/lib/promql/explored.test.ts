import { expect, it } from "vitest";
import { exploredIn } from "./explored";
import { counterQuery, type Fleet } from "./ofCounter";

const FLEET: Fleet = {
  clusters: [{ name: "db" }, { name: "web" }],
  nodes: [{ name: "web01", cluster: "web" }],
  counters: [
    { name: "load", type: "ssh", clusters: ["*"] },
    { name: "heap-used", type: "jmx", interval: "1h", clusters: ["web"] },
    { name: "linux", type: "linux", clusters: ["*"] },
  ] as never,
};

const explored = (search: string | Record<string, string>) => exploredIn(new URLSearchParams(search), FLEET);

it.each([
  ["cluster=web&counter=load", 'load{cluster="web"}'],
  ["cluster=&counter=load", 'load{cluster="db"}'],
  ["node=web01&counter=load&agg=max", 'max_over_time(load{node="web01"}[$__rate_interval])'],
  ["node=web01&jvm=shop&counter=heap-used", '{"heap-used", node="web01", jvm="shop"}'],
  ["tab=counters&q=up&cluster=web&counter=load&agg=rate", 'rate(load{cluster="web"}[$__rate_interval])'],
])("shows %s as %s, and that query as the same counter", (search, expr) => {
  const { queries, focus } = explored(search);
  expect(queries).toEqual([{ expr }]);
  expect(focus).not.toBeNull();
  expect(explored({ q: expr }).focus).toEqual(focus);
});

it("finds the cluster of a counter that is read on only one", () => {
  expect(explored({ q: '{"heap-used"}' }).focus?.cluster).toBe("web");
});

it.each([
  "load",
  "linux",
  'sum(load{cluster="web"})',
  'load{cluster!="web"}',
  'load{cluster="web", instance="a"}',
  'load{node=~"web01|web02"}',
  'load{node="web01", cluster="db"}',
  'load{node="removed"}',
  'rate(load{cluster="web"}[1h])',
  'load{cluster="web"} * 2',
])("leaves %s to PromQL, because the graph of a counter would show something else", (q) => {
  expect(explored({ q })).toMatchObject({ focus: null, queries: [{ expr: q }] });
});

it("has no query for a counter with labels, or for one that does not exist there", () => {
  expect([explored("counter=linux").queries, explored("cluster=db&counter=heap-used").queries]).toEqual([[], []]);
});

it("keeps the sample of a slow counter until the next one", () => {
  const place = { cluster: "web", node: null, jvm: null, agg: "avg" };
  expect(counterQuery({ name: "disk", interval: "1h" }, place)).toBe('last_over_time(disk{cluster="web"}[7200s])');
});
