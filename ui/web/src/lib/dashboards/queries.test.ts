import { expect, it } from "vitest";
import { fitsBuilder, withQueries } from "./queries";

const RECEIVED = [{ expr: "rate(node_network_receive_bytes_total[$__rate_interval])" }];
const LOAD = [{ expr: "node_load1" }];

it("gives a panel the title and the unit of its metric, and lets both follow the query", () => {
  const panel = withQueries({ type: "graph", queries: [{ expr: "" }] }, RECEIVED, {});
  expect(panel).toMatchObject({ title: "node_network_receive_bytes_total", unit: "bytes/s" });
  expect(withQueries(panel, LOAD, {})).toEqual({ type: "graph", title: "node_load1", queries: LOAD });
});

it("keeps a title and a unit that somebody has entered or removed", () => {
  const own = { type: "graph", title: "Traffic", unit: "bits/s" } as const;
  expect(withQueries({ ...own, queries: RECEIVED }, LOAD, {})).toEqual({ ...own, queries: LOAD });
  expect(withQueries({ type: "graph", queries: RECEIVED }, LOAD, {})).toEqual({ type: "graph", queries: LOAD });
});

it("keeps variables out of the builder, which would take them for values", () => {
  expect(["", RECEIVED[0]?.expr ?? "", 'up{node="$node"}', "6 * 7"].map(fitsBuilder)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

it("keeps each column with its query when another query is removed", () => {
  const queries = [{ expr: "a" }, { expr: "b" }, { expr: "c" }];
  const columns = [{ query: 3, name: "C" }, { query: 2, name: "B" }, { label: "job" }];
  const panel = withQueries({ type: "table", queries, columns }, queries.toSpliced(1, 1), {});
  expect(panel.columns).toEqual([{ query: 2, name: "C" }, { label: "job" }]);
});
