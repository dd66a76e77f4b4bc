import { expect, it } from "vitest";
import { type Alert, runbookOf } from "./alerts";
import { covering, isActive, opened } from "./maintenance";
import { selectorOf } from "./mute";

const alert = (more: Partial<Alert>): Alert => ({
  trigger: "disk",
  state: "firing",
  summary: "/var is full",
  labels: {},
  annotations: {},
  since: "2026-01-01T00:00:00Z",
  ...more,
});

it("links only to runbooks on the web", () => {
  const urls = ["https://example.com/a", "javascript:alert(1)", "//example.com"];
  expect(urls.map((runbook_url) => runbookOf(alert({ annotations: { runbook_url } })))).toEqual([urls[0], null, null]);
});

it("leaves labels out of a mute that would break its selector", () => {
  expect(selectorOf({ alertname: "disk", mountpoint: "/var", text: "a,b=c", home: "~ops" })).toBe(
    "alertname=disk,mountpoint=/var",
  );
});

it("takes a recurring window for open only during an opening", () => {
  const always = { cron: "0 2 * * *", from: "1970-01-01T00:00:00Z", to: "9000-01-01T00:00:00Z" };
  const windows = opened(
    ["nightly", "ended"].map((name) => ({ name, ...always })),
    [{ window: "nightly", from: "2026-01-01T02:00:00Z", to: "2026-01-01T04:00:00Z" }],
  );
  const at = (time: string) => windows.map((one) => isActive(one, Date.parse(`2026-01-01T${time}:00Z`)));
  expect([...at("01:00"), ...at("03:00")]).toEqual([false, false, true, false]);
});

it("calls a host muted by labels of alerts only if all its alerts have them", () => {
  const windows = opened(
    ["zone=b", "node=web1,mountpoint=/var", "severity!=critical"].map((name) => ({ name, alert_labels: name })),
    [],
  );
  expect(covering(windows, "web", [{ name: "web1", labels: { zone: "b" } }]).map(({ name }) => name)).toEqual([
    "zone=b",
  ]);
});
