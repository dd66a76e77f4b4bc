import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { allows, type Grant, grantText, isLimited, needToRead, placeOfJob, placesOfRun } from "../plane/rights";
import { cleansUp } from "../runs/runs";
import { mistakesInSteps, withTarget } from "../schedules/form";
import { mistakesInCall, switched } from "./form";
import { choicesOf, type Job, leftOutTexts } from "./jobs";
import { askedBy, lackOf, NOTHING, parametersOfJob, requestFor } from "./start";

const actions: Schemas["Action"][] = [
  {
    name: "install",
    type: "command",
    script: "x",
    parameters: [
      { name: "version", required: true },
      { name: "key", secret: true },
    ],
  },
  { name: "site", type: "ansible", project: "shop", path: "site.yml" },
  { name: "deploy", type: "fabric", tasks: ["a"], fab: "one" },
  { name: "roll", type: "fabric", tasks: ["a"], fab: "each" },
];
const release: Job = {
  name: "release",
  parameters: [{ name: "version" }, { name: "key" }],
  steps: [{ action: "install", target: "cluster" }],
};

it("asks for a value as the actions need it, unless their steps have their own", () => {
  expect(parametersOfJob(release, actions)).toMatchObject([
    { required: true, secret: false },
    { required: false, secret: true },
  ]);
  const own = { ...release, steps: [{ action: "install", with: { version: "1" } }] };
  expect(parametersOfJob(own, actions)[0]?.required).toBe(false);
  expect(parametersOfJob({ ...release, parameters: [{ name: "version", default: "1" }] }, actions)[0]?.required).toBe(
    false,
  );
});

it("offers only the choices that a step can follow", () => {
  const git = [{ name: "shop", repository: "git@example.com:shop.git" }];
  expect(askedBy(release, actions, git)).toMatchObject({
    cluster: true,
    node: false,
    ref: false,
    tags: false,
    check: false,
  });
  const site: Job = { name: "site", cluster: "web", steps: [{ action: "site", target: "node" }] };
  expect(askedBy(site, actions, git)).toMatchObject({ cluster: false, node: true, ref: true, tags: true, check: true });
  expect(askedBy(site, actions, [{ name: "shop" }]).ref).toBe(false);
  expect(askedBy({ ...site, refs: [] }, actions, git).ref).toBe(false);
});

it("names what a start lacks, and sends nothing that was not asked for", () => {
  const asked = askedBy(release, actions, []);
  const start = { ...NOTHING, values: { version: "2", key: "", gone: "x" }, ref: "main", check: true };
  expect([lackOf(asked, NOTHING), lackOf(asked, start)]).toEqual(["Enter a value for version.", "Choose the cluster."]);
  expect(requestFor(asked, { ...start, cluster: "web" })).toEqual({ with: { version: "2" }, cluster: "web" });
});

it("keeps the steps while a job is chosen, and the job while steps are", () => {
  const steps = [{ action: "install" }];
  const first = switched({ name: "a", steps }, null, []);
  expect(first.value).toEqual({ name: "a", job: "" });
  const back = switched({ name: "a", job: "release", with: { version: "1" } }, first.aside, []);
  expect(back.value).toEqual({ name: "a", steps });
  expect(switched(back.value, back.aside, []).value).toEqual({ name: "a", job: "release", with: { version: "1" } });
});

it("finds what the call of a job and the steps of a job lack", () => {
  expect([...mistakesInCall({ job: "release" }, [release], actions).keys()]).toEqual(["/cluster", "/with/version"]);
  expect([...mistakesInCall({ job: "" }, [release], actions).keys()]).toEqual(["/job"]);
  expect(mistakesInSteps({ steps: release.steps }, actions, ["version"]).size).toBe(0);
  expect([...mistakesInSteps({ steps: release.steps }, actions, []).keys()]).toEqual(["/steps/0/with/version"]);
});

it("gives no target to a stored step whose script chooses the hosts", () => {
  const fill = (action: string, fresh: number | null) =>
    withTarget({ steps: [{ action }] }, actions, [], "cluster", fresh)?.steps?.[0]?.target;
  expect([fill("deploy", null), fill("site", null), fill("deploy", 0), fill("roll", null)]).toEqual([
    undefined,
    undefined,
    "cluster",
    "cluster",
  ]);
});

it("lets a grant for a job do nothing else", () => {
  const grant: Grant = { role: "operator", jobs: ["release"] };
  const may = (...need: [Parameters<typeof allows>[1], Parameters<typeof allows>[2]]) => allows([grant], ...need);
  expect([isLimited(grant), grantText(grant)]).toEqual([true, "operator for job release"]);
  expect(may("operator", placeOfJob(release))).toBe(true);
  expect(may("operator", placesOfRun({ cluster: "web", job: "release" }, [{ node: "web01" }]))).toBe(true);
  expect(may(...needToRead("job"))).toBe(true);
  const others = [
    "everywhere",
    "somewhere",
    { cluster: "web" },
    placeOfJob({ name: "other" }),
    placesOfRun({}),
  ] as const;
  expect(others.filter((where) => may("operator", where) || may("terminals", where))).toEqual([]);
  expect(allows([{ ...grant, clusters: ["db"] }], "operator", placeOfJob({ ...release, cluster: "web" }))).toBe(false);
  expect(allows([{ role: "operator", clusters: ["db"] }], "operator", placeOfJob(release))).toBe(true);
});

it("says what a run was started with, and which hosts it left out", () => {
  expect(choicesOf({ with: { key: { set: true } }, ref: "v2", tags: [] })).toEqual(["key=(secret)", "ref v2"]);
  const hosts = ["a", "b"].map((node) => ({ node, step: 1, reason: "being removed" }));
  expect(leftOutTexts(hosts, 3, true)).toEqual(["Left out of step 2: a, b (being removed)", "Left out: 3 more hosts"]);
});

it("can cancel a run again while it cleans up", () => {
  const run = (when: string, state: string) => ({ cancel_requested: true, steps: [{ when, state }] }) as Schemas["Run"];
  expect(
    [run("finally", "running"), run("cancelled", "waiting"), run("always", "running"), run("finally", "skipped")].map(
      cleansUp,
    ),
  ).toEqual([true, true, false, false]);
});
