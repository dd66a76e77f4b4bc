import { expect, it, vi } from "vitest";
import { rendered } from "../rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
vi.mock("../../app/prefs", () => ({ useNow: () => 0, usePrefs: () => ({ zone: "utc" }) }));
const { labelValues, lastReading } = await import("../../api/promql");
const { objects } = await import("../../api/queries");
const { suggestions } = await import("../../api/suggestions");
const { Collected } = await import("./Collected");

it.each([
  [["*"], "Collect them on all clusters"],
  [["web"], "Collect them on web"],
])("says where the counters that it offers are read: %j", (clusters, button) => {
  const range = { from: "-1h", to: "now" };
  const { text } = rendered(
    <Collected name="jvm" subject={{}} range={range}>
      graphs
    </Collected>,
    [
      [labelValues("__name__", { match: '{__name__=~"jvm_memory_used_bytes|jvm-heap-used"}', range }), []],
      [objects("counter"), []],
      [objects("cluster"), [{ name: "shop" }, { name: "web" }]],
      [objects("node"), [{ name: "web01", cluster: "web", jvms: [{}] }]],
      [suggestions("web"), [{ id: "jvm", present: false, documents: [{ kind: "counter", clusters }] }]],
    ],
  );
  expect(text).toContain(button);
});

it("shows the last reading of a host whose samples ended before the range", () => {
  const range = { from: "-1h", to: "now" };
  const { text } = rendered(
    <Collected name="host" subject={{ node: "web01" }} range={range}>
      graphs
    </Collected>,
    [
      [labelValues("__name__", { match: '{"node_memory_MemTotal_bytes", node="web01"}', range }), []],
      [lastReading("web01"), { at: Date.now() - 8 * 3_600_000, percents: [undefined, 40.2, 70] }],
    ],
  );
  expect(text).toMatch(/The last reading was 8 h ago .* Memory 40 % · Disk 70 %/);
});
