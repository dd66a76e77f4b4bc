import { expect, it, vi } from "vitest";
import { rendered } from "../rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
vi.mock("./GraphCard", () => ({ GraphCard: ({ counter }: { counter: { name: string } }) => <p>{counter.name}</p> }));
const { objects, oneNode } = await import("../../api/queries");
const { PlaceGraphs } = await import("./PlaceGraphs");

const NODES = [
  { name: "web01", cluster: "web", jvms: [{}] },
  { name: "web02", cluster: "web" },
  { name: "db01", cluster: "db" },
];
const COUNTERS = [
  { name: "load", type: "ssh", clusters: ["*"] },
  { name: "heap", type: "jmx", clusters: ["*"] },
  { name: "pool", type: "jmx", clusters: ["db"] },
];

it.each([
  ["web", null, "load heap"],
  ["web", "web01", "load heap"],
  ["web", "web02", "load"],
  // The graph of a counter that names the cluster says why it is empty.
  ["db", null, "load pool"],
  // Its former hosts may have had JVMs.
  ["empty", null, "load heap"],
])("draws the counters for all JVMs only if there is one: %s, %s", (cluster, node, drawn) => {
  const { text } = rendered(<PlaceGraphs cluster={cluster} node={node} />, [
    [objects("counter"), COUNTERS],
    [objects("node"), NODES],
    [oneNode(node ?? ""), NODES.find(({ name }) => name === node)],
  ]);
  expect(text.trim()).toBe(drawn);
});
