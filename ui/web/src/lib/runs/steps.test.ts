import { expect, it } from "vitest";
import { approvalText, optionsOf, targetText, typedSecrets, valuesOf } from "./steps";

it("says which hosts a selector chooses", () => {
  expect(targetText({ labels: "role=db" }, "web")).toBe("hosts with role=db");
  expect(targetText({ cluster: "db", nodes: ["a*", "b"] }, "web")).toBe("hosts of db named a* or b");
  expect(targetText({}, "web")).toBe("all hosts");
  expect(targetText("other-nodes", "web")).toBe("all hosts of web except the host that fired");
});

it("names the options of a step, and none that it does not have", () => {
  expect(optionsOf({ action: "a", on_failure: "stop" })).toEqual([]);
  expect(optionsOf({ action: "a", with: { v: "1", key: { secret: "k" } }, when: "failed", approve: true })).toEqual([
    "v=1",
    "key={secret: k}",
    "only after a failure",
    "needs the approval of an operator",
  ]);
});

it("says who decided", () => {
  expect(approvalText({ approval: { by: "user/ada", approved: false } } as never)).toBe("rejected by ada");
  expect(approvalText({ state: "waiting" } as never)).toBeNull();
});

it("asks again only for secrets that were typed, each once", () => {
  const steps = [{ with: { a: { set: true }, b: { secret: "b" }, c: "1" } }, { with: { a: { set: true } } }, {}];
  expect(typedSecrets({ steps } as never)).toEqual(["a"]);
});

it("adds the defaults of parameters that are not given", () => {
  const parameters = [{ name: "v", default: "0" }, { name: "stage", default: "test" }, { name: "note" }];
  expect(valuesOf({ v: "1" }, parameters)).toEqual(["v=1", "stage=test (default)"]);
});
