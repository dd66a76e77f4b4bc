import { expect, it } from "vitest";
import { filterOf } from "./search";

it("leaves scaling and messages out only while nothing is searched for", () => {
  expect(filterOf({}, "utc")).toEqual({ cause: "person,trigger,execute,schedule,webhook" });
  expect(filterOf({ search: " shop-2 " }, "utc")).toEqual({ text: "shop-2" });
  expect(filterOf({ cause: "all" }, "utc")).toEqual({});
});

it("takes both days whole", () => {
  expect(filterOf({ from: "2026-03-01", to: "2026-03-01" }, "utc")).toEqual({
    from: "2026-03-01T00:00:00.000Z",
    to: "2026-03-01T23:59:59.999Z",
  });
});

it("does not drop a date that it cannot read", () => {
  expect(filterOf({ from: "soon" }, "utc")).toEqual({ from: "soon" });
});
