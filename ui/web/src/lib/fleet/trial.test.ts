import { expect, it } from "vitest";
import { trialOf } from "./trial";

const HOST = { name: "db01", cluster: "db" };

it("tries a counter on its own clusters", () => {
  expect(trialOf({ name: "load", clusters: ["web"] }, undefined, ["db", "web"])).toEqual({
    counter: { name: "load", clusters: ["web"] },
  });
});

it("tries a counter without clusters on the chosen host, or in the only cluster", () => {
  expect(trialOf({ clusters: [] }, HOST, ["db", "web"])).toEqual({
    counter: { name: "unnamed", clusters: ["db"] },
    node: "db01",
    cluster: "db",
  });
  expect(trialOf({}, undefined, ["web"])).toEqual({ counter: { name: "unnamed", clusters: ["web"] } });
});

it("does not guess among several clusters, because the script really runs", () => {
  expect(trialOf({}, undefined, ["db", "web"])).toBeNull();
});
