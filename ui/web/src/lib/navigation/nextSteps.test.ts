import { expect, it } from "vitest";
import { nextSteps } from "./nextSteps";

it("offers a trigger only for a counter that triggers can read", () => {
  const places = (type: string) => nextSteps("counter", { name: "load", type, clusters: ["*"] }).map(({ to }) => to);
  expect(places("ssh")).toContain("/admin/triggers/+new?counter=load");
  expect(places("linux")).toEqual(["/monitor", "/admin/counters/+new"]);
});
