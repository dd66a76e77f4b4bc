import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Locator, Page } from "@playwright/test";
import { accessible, ask, expect, logIn, logInByForm, PASSWORD, shot, test, visit } from "./fixture";

const stored = async (path: string) => (await ask("GET", `${path}?consistency=linearizable`, undefined, 0)).json();

async function choose(input: Locator, option: string): Promise<void> {
  await input.click();
  await input.page().getByRole("option", { name: option }).click();
}

const field = (within: Page | Locator, pointer: string) => within.locator(`input[data-pointer="${pointer}"]`);

test("a counter keeps its script, is tried before it is saved, and leads on", async ({ page }) => {
  await logIn(page, "ada");
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Settings" }).click();
  await page.getByRole("link", { name: "Counters" }).click();
  await page.getByRole("link", { name: "New counter" }).click();
  const script = page.locator("textarea[aria-label=Script]");
  await script.fill("echo no number");
  await choose(field(page, "/script"), "from a file");
  await choose(field(page, "/type"), "peers");
  await expect(field(page, "/clusters")).toHaveCount(0);
  await choose(field(page, "/type"), "ssh");
  await choose(field(page, "/script"), "enter it here");
  await expect(script).toHaveValue("echo no number");
  await field(page, "/clusters").fill("web");
  await page.keyboard.press("Enter");
  await field(page, "/name").fill("answer");
  await field(page, "/interval").fill("5 minutes");
  const trial = page.getByRole("region", { name: "Trial" });
  await trial.getByRole("button", { name: "Try it" }).click();
  await expect(trial).toContainText(/failed on web.*no number/);
  await script.fill("echo 42");
  await expect(trial).toContainText("The form has changed since.");
  await trial.getByRole("button", { name: "Try it" }).click();
  await expect(trial.getByRole("cell", { name: "42", exact: true })).toBeVisible();
  expect(await stored("counters/answer")).toMatchObject({ status: 404 });
  await accessible(page);
  await shot(page, "counter-tried");
  await page.getByRole("button", { name: "Create counter" }).click();
  await expect(page.getByRole("navigation", { name: "Next steps" })).toContainText("See its graph");
  await shot(page, "next-steps");
  expect(await stored("counters/answer")).toMatchObject({ interval: "5m", script: "echo 42" });
  await page.close();
  await ask("DELETE", "counters/answer", undefined, 0);
});

test("a profile and its secret are made from the form of a host, and 1,000 is not saved as 1", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/nodes/+new");
  await field(page, "/name").fill("unsaved");
  await page.getByRole("button", { name: "New SSH profile" }).click();
  const profile = page.getByRole("dialog", { name: "New SSH profile" });
  await field(profile, "/name").fill("in-place");
  await field(profile, "/user").fill("ops");
  await field(profile, "/port").pressSequentially("1,000");
  await choose(field(profile, "/password"), "from a secret");
  await profile.getByRole("button", { name: "New secret" }).click();
  const secret = page.getByRole("dialog", { name: "New secret" });
  await field(secret, "/name").fill("in-place");
  await secret.getByRole("textbox", { name: "Value" }).fill("not for the page");
  await secret.getByRole("button", { name: "Create secret" }).click();
  await expect(field(profile, "/password/secret")).toHaveValue("in-place");
  await profile.getByRole("button", { name: "Create SSH profile" }).click();
  await expect(profile).toContainText(/Write it without a comma: 1000\..*Not saved/);
  await accessible(page);
  await shot(page, "made-in-place");
  await field(profile, "/port").fill("1000");
  await profile.getByRole("button", { name: "Create SSH profile" }).click();
  await expect(field(page, "/ssh_profile")).toHaveValue("in-place");
  await expect(field(page, "/name")).toHaveValue("unsaved");
  await expect(page.getByText("This field is required."), "the host's form was not sent").toHaveCount(0);
  expect(await stored("ssh-profiles/in-place")).toMatchObject({ port: 1000, password: { secret: "in-place" } });
});

test("a cluster follows a URL, and a person accepts that it has shrunk", async ({ page }) => {
  let hosts = "127.9.7.[1:4]";
  const server = createServer((request, answer) => {
    answer.statusCode = request.headers.authorization === "Bearer let-me-in" ? 200 : 401;
    answer.end(hosts);
  });
  await new Promise<void>((listens) => server.listen(0, "127.0.0.1", listens));
  server.unref();
  await logIn(page, "ada", 0, "/admin/clusters/+new");
  await field(page, "/name").fill("following");
  await page.getByRole("button", { name: "Follow an inventory or EC2" }).click();
  await field(page, "/follow/url").fill(`http://127.0.0.1:${(server.address() as AddressInfo).port}/hosts`);
  await field(page, "/follow/interval").fill("1s");
  await shot(page, "follow-form");
  await page.getByRole("button", { name: "Create cluster" }).click();
  await expect(page).toHaveURL(/clusters\/following$/);
  await page.goto(new URL("/clusters/following", page.url()).href);
  await expect(page.getByRole("alert").filter({ hasText: "cannot be read" })).toContainText("401");
  await ask("PATCH", "clusters/following", { follow: { token: "let-me-in" } }, 0);
  await expect(page.getByText("which lists 4 hosts")).toBeVisible();
  hosts = "[]";
  await page.getByRole("button", { name: "Delete 4 hosts" }).click();
  await shot(page, "follow-shrunk");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByRole("link", { name: "0 hosts" })).toBeVisible();
  await page.goto("about:blank");
  await ask("DELETE", "clusters/following", undefined, 0);
  server.close();
});

test("a cluster needs only a name, and its form outlasts the session", async ({ page, complaints }) => {
  await logIn(page, "ada", 0, "/admin/clusters/+new");
  const stars = page.locator(".mantine-InputWrapper-required");
  await field(page, "/name").fill("outlasting");
  await expect(field(page, "/follow/tag")).toHaveCount(0);
  await page.getByRole("button", { name: "Follow an inventory or EC2" }).click();
  await expect(stars).toHaveCount(1);
  await field(page, "/follow/tag").fill("role=web");
  await expect(field(page, "/follow/ec2_profile")).toBeVisible();
  await expect(field(page, "/follow/url")).toHaveCount(0);
  await field(page, "/follow/tag").fill("");
  await page.context().clearCookies();
  // Any other request may notice first, and then the button is covered.
  await page.locator("main button[type=submit]").dispatchEvent("click");
  const again = page.getByRole("dialog", { name: "Log in again" });
  await again.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await shot(page, "login-again");
  await again.getByRole("button", { name: "Log in" }).click();
  await expect(again).toHaveCount(0);
  complaints.splice(0);
  // If the dialog was there before the click, the page has waited with saving, and now does it by itself.
  const create = page.getByRole("button", { name: "Create cluster", disabled: false });
  await expect(async () => {
    if (await create.count()) {
      await create.click({ timeout: 5000 });
    }
    await expect(page).toHaveURL(/clusters\/outlasting$/, { timeout: 5000 });
  }).toPass();
  await page.getByRole("link", { name: "Add a counter" }).click();
  await expect(page.locator(".mantine-Pill-root")).toHaveText("outlasting");
  await ask("DELETE", "clusters/outlasting", undefined, 0);
});

test("the menu fits 900 pixels, and on a phone a row takes two lines until it is opened", async ({ page }) => {
  await logIn(page, "ada", 0, "/outputs");
  const menu = page.getByRole("navigation", { name: "Main" });
  expect(await menu.evaluate((one) => one.scrollHeight)).toBeLessThanOrEqual(900);
  await expect(menu.locator("[aria-current=page]")).toHaveText("Settings");
  const tabs = page.getByRole("navigation", { name: "Related pages" }).getByRole("link");
  await expect(tabs.and(page.locator("[aria-current=page]"))).toHaveText("Last readings");
  await page.setViewportSize({ width: 390, height: 800 });
  const rows = page.getByRole("table", { name: "Last readings" }).locator("tbody tr");
  const opener = rows.first().getByRole("button", { name: "Whole row" });
  await expect(opener).toBeVisible();
  const highest = () => rows.evaluateAll((all) => Math.max(...all.map((row) => row.clientHeight)));
  expect(await highest()).toBeLessThan(60);
  await opener.click();
  expect(await highest()).toBeGreaterThan(100);
});

test("the first load is below 300 kB", async ({ browser }) => {
  // A tab of its own has an empty cache.
  const page = await browser.newPage();
  await logInByForm(page, "ada");
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
  await expect(page.locator(".wait")).toHaveCount(0);
  const sizes = await page.evaluate(async () => {
    await document.fonts.ready;
    const files = performance.getEntries().filter((one) => one instanceof PerformanceResourceTiming);
    return files.filter(({ name }) => !name.includes("/api/")).map((one) => one.encodedBodySize);
  });
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  process.stdout.write(`first load: ${bytes} bytes in ${sizes.length} files\n`);
  expect(bytes, "the scripts are counted").toBeGreaterThan(50_000);
  expect(bytes).toBeLessThan(300_000);
  await page.close();
});

test("three clicks show last month's availability, and the address keeps it", async ({ page }) => {
  await logIn(page, "ada");
  for (const name of ["Availability", "Last 30 d", "Last month"]) {
    await page.getByRole("button", { name, exact: true }).first().click();
  }
  await expect(page).toHaveURL(/columns=availability&from=last-month&to=last-month/);
  await expect(page.getByRole("table", { name: "Hosts" })).toContainText("added later");
});

test("Fleet leads to the recovery key, and tells of backups and their failures", async ({ page }) => {
  await logIn(page, "ada");
  await expect(page.locator("p", { hasText: "Last good backup" })).toContainText("none");
  await shot(page, "unsaved-key");
  await page.getByRole("link", { name: "Download a backup and its key" }).click();
  await page.getByRole("button", { name: "Download a backup" }).click();
  await page.getByRole("button", { name: "I have saved it" }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
  await page.goto(new URL("/admin/backup-plans/+new", page.url()).href);
  await field(page, "/name").fill("second");
  await field(page, "/every").fill("1d");
  await expect(field(page, "/region")).toHaveCount(0);
  await accessible(page);
  await shot(page, "backup-plan");
  await page.getByRole("button", { name: "Create backup plan" }).click();
  await ask("POST", "backup-plans", { name: "broken", every: "1d", directory: "/dev/null/backups" }, 0);
  await expect.poll(async () => (await stored("backups")).problems[0]?.status).toBe("failed");
  await expect.poll(async () => (await stored("backups")).last).not.toBeNull();
  await page.goto(new URL("/", page.url()).href);
  await expect(page.getByText("has failed on peer p1")).toBeVisible();
  await expect(page.locator("p", { hasText: "Last good backup" })).not.toContainText("none");
  await shot(page, "home-backups");
  await page.close();
  await Promise.all(["second", "broken"].map((name) => ask("DELETE", `backup-plans/${name}`, undefined, 0)));
});

test("a Fabric action needs four fields, offers the tasks of its file, and waits for slow answers", async ({
  page,
}) => {
  const content = "from fabric import task\n@task\ndef release(c, version): pass\n@task\ndef status(c): pass\n";
  await ask("POST", "files", { name: "shop-fabfile.py", content }, 0);
  await logIn(page, "ada", 0, "/admin/actions/+new");
  await field(page, "/name").fill("shop-release");
  await choose(field(page, "/type"), "fabric");
  await expect(page.locator('form [data-pointer^="/"]')).toHaveCount(4);
  await expect(page.getByRole("button", { name: /^Timeout \(1h\)/ })).toHaveAttribute("aria-expanded", "false");
  await shot(page, "fabric-form");
  await choose(field(page, "/fabfile"), "from a file");
  await field(page, "/fabfile/file").fill("shop-fabfile.py");
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Add the task release" }).click();
  await page.getByRole("button", { name: "Add the task status" }).click();
  await accessible(page);
  await shot(page, "fabric-form-tasks");
  await page.getByRole("button", { name: "Create action" }).click();
  await expect(page).toHaveURL(/\/actions\/shop-release$/);
  // The address changes before the form is gone, and the form would ask before it is left.
  await expect(page.getByRole("button", { name: "Create action" })).toBeHidden();
  expect(await stored("actions/shop-release")).toMatchObject({
    tasks: ["release", "status"],
    parameters: [{ name: "version", required: true }],
  });
  await visit(page, "/admin/actions/shop-release");
  await expect(page.getByRole("button", { name: /^Timeout \(1h\)/ })).toHaveAttribute("aria-expanded", "false");
  await page.close();
  await ask("DELETE", "actions/shop-release", undefined, 0);
  await ask("DELETE", "files/shop-fabfile.py", undefined, 0);
});

test("a URL becomes the cluster's health check, which a job then waits for", async ({ page }) => {
  const site = createServer((request, response) => response.writeHead(request.url === "/typo" ? 404 : 200).end("up"));
  await new Promise<void>((done) => site.listen(0, "127.0.0.1", done));
  const url = `http://127.0.0.1:${(site.address() as AddressInfo).port}/up`;
  const dialog = page.getByRole("dialog");
  const useUrl = async (text: string) => {
    await dialog.getByRole("textbox", { name: "URL" }).fill(text);
    await dialog.getByRole("button", { name: "Use this URL" }).click();
  };
  await logIn(page, "ada", 0, "/admin/jobs/+new");
  await page.getByRole("textbox", { name: "Name" }).fill("answering");
  await choose(page.getByRole("combobox", { name: "Cluster" }), "web");
  await page.getByRole("textbox", { name: "Script", exact: true }).fill("true");
  await page.getByRole("button", { name: "Add a check" }).click();
  await page.getByRole("button", { name: "Check that a URL answers" }).click();
  await useUrl("https://shop.example.com/");
  await expect(dialog).toContainText("so that each host is checked");
  await accessible(page);
  await shot(page, "url-check");
  await useUrl(new URL("/typo", url).href);
  await expect(dialog).toContainText("404");
  await expect(dialog.getByRole("button", { name: "Use it anyway" })).toBeVisible();
  expect((await stored("clusters/web")).health).toBeUndefined();
  await useUrl(url);
  await expect(dialog).toBeHidden();
  await page.getByRole("switch", { name: "It is a release" }).check({ force: true });
  await expect(page.getByRole("region", { name: "Pace" })).toContainText(url);
  await shot(page, "release-form");
  await page.getByRole("button", { name: "Create job" }).click();
  await expect(page).toHaveURL(/\/jobs\/answering$/);
  expect(await stored("jobs/answering")).toMatchObject({ checks: true, drain: true, steps: [{ script: "true" }] });
  const { run } = await (await ask("POST", "jobs/answering/run", {}, 0)).json();
  await expect.poll(async () => (await stored(`runs/${run}`)).state, { timeout: 60_000 }).toBe("succeeded");
  await visit(page, `/runs/${run}`);
  await page.getByRole("button", { name: "web01, step 2: succeeded" }).click();
  await expect(page.getByRole("log")).toContainText("passed the health check");
  await shot(page, "release-checks");

  await visit(page, "/admin/clusters/web");
  await expect(page.getByRole("textbox", { name: "Health check" })).toHaveValue(url);
  await shot(page, "cluster-health");
  await page.close();
  await ask("DELETE", "jobs/answering", undefined, 0);
  await ask("PATCH", "clusters/web", { health: null }, 0);
  site.close();
});
