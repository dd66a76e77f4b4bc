import { expect, it, vi } from "vitest";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { releasePlan, releases } from "../../api/releases";
import { rendered } from "../../components/rendered";
import { RollbackForm } from "./ReleaseForms";
import { Releases } from "./Releases";

vi.mock("../../api/rights", () => ({ useRights: () => () => true }));

function entry(number: number, state: Schemas["ReleaseState"]): Schemas["ReleaseEntry"] {
  return {
    number,
    state,
    job: "ship",
    run: number,
    at: "2026-03-01T12:00:00Z",
    with: { version: `1.${number}` },
    hosts: 0,
    unconfirmed: 0,
  };
}

it("offers to promote the wanted release, and to go back only to one that was complete", () => {
  const entries = [
    { ...entry(3, "failed"), unconfirmed: 1 },
    { ...entry(2, "wanted"), hosts: 3, open_runs: [9] },
    { ...entry(1, "superseded"), missing: ["file `app`"] },
  ];
  const { text } = rendered(<Releases name="web" />, [
    [releases("web"), entries],
    [objects("job"), [{ name: "ship", steps: [] }]],
  ]);
  expect(text).toContain("3 failed ship version=1.3 0 (+1 unconfirmed)");
  expect(text).toContain("It has lost file app");
  expect(text.match(/(Promote|Roll back to) \d/g)).toEqual(["Roll back to 2", "Promote 2", "Roll back to 1"]);
  expect(text).toMatch(/Under way: #?9/);
});

it("shows what a rollback installs, cancels and leaves out", () => {
  const release = entry(1, "superseded");
  const plan = {
    release,
    with: release.with,
    plan: { steps: [], open_runs: [] },
    cancels: [7],
    not_repeated: ["migrate"],
  };
  const { text } = rendered(<RollbackForm cluster="web" onCancel={() => undefined} />, [
    [releasePlan("web", {}), plan],
  ]);
  expect(text).toContain("web gets release 1 of the job ship: version=1.1");
  expect(text).toMatch(/first cancels run #?7/);
  expect(text).toContain("Neither repeated nor undone: migrate");
});

it("shows outcomes, and no release with one in green", () => {
  const entries = [
    { ...entry(3, "wanted"), outcome: "succeeded; the version is unconfirmed on web03", unrecorded: ["file `app`"] },
    { ...entry(2, "failed"), outcome: "failed, rolled back" },
  ];
  const { text, html } = rendered(<Releases name="web" />, [[releases("web"), entries]]);
  expect(text).toContain("3 wanted succeeded; the version is unconfirmed on web03 ship");
  expect(text).toContain("2 failed, rolled back ship");
  expect(text).toContain("a rollback works only until this changes: file app");
  expect(html).not.toContain("tone-ok");
});

it("shows the values of a rollback beside the present ones", () => {
  const release = entry(1, "superseded");
  const plan = { steps: [], open_runs: [] };
  const planned = { release, with: release.with, present: { version: "1.2" }, plan, cancels: [], not_repeated: [] };
  const { text } = rendered(<RollbackForm cluster="web" onCancel={() => undefined} />, [
    [releasePlan("web", {}), planned],
  ]);
  expect(text).toContain("Parameter Now Afterwards version 1.2 1.1");
});
