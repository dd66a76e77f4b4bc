import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { choiceOf, mistakesIn, parametersOf, stepsOf, withTarget } from "./form";

const ACTIONS = [
  { name: "tidy", type: "command", parameters: [{ name: "days", required: true }] },
  { name: "wait", type: "pause" },
  { name: "grow", type: "deploy-node", steps: [{ action: "tidy" }, { action: "tidy" }] },
] as Schemas["Action"][];

it("fills in the cluster only if there is no other", () => {
  const draft = { steps: [{ action: "tidy" }] };
  const steps = [{ action: "tidy", target: "cluster" }];
  expect(withTarget(draft, ACTIONS, ["web"])).toEqual({ cluster: "web", steps });
  expect(withTarget(draft, ACTIONS, ["web", "db"])).toEqual({ steps });
});

it("runs a further step on the same hosts, and a pause on none", () => {
  const first = { action: "tidy", target: { node: "web01" } };
  const steps = [first, { action: "wait" }];
  expect(withTarget({ steps }, ACTIONS, ["web"])).toBeNull();
  expect(withTarget({ steps: [...steps, { action: "tidy" }] }, ACTIONS, ["web"])).toEqual({ steps: [...steps, first] });
});

it("asks once for the parameters of inner steps", () => {
  expect(parametersOf("grow", ACTIONS).map(({ name }) => name)).toEqual(["days"]);
});

it("does not take a narrowed selector for all hosts", () => {
  expect([choiceOf({ nodes: ["*"] }), choiceOf({ nodes: ["*"], cluster: "web" })]).toEqual(["all", "selector"]);
});

it("finds all mistakes at once", () => {
  const found = mistakesIn(
    {
      name: "My job",
      steps: [
        { action: "tidy", target: "cluster" },
        { action: "gone", target: {} },
      ],
    },
    ACTIONS,
  );
  expect([...found.keys()]).toEqual([
    "/name",
    "/cron",
    "/cluster",
    "/steps/0/with/days",
    "/steps/1/action",
    "/steps/1/target",
  ]);
});

it("takes steps of any shape from the YAML editor", () => {
  expect(stepsOf({ steps: "tidy" } as never)).toEqual([]);
  expect(stepsOf({ steps: [null] } as never)).toEqual([{}]);
});
