import { accessible, expect, logIn, test } from "./fixture";

const FILE = `${process.env["RSCALER_TEST_PROMETHEUS_DATA"]}/dashboards/node-exporter-full.json`;

test("Node Exporter Full is imported, and all its panels are drawn", async ({ page }) => {
  test.slow();
  await logIn(page, "ada", 0, "/dashboards");
  await page.getByRole("link", { name: "Import from Grafana" }).click();
  await page.locator("input[type=file]").setInputFiles(FILE);
  await expect(page.getByText("It has 125 panels")).toBeVisible();
  await expect(page.getByRole("table", { name: "Left out" })).toBeVisible();
  await accessible(page);
  await page.getByRole("button", { name: "Import" }).click();
  await expect(page.getByRole("region", { name: "RAM Used" })).toContainText("%");
  await expect(page.getByRole("region", { name: "CPU Basic" })).toContainText("Idle");

  await page.locator(".board-row [aria-expanded=false]").evaluateAll((rows: HTMLElement[]) => {
    for (const row of rows) {
      row.click();
    }
  });
  const panels = page.locator(".board-panel");
  await expect(panels).toHaveCount(125);
  const waiting = page.locator(".board-panel:not(:has(canvas, .nodata, .board-scroll, .board-nothing, .problem))");
  for (let left = await waiting.count(); left > 0; left = await waiting.count()) {
    await waiting.evaluateAll(([first]) => first?.scrollIntoView());
    await expect.poll(() => waiting.count(), { intervals: [100] }).toBeLessThan(left);
  }
  await expect(panels.getByRole("alert")).toHaveText([]);
});
