import { expect, it } from "vitest";
import { type Alert, runbookOf } from "./alerts";
import { concernsOf, type Known } from "./concerns";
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
  expect(selectorOf({ alertname: "disk", mountpoint: "/var", text: "a,b=c" })).toBe("alertname=disk,mountpoint=/var");
});

it("tells on Home the summaries, what is muted, built-in alerts and problems", () => {
  const state = (trigger: string, more: object) => ({ trigger, enabled: true, firings: [], subjects: [], ...more });
  const items = [
    alert({ node: "web1" }),
    alert({ node: "web2", muted_by: "work" }),
    alert({ trigger: "rscaler.rule-fails", summary: "broken fails", labels: { trigger: "broken" } }),
  ];
  const known = {
    ...{ hosts: [], checks: [], runs: [], asking: [], held: [], peers: [], scalings: [], units: {}, now: 0 },
    triggers: [{ name: "disk", expr: "a > 1" }],
    states: [
      state("disk", { state: "firing" }),
      state("broken", { problem: "it fails" }),
      state("typo", { problem: "no such metric" }),
    ],
    windows: [{ name: "work", alert_labels: "node=web2" }],
    alerts: { items, next: null },
  } as unknown as Known;
  expect(concernsOf(known).map(({ to, cause, muted }) => [to, cause, muted?.name])).toEqual([
    ["/triggers/disk", "web1: /var is full", undefined],
    ["/triggers/broken", "broken fails", undefined],
    ["/triggers/typo", "no such metric", undefined],
    ["/triggers/disk", "web2: /var is full", "work"],
  ]);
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
