import type { Page } from "@playwright/test";
import { accessible, ask, expect, hoverUntil, logIn, shot, test, visit } from "./fixture";

/** Its name needs quotes in PromQL. */
const METRIC = "explore.queue-length";
const SERIES = `{"${METRIC}"}`;

test.beforeAll(async () => {
  expect(
    (await ask("PUT", `counters/${METRIC}`, { name: METRIC, type: "push", interval: "1m", clusters: ["web"] }, 0)).ok,
  ).toBe(true);
  const now = Date.now();
  const samples = [1442, 1441, 2, 1].flatMap((minutes) =>
    Array.from({ length: 210 }, (_, at) => ({
      counter: METRIC,
      node: `web0${at % 2}`,
      instance: `q${at}`,
      t: now - minutes * 60_000,
      v: minutes > 2 ? 1 : at,
    })),
  );
  expect((await ask("POST", "samples", { samples }, 0)).ok).toBe(true);
});

test.afterAll(async () => {
  await ask("DELETE", `counters/${METRIC}`, undefined, 0);
});

async function choose(page: Page, field: string, option: string): Promise<void> {
  await page.getByRole("combobox", { name: field, exact: true }).click();
  await page.getByRole("option", { name: option, exact: true }).click();
}

test("a query is built from choices and compared with yesterday, and the address keeps all of it", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?q=&from=-15m");
  const legend = page.locator(".legend button");
  await page.getByRole("combobox", { name: "Metric" }).fill("length explore");
  await page.getByRole("option", { name: METRIC }).click();
  await expect(page.getByText("Only the 200 series with the highest peaks")).toBeVisible();
  await choose(page, "Stacking", "Stacked");
  await expect(page.getByText("Only the first 200 series are drawn.")).toBeVisible();
  await choose(page, "Stacking", "Lines");
  await choose(page, "Keep", "Top five");
  await expect(legend).toHaveText([/q206/, /q208/, /q205/, /q207/, /q209/]);
  await choose(page, "Combine", "Max");
  await choose(page, "By", "host");
  await page.keyboard.press("Escape");
  await choose(page, "Compare", "Beside a day ago");
  await expect(legend).toHaveText(["web00208", "web00, 1 d ago1", "web01209", "web01, 1 d ago1"]);

  const plot = page.locator(".u-over");
  const position = { x: ((await plot.boundingBox())?.width ?? 0) - 5, y: 2 };
  await hoverUntil(plot, page.getByRole("tooltip").locator(".nearest"), /^web01209$/, { position });
  await legend.first().click();
  await expect(page).toHaveURL(/only=web00/);
  await page.reload();
  await expect(page.getByRole("combobox", { name: "Keep" })).toHaveValue("Top five");
  await expect(page.locator('.legend [aria-pressed="false"]')).toHaveCount(3);
  await expect(page.getByText("Alert on this")).toHaveCount(0);
  await accessible(page);
});

test("PromQL is completed, a wrong query leaves the others drawn, and a graph leads on", async ({
  page,
  complaints,
}) => {
  await logIn(page, "ada", 0, "/monitor?q=vector(7)&legend=<b>seven");
  const legend = page.locator(".legend button");
  await page.getByRole("button", { name: "Add query" }).click();
  const second = page.getByRole("group", { name: "Query B" });
  await second.getByText("PromQL").click();
  const input = second.getByRole("textbox", { name: "Expression" });
  await input.pressSequentially("count(explore");
  await page.getByRole("option", { name: METRIC }).click();
  await input.press("Enter");
  await expect(legend).toHaveText(["<b>seven7", `B: count(${SERIES})210`]);

  await input.fill("rate(1)");
  await second.getByRole("button", { name: "Run query" }).click();
  await expect(page.getByRole("alert")).toContainText("B: ");
  await expect(legend).toHaveCount(1);
  await accessible(page);
  await page.goBack();
  await expect(input).toHaveText(`count(${SERIES})`);
  expect(complaints.splice(0).filter((text) => !text.includes("status of 400"))).toEqual([]);
  await page.getByRole("button", { name: "Alert on this" }).click();
  await expect(page.getByRole("menuitem").first()).toHaveAttribute("href", /triggers\/\+new\?query=vector/);

  await visit(page, `/monitor?cluster=web&counter=${METRIC}`);
  await expect(page.getByText("Only the 200 series with the highest peaks")).toBeVisible();
  await page.getByRole("button", { name: `Menu of ${METRIC}` }).click();
  await expect(page.getByRole("menuitem", { name: "Alert on this" })).toHaveAttribute(
    "href",
    /counter=explore.*cluster=web/,
  );
  await page.getByRole("menuitem", { name: "Add to dashboard" }).click();
  await expect(page.getByRole("dialog", { name: "Add to a dashboard" })).toBeVisible();
});

test("the address of a counter fills the query, which can then be changed like any other", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?tab=counters&node=web01&counter=load&from=-5m&show=outputs");
  await expect(page.getByRole("combobox", { name: "Counter or metric" })).toHaveValue("load");
  await expect(page.getByRole("table", { name: "Last readings" })).toContainText("web01");
  await page.getByRole("group", { name: "Query A" }).getByText("PromQL").click();
  const input = page.getByRole("textbox", { name: "Expression" });
  await expect(input).toHaveText('load{node="web01"}');
  await input.fill('10 * load{node="web01"}');
  await input.press("Enter");
  await expect(page.locator(".legend button")).toHaveText(["web014"]);
  expect([...new URL(page.url()).searchParams.keys()]).toEqual(["from", "show", "q"]);
  await page.getByRole("button", { name: "Remove query A" }).click();
  await expect(page.locator(".legend button")).toHaveCount(0);
});

test("a host's page marks its own firings once, in one request, until they are hidden", async ({ page }) => {
  const when = [{ counter: METRIC, op: ">", threshold: 1000 }];
  await ask("PUT", "triggers/marked", { name: "marked", cluster: "web", per: "node", for: "0s", when }, 0);
  await ask("POST", "samples", { samples: [{ counter: METRIC, node: "web02", v: 2000 }] }, 0);
  await expect.poll(async () => (await ask("GET", "marks?node=web02", undefined, 0)).text()).toContain("marked");
  const asked: string[] = [];
  page.on("request", (request) => request.url().includes("/api/v1/marks") && asked.push(request.url()));
  await logIn(page, "vera", 0, "/hosts/web02?from=-5m&refresh=off&marks=firing");
  const mark = (panel: string) => page.getByRole("region", { name: panel, exact: true }).locator(".marks > *");
  await expect(mark("CPU")).toHaveCount(1);
  await expect(page.getByRole("region", { name: "Memory", exact: true })).toContainText("total");
  await expect(page.locator(".marks")).toHaveCount(1);
  await hoverUntil(mark("CPU"), page.getByRole("tooltip"), "Trigger marked fired");
  expect(asked.map((url) => new URL(url).searchParams.get("node"))).toEqual(["web02"]);
  await accessible(page);
  await page.getByRole("button", { name: "Firings" }).click();
  await expect(mark("CPU")).toHaveCount(0);
  await page.getByRole("button", { name: "Firings" }).click();
  await mark("CPU").click();
  await expect(page).toHaveURL(/\/incidents\/\d+$/);
  await page.goto("about:blank");
  await ask("DELETE", "triggers/marked", undefined, 0);
});

test("a range is taken as people type it, in its fields and in a link", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?q=rate(node_context_switches_total[$__rate_interval])&from=now-6h");
  await expect(page.getByText(/^Rates over 1 min/)).toBeVisible();
  await page.getByRole("button", { name: "Last 6 h" }).click();
  const from = page.getByRole("textbox", { name: /^From/ });
  await expect(from).toHaveValue("now-6h");
  await from.fill("2025-12-28 22:00");
  await page.getByRole("textbox", { name: /^To/ }).fill("2025-12-28");
  await shot(page, "range");
  await from.press("Enter");
  await expect(page.getByRole("button", { name: "28 Dec 2025 22:00:00 – 29 Dec 2025 00:00:00" })).toBeVisible();
  await page.goto(page.url().replace(/from=\d+/, "from=soon"));
  await expect(page.getByRole("alert")).toContainText("no valid range: soon");
  await shot(page, "range-unreadable");
});
