import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true }));
vi.mock("../../app/prefs", () => ({ useNow: () => Date.now(), usePrefs: () => ({ zone: "utc" }) }));
const { muteWindows } = await import("../../api/mutes");
const { triggerStates } = await import("../../api/queries");
const { Health } = await import("./Health");

it.each([
  ["busy", true],
  ["other", false],
])("says beside a firing trigger if its steps are muted: a mute of %s", (trigger, isMuted) => {
  const { text } = rendered(
    <Health node={{ name: "web01", cluster: "web" } as never} stand={undefined} seesTriggers />,
    [
      [triggerStates, [{ trigger: "busy", enabled: true, subjects: [{ node: "web01", state: "firing" }] }]],
      [muteWindows, [{ name: "m", trigger, only: "steps", from: "2020-01-01T00:00:00Z", to: "2999-01-01T00:00:00Z" }]],
    ],
  );
  expect(text).toContain("busy: firing");
  expect(text.includes("steps muted")).toBe(isMuted);
});

it("says why a host is out of service, and which release it has", () => {
  const stand = {
    state: "ok",
    counters: 1,
    out_of_service: [{ reason: "cordoned", detail: "cordoned by ada: a `node` disk" }],
    releases: [{ job: "release", run: 7, values: "version=1", whole: true, current: false }],
  };
  const { text } = rendered(
    <Health node={{ name: "web01", cluster: "web" } as never} stand={stand as never} seesTriggers />,
    [],
  );
  expect(text).toMatch(/cordoned\s+cordoned by ada: a `node` disk/);
  expect(text).toMatch(/release\s+version=1\s+not current/);
});
