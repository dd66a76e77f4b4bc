import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
const { objects, settings } = await import("../../api/queries");
const { Notifications } = await import("./Notifications");

const page = (notify: string[]) =>
  rendered(<Notifications />, [
    [objects("action"), [{ name: "slack", type: "webhook", format: "slack" }]],
    [objects("trigger"), [{ name: "host-down" }]],
    [objects("scaling-policy"), [{ name: "web", cluster: "web" }]],
    [settings, { notify }],
  ]).text;

it("offers to make a receiver the default while triggers reach nobody", () => {
  expect(page([])).toMatch(/nobody is notified about host-down, the scaling of web\..*Make slack the default/);
  expect(page(["slack"])).not.toContain("Make slack the default");
});
