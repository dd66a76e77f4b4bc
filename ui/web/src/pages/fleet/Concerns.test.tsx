import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
vi.mock("../../app/prefs", () => ({ useNow: () => 0, usePrefs: () => ({ zone: "utc" }) }));
vi.mock("./useDismissed", () => ({ useDismissed: () => ({ has: () => false }) }));
const { troubles } = await import("../../api/troubles");
const { muteWindows } = await import("../../api/mutes");
const { failedRuns, heldRuns, nodeStates, objects, peers, running, triggerStates } = await import("../../api/queries");
const { scaling } = await import("../../api/scaling");
const { steadiness } = await import("../../api/steadiness");
const { RECENT_INCIDENTS } = await import("./useConcerns");
const { servicesOn } = await import("../../api/services");
const { Concerns } = await import("./Concerns");

type Answers = NonNullable<Parameters<typeof rendered>[1]>;

const NO_ITEMS = { items: [], next: null };
const CALM: Answers = [
  [triggerStates, []],
  [RECENT_INCIDENTS, NO_ITEMS],
  [troubles, []],
  [nodeStates, []],
  [failedRuns, []],
  [running, NO_ITEMS],
  [heldRuns, NO_ITEMS],
  [objects("trigger"), [{ name: "busy" }]],
  [objects("counter"), []],
  [objects("node"), [{ name: "web1", cluster: "web" }]],
  [objects("scaling-policy"), [{ cluster: "web" }]],
  [scaling("web"), { cluster: "web", desired: 1, actual: 1, coming: 0, rules: [] }],
  [peers, []],
  [steadiness, {}],
  [muteWindows, []],
];

const home = (answers: Answers) => rendered(<Concerns clusters={1} nodes={1} />, answers).text;

it("says that all is quiet only after it has read every source of trouble", () => {
  expect(home(CALM)).toContain("All is quiet.");
  const notAwaited = CALM.filter((answer) => home(CALM.filter((other) => other !== answer)).includes("All is quiet."));
  expect(notAwaited.map(([{ queryKey }]) => queryKey)).toEqual([]);
});

it("names a mute even if nothing fires", () => {
  const mute = { name: "work", cluster: "web", from: "1960-01-01T00:00:00Z", to: "2999-01-01T00:00:00Z" };
  expect(home([...CALM, [muteWindows, [mute]]])).toContain("Muted: cluster web");
});

it.each(["redis", "redis-web", "redis-2"])(
  "has the button for a password on the row of %s, instead of a command",
  async (counter) => {
    const reason = "wants its password: rscaler services add redis cache --from web1 --password-secret SECRET";
    const place = { node: "web1", cluster: "web" };
    const trouble = {
      ...place,
      check: "checks",
      cause: "exit",
      status: "failed",
      object: `counter/${counter}`,
      message: reason,
    };
    const service = { ...place, pack: "redis", counter, server: "cache", state: "unreadable", reason };
    const answers: Answers = [...CALM, [troubles, [trouble]], [servicesOn("web1"), [service]]];
    const row = () => rendered(<Concerns clusters={1} nodes={1} />, answers).html;
    await expect.poll(row, { timeout: 4000 }).toContain("/hosts/+add-server?pack=redis&amp;server=cache&amp;node=web1");
    expect(row()).toContain("/hosts/web1?view=jvms");
    expect(row()).not.toContain("rscaler services");
  },
);
