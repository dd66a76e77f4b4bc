import { accessible, ask, counted, expect, logIn, PASSWORD, peer, shot, test } from "./fixture";

test("a schedule is written with a preview, shows all mistakes at once, and is run by hand", async ({
  page,
  complaints,
}) => {
  const parameters = [{ name: "days", required: true }];
  expect(
    (await ask("POST", "actions", { name: "sweep", type: "command", script: 'echo "swept $days"', parameters }, 0)).ok,
  ).toBe(true);
  await logIn(page, "ada", 0, "/actions/sweep");
  await page.getByRole("link", { name: "Schedule", exact: true }).click();
  const cron = page.getByLabel("Times (cron)");
  const zone = page.getByPlaceholder("UTC");
  const days = page.getByRole("textbox", { name: "days" });
  const preview = page.getByRole("region", { name: "Preview" });
  await cron.fill("0 25 * * *");
  await zone.fill("Atlantis");
  await expect(zone).toHaveAttribute("aria-invalid", "true");
  await page.getByRole("button", { name: "Create schedule" }).click();
  await expect(cron).toHaveAttribute("aria-invalid", "true");
  await expect(days).toHaveAttribute("aria-invalid", "true");

  await zone.fill("berlin");
  await cron.fill("* 3 1 1 *");
  await expect(zone).toHaveValue("Europe/Berlin");
  await expect(preview).toContainText("up to 60 times a day");
  await preview.getByRole("button", { name: "Use 0 3 1 1 *" }).click();
  await expect(preview).toContainText("At 03:00, on day 1 of the month, only in January");
  await expect(preview.getByRole("listitem")).toHaveText(Array(5).fill(/1 Jan \d+, 03:00/));
  await page.getByText("At an interval").click();
  await page.getByText("At certain times").click();
  await expect(cron).toHaveValue("0 3 1 1 *");
  await days.fill("7");
  await page.getByRole("combobox", { name: "Runs on" }).click();
  await page.getByRole("option", { name: "One host" }).click();
  await page.getByRole("combobox", { name: "Host", exact: true }).fill("web00");
  await page.getByRole("option", { name: "web00" }).click();
  await accessible(page);
  await shot(page, "schedule-form");
  await page.getByRole("button", { name: "Create schedule" }).click();

  await page.getByRole("button", { name: "Run now" }).click();
  await expect(page.getByRole("dialog")).toContainText("sweep on web00 · days=7");
  await page.getByRole("dialog").getByRole("button", { name: "Run", exact: true }).click();
  await expect(page.getByRole("log")).toHaveText("swept 7");
  await expect(page.getByRole("link", { name: /ada .*ran schedule sweep/ })).toBeVisible();
  await page.getByRole("link", { name: "sweep", exact: true }).click();
  await expect(page.getByRole("list", { name: "Used by" })).toContainText("Schedule sweep");
  await expect(page.getByRole("region", { name: "Statistics" })).toContainText("100 % succeeded");
  await accessible(page);
  // The browser reports each refusal of the mistyped times.
  expect(complaints.splice(0).filter((text) => !/422.*schedules\/preview/.test(text))).toEqual([]);
});

test("an action is run from the list, its failed host comes first, and a search finds the run", async ({ page }) => {
  const script = 'echo "pelican $RSCALER_NODE"; test "$RSCALER_NODE" != web01';
  expect((await ask("POST", "actions", { name: "picky", type: "command", script }, 0)).ok).toBe(true);
  await logIn(page, "ada", 0, "/jobs?kind=action");
  await page.getByRole("link", { name: "Run picky" }).click();
  await page.getByText("All hosts", { exact: true }).click();
  await page.getByRole("button", { name: /Run on all \d+ hosts/ }).click();
  await expect(page.locator("h1").getByText("failed")).toBeVisible();
  await expect(page.getByRole("log")).toHaveText("pelican web01");
  await page.getByRole("button", { name: /^Step 1, picky/ }).click();
  await expect(page.getByRole("log").filter({ hasText: /pelican web0[01]/ })).toHaveText([
    "pelican web01",
    "pelican web00",
  ]);

  await page.locator("h1").getByRole("link", { name: "Runs" }).click();
  await page.getByLabel("Search runs").fill("PELICAN");
  await page.getByPlaceholder("Person").fill("ada");
  await expect(page).toHaveURL(/search=PELICAN&by=ada/);
  await page.reload();
  await expect(page.getByRole("table", { name: "Runs" }).getByRole("link")).toHaveText([/picky/]);
  await accessible(page);
  await page.getByLabel("To day").fill("2020-01-01");
  await expect(page.getByText("No run matches.")).toBeVisible();

  await page.goto(`${peer(0)}/run?action=picky`);
  await expect(page.getByText(script)).toBeVisible();
  await page.getByRole("button", { name: "As last time: all hosts" }).click();
  await expect(page.getByRole("button", { name: /Run on \d+ hosts/ })).toBeEnabled();
});

test("a release is written without a dialog, stops at its first failure, and shows its plan before a retry", async ({
  page,
}) => {
  const effort = await counted(page);
  await logIn(page, "ada", 0, "/jobs");
  await expect(page.getByRole("link", { name: "New job" })).toBeVisible();
  Object.assign(effort, { click: 0, input: 0 });
  await page.getByRole("link", { name: "New job" }).click();
  await page.getByRole("textbox", { name: "Name" }).fill("shipping");
  await page.getByRole("combobox", { name: "Cluster" }).click();
  await page.getByRole("option", { name: "web", exact: true }).click();
  await page.getByLabel("Hosts at a time").fill("1");
  const scripts = page.getByRole("textbox", { name: "Script", exact: true });
  await scripts.fill('echo "shipped $version"');
  await page.getByRole("button", { name: "Make $version a parameter" }).click();
  await page.getByRole("button", { name: "Add a script" }).click();
  await scripts.nth(1).fill('echo "tried $version"; test "$RSCALER_NODE" != web01');
  await page.getByRole("button", { name: "Add a rollback" }).click();
  await scripts.nth(2).fill("echo undone");
  await expect(page.getByRole("complementary")).toContainText("3 hosts in 3 batches");
  await expect(page.getByRole("list", { name: "Who may run it" })).toContainText("otto · operator of everything");
  await accessible(page);
  await shot(page, "job-form");
  await page.getByRole("button", { name: "Create job" }).click();
  await expect(page.getByText("On web, 1 at a time, stop after 1 failure.")).toBeVisible();
  expect(effort).toEqual({ click: 7, input: 5 });

  await page.getByRole("button", { name: "Run shipping" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByRole("button", { name: "Run", exact: true })).toBeDisabled();
  await dialog.getByRole("textbox", { name: "version" }).fill("2.5");
  await expect(dialog.getByRole("list", { name: "Batches" })).toContainText("Batch 3 web02");
  await accessible(page);
  await dialog.getByRole("button", { name: "Run", exact: true }).click();
  await expect(page.locator("h1")).toContainText("shipping 2.5 failed at step 2 on web01");
  await expect(page.getByRole("log")).toHaveText("tried 2.5");
  await expect(page.getByRole("row", { name: /^web0/ })).toContainText(["done", "rolled back", "not begun"]);
  await page.getByRole("button", { name: "web01, step 3: succeeded" }).click();
  await expect(page.getByRole("log")).toHaveText("undone");
  await expect(page.getByText(/^(No trigger fired|Marked in red)/)).toBeVisible();
  await accessible(page);
  await page.getByRole("button", { name: "Retry failed" }).click();
  await expect(dialog.getByRole("region", { name: "Plan" })).toContainText("2 hosts: web01, web02");
  const stored = await (await ask("GET", "jobs/shipping")).json();
  expect((await ask("PUT", "jobs/shipping", { ...stored, description: "Corrected." })).ok).toBe(true);
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Start on failed hosts" }).click();
  await expect(page.getByRole("button", { name: "Retry failed" })).toHaveCount(0);
  await expect(dialog.getByRole("textbox", { name: "With names" })).toHaveValue("web01, web02");
  await expect(dialog.getByRole("textbox", { name: "version" })).toHaveValue("2.5");
  await page.keyboard.press("Escape");

  await page.getByRole("link", { name: "shipping", exact: true }).click();
  await expect(page.getByRole("table", { name: "Runs of shipping" })).toContainText(/version=2\.5.*failed/);

  await page.getByRole("link", { name: "Schedule", exact: true }).click();
  await page.getByLabel("Times (cron)").fill("0 3 1 1 *");
  await page.getByRole("textbox", { name: "version" }).fill("2.6");
  await page.getByRole("button", { name: "Create schedule" }).click();
  await expect(page).toHaveURL(`${peer(0)}/schedules/shipping`);
  await page.getByRole("link", { name: "shipping", exact: true }).click();

  await page.getByRole("link", { name: "Add a user for only this job" }).click();
  await page.getByRole("textbox", { name: "Name" }).fill("shipper");
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await page.getByRole("button", { name: "Create user" }).click();
  await expect(page).toHaveURL(/users\/shipper$/);
  await page.goto("about:blank");
  await logIn(page, "shipper");
  await expect(page.getByRole("table", { name: "Jobs" }).getByRole("button", { name: /^Run/ })).toHaveCount(1);
  await expect(page.getByRole("button", { name: "Run shipping" })).toBeVisible();
});

test("Jobs lists the actions that rscaler has made after the user's own", async ({ page }) => {
  const documents = [
    { kind: "action", name: "a-remove-host", type: "remove-node" },
    { kind: "action", name: "z-own", type: "command", script: "true" },
  ];
  expect((await ask("POST", "apply", documents, 0)).ok).toBe(true);
  await logIn(page, "ada", 0, "/jobs");
  await expect(page.getByRole("table", { name: "Jobs" })).toContainText(/z-own.*a-remove-host/);
  await page.close();
  await Promise.all(documents.map(({ name }) => ask("DELETE", `actions/${name}`, undefined, 0)));
});

test("Fleet has buttons for a stranded host and for a server that no counter reads", async ({ page }) => {
  const documents = [
    { kind: "cluster", name: "fixes", services: [{ pack: "redis", server: "127.0.0.1:1" }] },
    { kind: "job", name: "stranding", cluster: "web", batch: 1, drain: true, steps: [{ script: "false" }] },
  ];
  const applied = await ask("POST", "apply", documents, 0);
  expect(applied.ok, await applied.text()).toBe(true);
  await ask("POST", "jobs/stranding/run", {}, 0);
  await logIn(page, "ada");
  const problems = page.getByRole("list", { name: "Needs attention" });
  const uncordon = problems.getByRole("button", { name: "Uncordon web00" });
  await expect(uncordon).toBeVisible({ timeout: 30_000 });
  await expect(problems).not.toContainText("rscaler uncordon");
  await accessible(page);
  await shot(page, "fixes");
  await uncordon.click();
  await expect(problems).not.toContainText("broken and out of service");
  await problems.getByRole("button", { name: "Set up redis" }).click();
  await expect(page.getByText("The pack redis is set up.")).toBeVisible();
  expect((await ask("GET", "counters/redis-fixes", undefined, 0)).ok).toBe(true);
});
