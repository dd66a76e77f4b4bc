import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { mainCounter, unitsOf } from "./fleet";

const counter = (name: string, clusters: string[], unit = "") => ({ name, clusters, unit }) as Schemas["Counter"];

it("shows the load of a cluster, or what its first trigger watches", () => {
  const counters = [counter("disk", ["*"]), counter("orders", ["web"]), counter("load1", ["db"], "load")];
  const triggers = [{ cluster: "web", when: [{ counter: "orders" }] }] as Schemas["Trigger"][];
  expect(mainCounter("db", counters, triggers)?.name).toBe("load1");
  expect(mainCounter("web", counters, triggers)?.name).toBe("orders");
  expect(mainCounter("db", counters, triggers, "disk")?.name).toBe("disk");
  expect(mainCounter("db", counters, triggers, "gone")?.name).toBe("load1");
  expect(mainCounter("mail", counters, triggers)?.name).toBe("disk");
});

it("never shows a counter with labels, which has no graph", () => {
  const linux = { ...counter("linux", ["*"], "load"), type: "linux" } as Schemas["Counter"];
  expect(mainCounter("web", [linux], [], "linux")).toBeUndefined();
  expect(mainCounter("web", [linux, counter("cpu", ["web"])], [])?.name).toBe("cpu");
});

it("has a unit for each counter, even if it is empty", () => {
  expect(unitsOf([{ name: "heap", unit: "bytes" }, { name: "up" }] as Schemas["Counter"][])).toEqual({
    heap: "bytes",
    up: "",
  });
});
