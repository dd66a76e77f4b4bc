import { expect, it } from "vitest";
import { notable } from "./feed";

it("keeps failures, what people started and the last change of size", () => {
  const events = [
    ["run-finished", "run 8 failed: exit 1"],
    ["run-started", "run 8", "user/ann"],
    ["run-finished", "run 7 succeeded"],
    ["run-started", "run 7"],
    ["scaled", "3 hosts"],
    ["machine", "shop-3 is in service"],
    ["scaled", "2 hosts"],
  ].map(([type, message, actor = "system"]) => ({ type, message, actor, name: "shop" }));
  expect(notable(events as never).map(({ message }) => message)).toEqual(["run 8 failed: exit 1", "run 8", "3 hosts"]);
});
