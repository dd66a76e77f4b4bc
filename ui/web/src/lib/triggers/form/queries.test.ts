import { expect, it } from "vitest";
import type { Document } from "../../../api/kinds";
import { ANY, documentsOf, ownQueries, placeIn } from "./queries";

const DOWN = { expr: "up == 0 # gone", unit: "", isAny: true };
const TRIGGER = { name: "web-down", cluster: "web", when: [{ counter: "load" }, { counter: "new", ...ANY }] };
const queries = new Map(Object.entries({ unused: DOWN, new: DOWN }));
const documents = documentsOf(TRIGGER, undefined, queries, ["alert_web_down"]) as [Document, Document];

it("saves an expression as a new counter with a default, so that the trigger recovers", () => {
  expect(documents).toMatchObject([
    { kind: "trigger", version: 0, when: [{ counter: "load" }, { counter: "alert_web_down_2" }] },
    { name: "alert_web_down_2", version: 0, query: "count without () (\nup == 0 # gone\n)", default: 0 },
  ]);
});

it("reads its own counter back as it was typed, and keeps its other fields", () => {
  const [trigger, counter] = documents;
  const own = ownQueries(trigger, [{ ...counter, version: 4, interval: "1m" }]);
  expect(own.get(counter.name)).toMatchObject(DOWN);
  expect(documentsOf(trigger, 2, own, [counter.name])[1]).toEqual({ ...counter, version: 4, interval: "1m" });
  expect(ownQueries({ ...trigger, name: "copy" }, [counter]).size).toBe(0);
});

it("shows an error in a counter at its condition", () => {
  expect(["/0/for", "/1/query", ""].map((one) => placeIn(documents, one))).toEqual(["/for", "/when/1/counter", ""]);
});
