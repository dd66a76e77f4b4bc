import { expect, it, vi } from "vitest";
import { rendered } from "../rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
const { objects } = await import("../../api/queries");
const { AddToDashboard } = await import("./AddToDashboard");

it("chooses no dashboard from a list that was read before it was opened", () => {
  const { text, html } = rendered(
    <AddToDashboard opened panel={{ type: "graph" }} range={{ from: "-1h", to: "now" }} onClose={() => {}} />,
    [[objects("dashboard"), []]],
  );
  expect(text).toContain("Add to a dashboard");
  expect(text).not.toContain("Title of the new dashboard");
  expect(html).toContain("Loading");
});
