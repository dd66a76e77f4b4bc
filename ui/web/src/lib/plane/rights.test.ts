import { expect, it } from "vitest";
import type { Kind } from "../../api/kinds";
import {
  actorOf,
  allows,
  type Fleet,
  type Grant,
  grantsIn,
  grantText,
  holdersOf,
  needToChange,
  needToRead,
  personOf,
  placeOfJob,
  placesOfRun,
  rolesOf,
  unseenTriggersText,
  type Where,
} from "./rights";

const FLEET: Fleet = {
  clusters: new Map([
    ["web", { labels: { team: "shop", zone: "a" } }],
    ["db", {}],
  ]),
  nodes: new Map([
    ["web01", { cluster: "web", labels: { zone: "b" } }],
    ["db01", { cluster: "db", labels: { zone: "b" } }],
  ]),
};

const PLACES: Record<string, Where> = {
  everywhere: "everywhere",
  somewhere: "somewhere",
  web: { cluster: "web" },
  db: { cluster: "db" },
  web01: { node: "web01" },
  db01: { node: "db01" },
  both: [{ node: "web01" }, { node: "db01" }],
  gone: { node: "gone" },
  none: [],
};

it.each<[Partial<Grant>, string]>([
  [{}, "everywhere somewhere web db web01 db01 both gone none"],
  [{ clusters: ["web"] }, "somewhere web web01"],
  [{ labels: "zone=b" }, "somewhere web01 db01 both"],
  [{ labels: "zone=a" }, "somewhere web web01"],
  [{ labels: "team=shop,zone=b" }, "somewhere web01"],
  [{ clusters: ["db"], labels: "zone=b" }, "somewhere db01"],
])("lets an operator limited to %j act: %s", (limits, expected) => {
  const grants: Grant[] = [{ role: "viewer" }, { role: "operator", ...limits }];
  const allowed = Object.entries(PLACES).filter(([, where]) => allows(grants, "operator", where, FLEET));
  expect(allowed.map(([name]) => name).join(" ")).toBe(expected);
});

it.each<[Grant, string]>([
  [{ role: "viewer" }, "viewer"],
  [{ role: "viewer", terminals: true }, "viewer terminals"],
  [{ role: "operator" }, "viewer operator terminals"],
  [{ role: "operator", terminals: false, secrets: true }, "viewer operator secrets"],
  [{ role: "admin" }, "viewer operator admin terminals secrets"],
])("gives %j the rights: %s", (grant, expected) => {
  const rights = ["viewer", "operator", "admin", "terminals", "secrets"] as const;
  expect(rights.filter((right) => allows([grant], right, "everywhere")).join(" ")).toBe(expected);
});

it.each<[Kind, object | undefined, boolean]>([
  ["trigger", undefined, true],
  ["trigger", { cluster: "web" }, true],
  ["trigger", { cluster: "db" }, false],
  ["node", { name: "web01" }, true],
  ["counter", { clusters: ["web"] }, true],
  ["counter", { clusters: ["web", "db"] }, false],
  ["counter", { clusters: ["*"] }, false],
  ["secret", { labels: { cluster: "web" } }, true],
  ["secret", {}, false],
  ["ssh-profile", { labels: { cluster: "web" } }, false],
  ["action", undefined, false],
  ["user", undefined, false],
])("lets an admin of web change a %s %j: %s", (kind, fields, expected) => {
  const need = needToChange(kind, fields && { name: "one", ...fields });
  expect(allows([{ role: "admin", clusters: ["web"] }], ...need, FLEET)).toBe(expected);
});

it("lets an operator mute, and shows users only to viewers of everything", () => {
  const grants: Grant[] = [{ role: "operator", clusters: ["web"] }];
  const mayMute = (node: string) => allows(grants, ...needToChange("maintenance-window", { name: "w", node }), FLEET);
  expect(["web01", "db01"].map(mayMute)).toEqual([true, false]);
  expect((["action", "user"] as const).map((kind) => allows(grants, ...needToRead(kind)))).toEqual([true, false]);
});

it("places a run by its tasks, and a host that is gone by the cluster of the run", () => {
  const may = (where: Where) => allows([{ role: "operator", clusters: ["web"] }], "operator", where, FLEET);
  expect(may(placesOfRun({}, [{ node: "web01" }, { node: "db01" }]))).toBe(false);
  expect(may(placesOfRun({ cluster: "web" }, [{ node: "gone" }]))).toBe(true);
  expect(may(placesOfRun({ cluster: "db" }))).toBe(false);
  expect(may(placesOfRun({}))).toBe(true);
});

it("says roles and people in words", () => {
  const grants = [{ role: "operator", clusters: ["web", "db"], labels: "zone=b", terminals: false, secrets: false }];
  expect(grantsIn({ name: "ada", role: "viewer", terminals: true, grants }).map(grantText)).toEqual([
    "viewer of everything, with terminals",
    "operator of web, db where zone=b, without terminals",
  ]);
  expect(["user/ada", "oidc/corp/eu/ada", "system"].map(personOf)).toEqual(["ada", "eu/ada", "system"]);
});

it("lets an operator of some labels mute only selectors that include them", () => {
  const grants: Grant[] = [{ role: "operator", labels: "zone=b" }];
  const mayMute = (node_labels: string) =>
    allows(grants, ...needToChange("maintenance-window", { name: "w", node_labels }));
  expect(["zone=b", "role=db,zone=b", "role=db", "zone!=b"].map(mayMute)).toEqual([true, true, false, false]);
});

it("says whose triggers are hidden", () => {
  const text = (...seen: string[]) => unseenTriggersText(["db", "web"], (cluster) => seen.includes(cluster));
  expect(text()).toBe("Triggers can't be seen with your role.");
  expect(text("web")).toBe("Triggers of db can't be seen with your role.");
  expect(text("db", "web")).toBeNull();
});

it("takes a plain name for that of a user", () => {
  const actors = ["user/wanda", "token/ci", "oidc/corp/olga", "system", ""];
  expect([" wanda ", ...actors].map(actorOf)).toEqual(["user/wanda", ...actors]);
});

it("lists the roles that come from groups after one's own", () => {
  const groups = [
    { name: "ops", role: "operator" },
    { name: "root", role: "admin" },
  ];
  expect(rolesOf({ name: "wanda", role: "viewer", groups: ["ops"] }, groups)).toEqual([
    { text: "viewer of everything", group: null },
    { text: "operator of everything", group: "ops" },
  ]);
});

it("names who may run a job, and why", () => {
  const operator = (name: string, limits: object) => ({ name, grants: [{ role: "operator", ...limits }] });
  const all = {
    user: [
      { name: "ada", role: "admin" },
      { name: "vera", role: "viewer" },
      { name: "sam", role: "viewer", groups: ["shop"] },
      operator("dora", { clusters: ["db"] }),
    ],
    group: [operator("shop", { labels: "team=shop" })],
    token: [
      operator("ci", { jobs: ["release"] }),
      operator("other", { jobs: ["patch"] }),
      { name: "old", role: "admin", expires: "2020-01-01T00:00:00Z" },
    ],
  };
  const holders = holdersOf(all, ["operator", placeOfJob({ name: "release", cluster: "web" })], FLEET);
  expect(holders.map(({ kind, name, why }) => `${kind} ${name}: ${why}`)).toEqual([
    "user sam: in group shop",
    "group shop: operator where team=shop",
    "token ci: operator for job release",
    "user ada: admin of everything",
  ]);
});
