import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../components/hosts/HostGraphs", () => ({}));
vi.mock("../../components/graph/PlaceGraphs", () => ({}));
const { formerHosts, RemovedHost } = await import("./RemovedHost");

const page = (former: object[]) => rendered(<RemovedHost name="web-1" />, [[formerHosts("web-1"), former]]).text;

it("tells a removed host from one that never existed", () => {
  const removed = page([{ name: "web-1", number: 1, joined: "2026-01-01T00:00:00Z", left: "2026-01-02T00:00:00Z" }]);
  expect(removed).toContain("web-1 removed");
  expect(removed).not.toContain("no such host");
  expect(page([])).toContain("There is no such host");
});
