import type { ReactNode } from "react";
import { expect, it, vi } from "vitest";
import { allows, type Grant, type Right, type Where } from "../../lib/plane/rights";
import { rendered } from "../rendered";

let grants: Grant[] = [];
vi.mock("../../api/rights", () => ({
  useRights:
    () =>
    (right: Right, where: Where = "everywhere") =>
      allows(grants, right, where),
}));
vi.mock("@mantine/core", async (original) => {
  const Open = ({ children }: { children: ReactNode }) => <p>{children}</p>;
  return { ...(await original<object>()), Menu: Object.assign(Open, { Target: Open, Dropdown: Open, Item: Open }) };
});
const { AddMenu } = await import("./AddMenu");

it.each([
  [{ role: "admin" }, "web", "Add Add hosts Add a JVM Add a website Add a database Set up scaling"],
  [{ role: "admin", clusters: ["web"] }, undefined, "Add Add a host Add a database"],
  [{ role: "admin", clusters: ["web"] }, "db", ""],
  [{ role: "operator" }, undefined, ""],
])("offers only what %j may add to %s", (grant, cluster, offered) => {
  grants = [grant as Grant];
  expect(rendered(<AddMenu cluster={cluster} />).text.trim()).toBe(offered);
});
