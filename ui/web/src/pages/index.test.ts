import { matchRoutes } from "react-router";
import { expect, it, vi } from "vitest";

vi.stubGlobal("location", { hash: "", origin: "http://here", hostname: "here", pathname: "/", search: "" });
const { MENU, PAGES } = await import(".");

it("leads from each entry of the menu to a page, and gives each a key of its own", () => {
  const routes = PAGES.flatMap((page) => page.routes.map(({ path }) => ({ path })));
  const found = PAGES.flatMap((page) => page.found ?? []);
  expect([...MENU, ...found].filter((one) => !matchRoutes(routes, one.to))).toEqual([]);
  const keys = MENU.flatMap((entry) => [...(entry.key ?? "")]);
  expect(keys).toEqual([...new Set(keys)]);
});

it("has a page at the address above that of a cluster", () => {
  expect(PAGES.flatMap((page) => page.routes.map(({ path }) => path))).toContain("/clusters");
});

it("has six entries, and each other page as a tab of one of them", () => {
  const entries = MENU.filter((one) => !one.tabOf).map(({ to }) => to);
  expect(entries).toEqual(["/", "/alerts", "/dashboards", "/jobs", "/runs", "/peers"]);
  expect(MENU.filter(({ tabOf }) => tabOf && !entries.includes(tabOf))).toEqual([]);
});
