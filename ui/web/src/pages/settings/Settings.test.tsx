import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true }));
vi.mock("../../app/prefs", () => ({ usePrefs: () => ({ zone: "utc" }) }));
vi.mock("../../components/editor/Unsaved", () => ({ Unsaved: () => null }));
const { settings } = await import("../../api/queries");
const { SettingsPage } = await import("./Settings");

it("offers no text field for settings that are maps", () => {
  const stored = { keep_raw: "15d", routes: { pager: "severity=critical" }, external_labels: { site: "a" } };
  const { html } = rendered(<SettingsPage />, [[settings, stored]]);
  expect(html).toContain('value="15d"');
  expect(html).not.toContain("[object Object]");
});
