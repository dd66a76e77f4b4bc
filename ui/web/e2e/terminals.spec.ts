import { accessible, expect, logIn, shot, test } from "./fixture";

test("a shell on a host is opened, used and closed, and its recording is played", async ({ page }) => {
  await logIn(page, "otto", 0, "/hosts/web01");
  await page.getByRole("link", { name: "Terminal", exact: true }).click();
  const screen = page.locator(".screen .xterm-rows");
  // Wait for the prompt, because what is typed before it does not arrive.
  await expect(screen).toContainText(/[#$]/);
  await page.keyboard.type("echo $((6 * 7)) apples\n");
  await expect(screen).toContainText("42 apples");
  await accessible(page);
  await shot(page, "terminal");

  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Runs" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Close it" }).click();
  await page.getByRole("link", { name: "Sessions", exact: true }).click();
  const session = page.getByRole("table", { name: "Sessions" }).getByRole("row").filter({ hasText: "otto" });
  await expect(session).toContainText(/shell.*ended.*web01/);
  await session.getByRole("link", { name: "shell" }).click();
  await expect(page.locator(".player .xterm-rows")).toContainText("42 apples");
  await accessible(page);
  await shot(page, "session");
});
