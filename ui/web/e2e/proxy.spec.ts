import { ask, expect, live, PASSWORD, shot, test } from "./fixture";

/** Where nginx offers the page, with its sub-path. */
const PROXY = process.env["RSCALER_UI_PROXY"] ?? "";

test("the page works under the sub-path of a proxy, and never leaves it", async ({ page, context }) => {
  // It loads the whole page again for each entry of the menu.
  test.slow();
  const strays: string[] = [];
  page.on("request", (request) => {
    if (request.url().startsWith("http") && !request.url().startsWith(PROXY)) {
      strays.push(request.url());
    }
  });
  await page.goto(`${PROXY}/hosts/web01`);
  await page.getByRole("textbox", { name: "User" }).fill("ada");
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await page.getByRole("button", { name: "Log in" }).click();

  await page.getByRole("link", { name: "Terminal", exact: true }).click();
  const screen = page.locator(".screen .xterm-rows");
  await expect(screen).toContainText(/[#$]/);
  await page.keyboard.type("echo $((6 * 7)) apples; exit\n");
  await expect(screen).toContainText("42 apples");
  expect((await context.cookies()).map((cookie) => cookie.path)).toEqual(["/rscaler", "/rscaler"]);

  await page.goto(`${PROXY}/`);
  await expect(page.getByRole("link", { name: "web", exact: true })).toBeVisible();
  await live(page);
  await ask("PUT", "clusters/later", {});
  await expect(page.getByRole("link", { name: "later", exact: true })).toBeVisible();

  const menu = page.getByRole("navigation", { name: "Main" }).getByRole("link");
  for (const path of await menu.evaluateAll((links) => links.map((link) => link.getAttribute("href")))) {
    await page.goto(new URL(path ?? "", PROXY).href);
    await expect(page.getByRole("heading", { level: 1 })).toBeVisible();
    await expect(page.locator('a[href^="/"]:not([href^="/rscaler"])')).toHaveCount(0);
  }
  await page.goto(PROXY);
  await expect(page.getByRole("heading", { level: 1 })).toBeVisible();
  await shot(page, "proxy");

  await page.goto(`${PROXY}/api/docs`);
  await expect(page.locator("#example")).toContainText(`${PROXY}/api/v1/clusters`);
  expect(strays).toEqual([]);
});
