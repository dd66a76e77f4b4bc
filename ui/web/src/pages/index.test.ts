import { matchRoutes } from "react-router";
import { expect, it } from "vitest";

const { MENU, PAGES } = await import(".");

it("leads from each entry of the menu to a page, and gives each a key of its own", () => {
  const routes = PAGES.flatMap((page) => page.routes.map(({ path }) => ({ path })));
  const found = PAGES.flatMap((page) => page.found ?? []);
  expect([...MENU, ...found].filter((one) => !matchRoutes(routes, one.to))).toEqual([]);
  const keys = MENU.flatMap((entry) => [...(entry.key ?? "")]);
  expect(keys).toEqual([...new Set(keys)]);
});

it("has six entries, and each other page as a tab of one of them", () => {
  const entries = MENU.filter((one) => !one.tabOf).map(({ to }) => to);
  expect(entries).toEqual(["/", "/alerts", "/dashboards", "/jobs", "/runs", "/peers"]);
  expect(MENU.filter(({ tabOf }) => tabOf && !entries.includes(tabOf))).toEqual([]);
});
