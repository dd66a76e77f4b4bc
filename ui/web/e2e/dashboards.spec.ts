import type { Page } from "@playwright/test";
import { BUILT_IN } from "../src/lib/dashboards/builtIn";
import { MEASURES } from "../src/lib/promql/builder";
import { formulaOf, measured, NAMED } from "../src/lib/promql/measures";
import { accessible, ask, expect, hoverUntil, logIn, PASSWORD, peer, plan, test, visit } from "./fixture";

const panel = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const stored = async (name: string) => (await ask("GET", `dashboards/${name}`)).json();

test("a dashboard is made, arranged, saved against another change, and deleted", async ({ page }) => {
  await logIn(page, "ada", 0, "/dashboards");
  await page.getByRole("link", { name: "New dashboard" }).click();
  await page.getByLabel("Title of the dashboard").fill("Made here");
  await button(page, "Add a panel").click();
  await page.getByRole("combobox", { name: "Metric" }).fill("node_load5");
  await page.getByRole("option", { name: "node_load5" }).click();
  await expect(panel(page, "node_load5").locator("canvas")).toBeVisible();
  await page.getByRole("radiogroup", { name: "How to write it" }).getByText("PromQL").click();
  await page.getByLabel("Title", { exact: true }).fill("Answer");
  await page.getByRole("radiogroup", { name: "Type" }).getByText("Number").click();
  await page.getByRole("textbox", { name: "Query 1" }).fill("6 * 7");
  await expect(panel(page, "Answer")).toContainText("42");
  await page.getByLabel("Max").fill("1,000");
  await button(page, "Done").click();
  await expect(page.getByLabel("Max")).toBeFocused();
  await page.getByLabel("Max").fill("1000");
  await accessible(page);
  await button(page, "Done").click();

  const box = await panel(page, "Answer").boundingBox();
  await panel(page, "Answer").hover({ position: { x: 20, y: 15 } });
  await page.mouse.down();
  await page.mouse.move((box?.x ?? 0) + (box?.width ?? 0) + 28, (box?.y ?? 0) + 15, { steps: 5 });
  await page.mouse.up();
  await button(page, "Move Answer").press("ArrowRight");
  await button(page, "Move Answer").press("Shift+ArrowDown");
  await button(page, "Save").click();
  await page.getByRole("link", { name: "Edit" }).click();
  const saved = await stored("made-here");
  expect(saved.rows[0].panels).toMatchObject([{ max: 1000, at: { x: 5, y: 0, w: 4, h: 4 } }]);

  await page.getByRole("tab", { name: "YAML" }).click();
  await page.getByRole("textbox", { name: "YAML" }).fill("rows: 5");
  await expect(button(page, "Save")).toBeDisabled();
  await button(page, "Undo").click();
  await expect(page.getByRole("textbox", { name: "YAML" })).toContainText("6 * 7");

  await page.getByLabel("Title of the dashboard").fill("Mine");
  await page.getByRole("link", { name: "Cancel" }).click();
  await button(page, "Keep editing").click();
  await ask("PUT", "dashboards/made-here", { ...saved, title: "Theirs" });
  await button(page, "Save yours as a copy").click();
  await expect(page).toHaveURL(/dashboards\/mine-copy$/);
  expect((await stored("made-here")).title).toBe("Theirs");

  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Delete" }).click();
  await button(page, "Delete").click();
  await expect(page.getByRole("table", { name: "Dashboards" })).not.toContainText("Mine");
});

test("variables follow each other and the address, and only panels in sight are read", async ({ page }) => {
  const values = [...Array.from({ length: 10_000 }, (_, index) => `v${index}`), 'a"b\\c'];
  const variables = [
    { name: "metric", values: ["node_load1", "node_load5"] },
    { name: "found", label: "__name__", of: "$metric" },
    { name: "word", values },
  ];
  const panels = [
    { type: "table", title: "Echo", queries: [{ expr: 'label_replace(vector(1), "said", "$found $word", "", "")' }] },
    { type: "text", title: "Note", text: "**$word** <b>plain</b>", at: { x: 12, y: 0, w: 12, h: 60 } },
  ];
  const far = { type: "gauge", title: "Far", queries: [{ expr: "7654 - 7600" }] };
  await ask("POST", "dashboards", { name: "chained", variables, rows: [{ panels }, { panels: [far] }] });
  const sent: string[] = [];
  page.on("request", (request) => sent.push(request.postData() ?? ""));
  await logIn(page, "vera", 0, "/dashboards/chained");
  await expect(panel(page, "Echo")).toContainText("node_load1 v0");
  await expect(page.getByRole("link", { name: "Edit" })).toHaveCount(0);

  await page.getByRole("combobox", { name: "metric" }).click();
  await page.getByRole("option", { name: "node_load5" }).click();
  await expect(page).toHaveURL(/var-found=node_load5/);
  await page.getByRole("combobox", { name: "word" }).fill('a"');
  await page.getByRole("option", { name: 'a"b' }).click();
  await expect(panel(page, "Note")).toContainText('a"b\\c <b>plain</b>');
  await page.reload();
  await expect(panel(page, "Echo")).toContainText('node_load5 a"b\\c');

  expect(sent.join()).not.toContain("7654");
  await panel(page, "Far").scrollIntoViewIfNeeded();
  await expect(panel(page, "Far")).toContainText("54");
  await expect(page.getByRole("combobox", { name: "metric" })).toBeInViewport();
});

test("a panel of the host's dashboard is shown large, and added to another", async ({ page }) => {
  await ask("POST", "dashboards", { name: "pinned" });
  await logIn(page, "ada", 0, "/hosts/web00?from=-5m");
  await expect(panel(page, "Memory")).toContainText("total");
  await accessible(page);
  await button(page, "Menu of Memory").click();
  await page.getByRole("menuitem", { name: "View large" }).click();
  await expect(page.getByRole("dialog")).toContainText("total");
  await button(page, "Close").click();
  await expect(page.getByRole("dialog")).toHaveCount(0);

  await button(page, "Menu of Memory").click();
  await page.getByRole("menuitem", { name: "Add to dashboard" }).click();
  await page.getByRole("combobox", { name: "Dashboard" }).click();
  await page.getByRole("option", { name: "pinned" }).click();
  await button(page, "Add").click();
  await page.getByRole("link", { name: "Open the dashboard" }).click();
  await expect(page.getByRole("heading", { level: 1 })).toContainText("pinned");
  await expect(panel(page, "Memory · web00")).toContainText("total");
  await expect(page).toHaveURL(/from=-5m/);
});

test("the page of a host names its largest programs, at the time that is chosen in a graph", async ({ page }) => {
  await logIn(page, "vera", 0, "/hosts/web00?from=-10s&refresh=2s");
  const largest = panel(page, "Largest by memory");
  await expect(largest.getByRole("list", { name: "Programs" }).getByRole("listitem").first()).toContainText(
    /\d [KMG]iB$/,
  );
  await expect(page.getByText(/processors? · .* · up /)).toBeVisible();
  await accessible(page);
  // The host was not read yet at the start of this range.
  await visit(page, "/hosts/web00?from=-24h");
  const plot = panel(page, "Memory").locator(".u-over");
  const early = { position: { x: 30, y: 50 } };
  await hoverUntil(plot, largest, "web00 has no reading at this time.", early);
  await page.mouse.move(0, 0);
  await expect(largest.getByRole("list", { name: "Programs" })).toBeVisible();
  await plot.click(early);
  await page.mouse.move(0, 0);
  await expect(page).toHaveURL(/at=\d+/);
  await expect(panel(page, "Largest by CPU")).toContainText("web00 has no reading at this time.");
  await largest.getByRole("button", { name: "Back to the latest" }).click();
  await expect(largest.getByRole("list", { name: "Programs" })).toBeVisible();
});

test("the admin of one cluster makes a trigger of a panel, and is told which clusters are not theirs", async ({
  page,
}) => {
  await ask("POST", "users", { name: "wanda", password: PASSWORD, grants: [{ role: "admin", clusters: ["web"] }] }, 0);
  await logIn(page, "wanda", 0, "/hosts/web00");
  await expect(page.getByRole("button", { name: /^Last 1?5 min/ }), "the range fits a new host").toBeVisible();
  await page.getByRole("link", { name: "Copy to a new dashboard" }).click();
  await expect(panel(page, "Memory used")).toContainText("%");
  await page.goBack();
  await button(page, "Menu of Disk space").click();
  await page.getByRole("menuitem", { name: "Alert on this" }).click();
  await page.getByRole("textbox", { name: "Name", exact: true }).fill("of-a-panel");
  await page.getByRole("textbox", { name: "Threshold" }).fill("100");
  await button(page, "Create trigger").click();
  await expect(page).toHaveURL(/triggers\/of-a-panel/);
  await page.goto(`${peer(0)}/clusters/theirs`);
  await expect(page.getByText("There is no such cluster")).toBeVisible();
  expect((await ask("DELETE", "triggers/of-a-panel")).ok).toBe(true);
});

test("a disk is as full as df says, and left out if it is read-only or has no size", async () => {
  const percent = async (disk: Record<string, number>) => {
    const query = formulaOf(NAMED.disk, 'a="b"').replace(
      /node_filesystem_([a-z]+)\w*\{.*?\}/g,
      (_, name) => `vector(${disk[name]})`,
    );
    const answer = await fetch(`${peer(0)}/prometheus/api/v1/query?${new URLSearchParams({ query })}`, {
      headers: { authorization: `Bearer ${plan.token}` },
    });
    return (await answer.json()).data.result[0]?.value[1];
  };
  expect(await percent({ size: 100, free: 60, avail: 40, readonly: 0 })).toBe("50");
  expect(await percent({ size: 100, free: 100, avail: 95, readonly: 0 })).toBe("0");
  expect(await percent({ size: 100, free: 5, avail: 0, readonly: 0 })).toBe("100");
  expect(await percent({ size: 100, free: 0, avail: 0, readonly: 1 })).toBeUndefined();
  expect(await percent({ size: 0, free: 0, avail: 0, readonly: 0 })).toBeUndefined();
});

test("a peer accepts each built-in dashboard, each of its queries, and each measure", async () => {
  const all = Object.values(BUILT_IN);
  const applied = await ask(
    "POST",
    "apply?dry_run=true",
    all.map((one) => ({ kind: "dashboard", ...one })),
  );
  expect(applied.status, await applied.text()).toBe(200);
  const panels = all.flatMap(({ rows = [] }) => rows.flatMap((row) => row.panels));
  const exprs = panels.flatMap(({ queries = [] }) => queries.map(({ expr }) => expr));
  for (const expr of [...exprs, ...MEASURES.map((one) => measured(one, ""))]) {
    const query = encodeURIComponent(expr.replaceAll("$__rate_interval", "1m"));
    const answer = await fetch(`${peer(0)}/prometheus/api/v1/query?query=${query}`, {
      headers: { authorization: `Bearer ${plan.token}` },
    });
    expect(await answer.json(), expr).toMatchObject({ status: "success" });
  }
});
