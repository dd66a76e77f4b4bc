import { expect, it } from "vitest";
import { rendered } from "../rendered";

const { settings } = await import("../../api/queries");
const { Notified } = await import("./Notified");

it("says that a route keeps messages from a receiver", () => {
  const { text } = rendered(<Notified notify={["pager", "chat"]} />, [
    [settings, { notify: [], routes: { pager: "severity=critical" } }],
  ]);
  expect(text).toMatch(/pager \(only with severity=critical\) , chat $/);
});
