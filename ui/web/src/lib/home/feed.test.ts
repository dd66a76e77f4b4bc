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

it("lists the adding of a host once, and a later change of its key", () => {
  const event = (type: string, at: string) => ({
    type,
    at: `2026-01-02T${at}Z`,
    object: "node",
    name: "a",
    actor: "user/ann",
  });
  const events = [
    event("host-key", "13:00:00"),
    event("updated", "12:00:02"),
    event("host-key", "12:00:01"),
    event("created", "12:00:00"),
  ];
  expect(notable(events as never)).toEqual([events[0], events[3]]);
});
