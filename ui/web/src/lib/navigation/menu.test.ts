import { expect, it } from "vitest";
import { placeOf, tabsAt } from "./menu";

const PLACES = [
  { to: "/" },
  { to: "/hosts", under: ["/nodes"] },
  { to: "/admin" },
  { to: "/admin/users", under: ["/admin/tokens"] },
  { to: "/outputs" },
];

it("marks the entry that a page lies under, and no other", () => {
  const of = (path: string) => placeOf(PLACES, path)?.to;
  expect(["/", "/hosts/web01", "/nodes/web01/jvms/shop", "/hostsx"].map(of)).toEqual([
    "/",
    "/hosts",
    "/hosts",
    undefined,
  ]);
  expect(["/admin/tokens/ci", "/admin/users", "/admin/files"].map(of)).toEqual([
    "/admin/users",
    "/admin/users",
    "/admin",
  ]);
});

it("has the same tabs on the page of an entry and on those of its tabs, but none further down", () => {
  const places = [{ to: "/clusters", tabOf: "/hosts" }, { to: "/hosts" }, { to: "/runs" }];
  const tabs = ["/hosts", "/clusters", "/hosts/web01"].map((path) => tabsAt(places, path).map(({ to }) => to));
  expect(tabs).toEqual([["/hosts", "/clusters"], ["/hosts", "/clusters"], []]);
});
