import { expect, it } from "vitest";
import type { Labelled } from "./maintenance";
import { muteName, type Scope, selectorIn } from "./mute";

const BUSY: Scope = { field: "trigger", value: "busy" };

it("names windows as the command line does", () => {
  expect(muteName(BUSY)).toBe("mute-trigger-busy");
  expect(muteName({ field: "node", value: "web01" })).toBe("mute-node-web01");
  expect(muteName({ field: "node_labels", value: "zone=b" })).toBe("mute-848463b4a9a3");
  expect(muteName({ field: "node", value: "x".repeat(53) })).toHaveLength(63);
  expect(muteName({ field: "node", value: "x".repeat(54) })).toMatch(/^mute-[0-9a-f]{12}$/);
});

it("takes a filter for a selector only if it consists of whole labels", () => {
  const nodes: Labelled[] = [{ name: "db01", labels: { zone: "b", role: "db" } }, { name: "web01" }];
  expect(selectorIn(" zone=b  role=db", nodes)).toBe("zone=b,role=db");
  for (const typed of ["", "db01", "zone=", "role=d", "Zone=b", "zone=b db01"]) {
    expect(selectorIn(typed, nodes)).toBeNull();
  }
});
