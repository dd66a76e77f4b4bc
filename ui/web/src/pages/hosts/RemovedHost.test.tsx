import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../components/hosts/HostGraphs", () => ({}));
vi.mock("../../components/graph/PlaceGraphs", () => ({}));
const { hostHistory } = await import("../../api/history");
const { CHANGES_SHOWN, formerHosts, RemovedHost } = await import("./RemovedHost");

const page = (former: object[], items: object[] = []) =>
  rendered(<RemovedHost name="web-1" />, [
    [formerHosts("web-1"), former],
    [hostHistory("web-1", CHANGES_SHOWN), { pages: [{ items }], pageParams: [""] }],
  ]).text;

it("tells a removed host from one that never existed", () => {
  const removed = page([{ name: "web-1", number: 1, joined: "2026-01-01T00:00:00Z", left: "2026-01-02T00:00:00Z" }]);
  expect(removed).toContain("web-1 removed");
  expect(removed).not.toContain("no such host");
  expect(page([])).toContain("There is no such host");
});

it("shows the history of a removed host that has no samples", () => {
  const at = "2026-01-01T00:00:00Z";
  const run = { at, first: at, count: 1, type: "run", title: "Tidy", state: "failed", not_started: true };
  expect(page([], [run])).toMatch(/web-1 removed.*Tidy.*could not start/);
});
