import { matchRoutes } from "react-router";
import { expect, it } from "vitest";
import { MOVED, movedTo, placePage } from "../lib/navigation/moved";

const { MENU, PAGES } = await import(".");

it("leads from each entry of the menu to a page, and gives each a key of its own", () => {
  const routes = PAGES.flatMap((page) => page.routes.map(({ path }) => ({ path })));
  const found = PAGES.flatMap((page) => page.found ?? []);
  expect([...MENU, ...found].filter((one) => !matchRoutes(routes, one.to))).toEqual([]);
  const keys = MENU.flatMap((entry) => [...(entry.key ?? "")]);
  expect(keys).toEqual([...new Set(keys)]);
});

it.each([
  ["/hosts?cluster=web&sort=-CPU", "/?cluster=web&sort=-CPU"],
  ["/admin/nodes", "/"],
  ["/clusters", "/"],
  ["/scaling", "/"],
  ["/incidents?trigger=busy", "/alerts?trigger=busy"],
  ["/admin/triggers", "/triggers"],
  ["/admin/jobs", "/jobs?kind=job"],
  ["/schedules", "/jobs?kind=schedule"],
  ["/admin/schedules", "/jobs?kind=schedule"],
  ["/actions?search=tidy", "/jobs?kind=action&search=tidy"],
  ["/tasks", "/runs"],
  ["/tasks?action=tidy", "/runs?action=tidy"],
  ["/tasks?run=7&node=web01", "/runs/7?view=tasks&node=web01"],
  ["/tasks?node=web01&state=lost", "/hosts/web01?view=history&state=lost"],
  ["/tasks?peer=2", "/peers?view=tasks&peer=2"],
  ["/dashboards/built-in/host?var-cluster=web&var-node=web01&from=-6h", "/hosts/web01?from=-6h"],
  ["/dashboards/built-in/cluster?var-cluster=web", "/clusters/web"],
  ["/monitor?cluster=web&from=-6h", "/clusters/web?from=-6h"],
  ["/monitor?cluster=web&node=web01", "/hosts/web01"],
  ["/monitor?node=web01&jvm=shop&from=-6h", "/nodes/web01/jvms/shop?view=graphs&from=-6h"],
])("leads from the old address %s to the page %s", (old, now) => {
  const [path = "", search = ""] = old.split("?");
  expect(movedTo(MOVED[path] ?? placePage, search)).toBe(now);
  const routes = PAGES.flatMap((page) => page.routes.map(({ path }) => ({ path })));
  const routeOf = (address: string) => matchRoutes(routes, address)?.[0]?.route.path;
  expect(routeOf(old)).toBe(path);
  expect([undefined, ...Object.keys(MOVED)]).not.toContain(routeOf(now));
});

it("has six entries, and each other page as a tab of one of them", () => {
  const entries = MENU.filter((one) => !one.tabOf).map(({ to }) => to);
  expect(entries).toEqual(["/", "/alerts", "/dashboards", "/jobs", "/runs", "/peers"]);
  expect(MENU.filter(({ tabOf }) => tabOf && !entries.includes(tabOf))).toEqual([]);
});
