import { expect, it } from "vitest";
import { eventTone, fieldText, valueText } from "./events";

it("colours the end of a run by how it ended, whatever the command was", () => {
  const tone = (message: string) => eventTone({ type: "run-finished", message } as never);
  expect(["run 2 failed: `echo success; exit 1`", "run 3 succeeded", "run 4 was cancelled"].map(tone)).toEqual([
    "firing",
    "ok",
    "idle",
  ]);
});

it("writes a changed field as documents do, and tells an empty value from none", () => {
  expect(fieldText("/labels/a~1b")).toBe("labels.a/b");
  expect([undefined, "", false, "***", ["web"]].map(valueText)).toEqual([null, "", "false", "***", '["web"]']);
});
