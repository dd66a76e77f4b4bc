import { expect, it } from "vitest";
import { filterOf } from "./search";

const USUAL = "person,trigger,execute,schedule,webhook";

it("leaves scaling out while nothing is searched for, and messages unless they are asked for", () => {
  expect(filterOf({}, "utc")).toEqual({ cause: USUAL });
  expect(filterOf({ search: " shop-2 " }, "utc")).toEqual({ text: "shop-2", cause: `${USUAL},scaling` });
  expect(filterOf({ cause: "all" }, "utc")).toEqual({ cause: `${USUAL},scaling` });
  expect(filterOf({ cause: "notification" }, "utc")).toEqual({ cause: "notification" });
});

it("takes both days whole", () => {
  expect(filterOf({ from: "2026-03-01", to: "2026-03-01" }, "utc")).toMatchObject({
    from: "2026-03-01T00:00:00.000Z",
    to: "2026-03-01T23:59:59.999Z",
  });
});

it("does not drop a date that it cannot read", () => {
  expect(filterOf({ from: "soon" }, "utc")).toMatchObject({ from: "soon" });
});
