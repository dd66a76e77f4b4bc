import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { accessible, ask, expect, logIn, peer, shot, test, visit } from "./fixture";

/** A chat service that knows one webhook. */
const messages: string[] = [];
const chat = createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray()).toString();
  if (request.url === "/right-key") {
    messages.push(body);
    response.end("ok");
  } else {
    response.writeHead(404).end("no_service");
  }
});
const hook = (key: string) => `http://127.0.0.1:${(chat.address() as AddressInfo).port}/${key}`;
const read = async (path: string) => (await ask("GET", path, undefined, 0)).json();

test.beforeAll(() => new Promise<void>((done) => chat.listen(0, "127.0.0.1", done)));

test.afterAll(async () => {
  // Other tests expect that nothing fires.
  await ask("PATCH", "settings", { notify: [], public_url: null }, 0);
  const made =
    "triggers/al-up triggers/al-held actions/al-chat actions/al-wait secrets/al-chat-url " +
    "actions/al-deaf secrets/al-deaf-url triggers/al-one actions/al-mend actions/al-hook secrets/al-hook-url";
  for (const path of made.split(" ")) {
    await ask("DELETE", path, undefined, 0);
  }
  chat.close();
});

test("a trigger in PromQL and its receiver are made and tested on one screen", async ({ page }) => {
  // It waits for two evaluations.
  test.slow();
  const query = encodeURIComponent("max by (node) (node_memory_MemTotal_bytes)");
  await logIn(page, "ada", 0, `/admin/triggers/+new?cluster=web&query=${query}`);
  await page.getByLabel("Threshold").fill("1,000");
  await expect(page.getByRole("region", { name: "Preview" })).toContainText("without a comma");
  await page.getByLabel("Pending for").fill("soon");
  await page.getByRole("button", { name: "Create trigger" }).click();
  for (const error of ["Give it a name.", "Write it without a comma", "Write a time such as"]) {
    await expect(page.locator(".mantine-InputWrapper-error").getByText(error)).toBeVisible();
  }
  await page.getByLabel("Name", { exact: true }).fill("al-up");
  await page.getByLabel("Threshold").fill("1000");
  await page.getByLabel("Pending for").fill("1h");
  await expect(page.getByRole("region", { name: "Preview" })).toContainText("but its condition holds now");
  await page.getByLabel("Pending for").fill("");
  await expect(page.getByRole("region", { name: "Preview" })).toContainText(/fires now on \d+ hosts?/);
  await page.getByLabel("Description").fill("A host has more than 1000 bytes.");

  await page.getByRole("button", { name: "New receiver" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("al-chat");
  await dialog.getByLabel("Address").fill(hook("wrong-key"));
  await dialog.getByRole("button", { name: "Save and test" }).click();
  await expect(dialog.getByRole("status")).toContainText(/not delivered.*404/);
  await dialog.getByLabel("Address").fill(hook("right-key"));
  await dialog.getByRole("button", { name: "Save and test" }).click();
  await expect(dialog.getByRole("status")).toHaveText("Test message: delivered");
  expect(messages).toHaveLength(1);
  await accessible(page);
  await dialog.getByRole("button", { name: "Done" }).click();
  await accessible(page);
  await shot(page, "trigger-new");
  await page.getByRole("button", { name: "Create trigger" }).click();
  await expect(page).toHaveURL(`${peer(0)}/triggers/al-up`);
  expect(await read("triggers/al-up")).toMatchObject({
    expr: "max by (node) (node_memory_MemTotal_bytes) > 1000",
    clusters: ["web"],
  });
  // The first receiver is the default, so the trigger need not name it.
  expect((await read("triggers/al-up")).notify ?? null).toBeNull();
  expect(await read("settings")).toMatchObject({ notify: ["al-chat"], public_url: peer(0) });
  expect((await read("actions/al-chat")).url).toEqual({ secret: "al-chat-url" });

  await expect(page.getByRole("table", { name: "Alerts" })).toContainText("firing");
  await page.getByRole("button", { name: /^Menu of/ }).click();
  await expect(page.getByRole("menuitem", { name: "Add to dashboard" })).toBeVisible();
  await page.keyboard.press("Escape");

  await page.getByRole("link", { name: "Edit" }).click();
  await expect(page.getByLabel("Threshold")).toHaveValue("1000");
  const reminder = page.getByText("Check the numbers in the description");
  await page.getByLabel("Threshold").fill("2000");
  await expect(reminder).toBeVisible();
  await page.getByLabel("Threshold").fill("1000");
  await expect(reminder).toBeHidden();
  await page.getByLabel("Summary").fill("{{ $labels.node }} has <b>memory</b>");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page).toHaveURL(`${peer(0)}/triggers/al-up`);
  await expect(page.getByRole("table", { name: "Alerts" })).toContainText("has <b>memory</b>", { timeout: 30_000 });

  // The address changes before the form has gone.
  await expect(page.getByRole("heading", { name: "Test against the past" })).toBeVisible();
  await page.keyboard.press("/");
  await page.getByRole("dialog").locator("input").fill("slack");
  await page.getByRole("dialog").getByText("Receivers").click();
  const row = page.getByRole("table", { name: "Receivers" }).getByRole("row").filter({ hasText: "al-chat" });
  await expect(row).toContainText(/\d of \d arrived.*al-up/);
  await accessible(page);
  await shot(page, "notifications");
  await page.setViewportSize({ width: 390, height: 800 });
  await expect(row.getByRole("button", { name: "Whole row" })).toBeVisible();
  expect((await row.boundingBox())?.height).toBeLessThan(70);
});

test("a new trigger offers the CPU of hosts, and warns of a receiver whose test failed", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/triggers/+new?cluster=web");
  await page.getByRole("button", { name: "CPU", exact: true }).click();
  await expect(page.getByLabel("Summary")).toHaveValue(/CPU is/);
  await page.getByLabel("Threshold").fill("101");
  await expect(page.getByRole("region", { name: "Preview" })).toContainText("CPU over 5m");
  await page.getByRole("button", { name: "Edit the formula" }).click();
  await expect(page.getByRole("region", { name: "Condition" })).toContainText("node_cpu_seconds_total");
  await page.getByRole("button", { name: "New receiver" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill("al-deaf");
  await dialog.getByLabel("Address").fill(hook("wrong-key"));
  await dialog.getByRole("button", { name: "Save and test" }).click();
  await expect(dialog.getByRole("status")).toContainText("not delivered");
  await dialog.getByRole("button", { name: "Done" }).click();
  await expect(page.getByText("The last message to al-deaf was not delivered.")).toBeVisible();
});

test("the link of a message tells on a phone why somebody was paged, and what was done", async ({ page }) => {
  await ask("PATCH", "settings", { public_url: peer(0) }, 0);
  const documents = [
    { kind: "secret", name: "al-hook-url", value: hook("right-key") },
    { kind: "action", name: "al-hook", type: "webhook", preset: "slack", url: { secret: "al-hook-url" } },
    { kind: "action", name: "al-mend", type: "command", script: "echo freed $((6 * 7)) MB" },
    {
      kind: "trigger",
      name: "al-one",
      expr: 'node_memory_MemTotal_bytes{node="web01"} > 1',
      interval: "1s",
      group_wait: "0s",
      annotations: { summary: "memory is in use" },
      notify: ["al-hook"],
      steps: [
        { script: "# Who it was\necho java $((9 * 11)) %", evidence: true },
        { action: "al-mend", target: "firing-node" },
      ],
    },
  ];
  const applied = await ask("POST", "apply", documents, 0);
  expect(applied.ok, await applied.text()).toBe(true);
  const link = () => /\/incidents\/\d+/.exec(messages.find((one) => one.includes("al-one")) ?? "")?.[0];
  await expect.poll(link).toBeDefined();

  await logIn(page, "otto", 0, link());
  await page.setViewportSize({ width: 390, height: 844 });
  const title = page.getByRole("heading", { level: 1 });
  await expect(title).toHaveText(/^web01: memory is in use, for .+; al-mend ran; still firing\.$/);
  const timeline = page.getByRole("list", { name: "Timeline" });
  await expect(timeline.locator("pre")).toHaveText(["freed 42 MB"]);
  await expect(page.getByRole("region", { name: "Evidence" }).locator("pre")).toHaveText("java 99 %");
  await expect(page.getByRole("main")).toContainText(/node_memory_MemTotal_bytes\s*fires > 1 B/);
  const largest = page.getByRole("region", { name: "Largest by memory" });
  await expect(largest).toContainText("when it fired");
  await expect(largest.getByRole("list", { name: "Programs" }).getByRole("listitem").first()).toContainText(
    /\d [KMG]iB$/,
  );
  await timeline
    .getByRole("button", { name: /al-hook/ })
    .first()
    .click();
  await expect(timeline.locator("pre").filter({ hasText: "memory is in use" })).toBeVisible();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  await accessible(page);
  await shot(page, "incident");

  await page.getByRole("button", { name: "Acknowledge" }).click();
  await page.getByLabel("Note").fill("looking");
  await page.keyboard.press("Enter");
  await expect(timeline).toContainText(/otto.*looking/);
  await page.getByRole("main").getByRole("link", { name: "Alerts" }).click();
  const row = page.getByRole("list", { name: "Open incidents" }).getByRole("listitem").filter({ hasText: "al-one" });
  await expect(row).toContainText("acknowledged by otto");
});

test("the form of a trigger keeps its evidence, and puts more before the repair", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/triggers/al-one");
  const step = (number: number) => page.getByRole("region", { name: `Step ${number}` });
  await expect(step(1).getByRole("checkbox", { name: "Evidence" })).toBeChecked();
  await page.getByRole("button", { name: "Add evidence" }).click();
  await step(2).getByRole("textbox", { name: "Script" }).fill("uptime");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await expect(page).toHaveURL(`${peer(0)}/triggers/al-one`);
  await expect(page.locator("dl.facts")).toContainText(/Evidence1\. Who it was.*2\. uptime.*Thenal-mend/s);
  expect((await read("triggers/al-one")).steps).toMatchObject([
    { evidence: true },
    { evidence: true, script: "uptime" },
    { action: "al-mend" },
  ]);
});

test("a mute says which steps will not run, and its end which run at once", async ({ page }) => {
  const when = [{ counter: "load", op: "<", threshold: -1 }];
  const trigger = {
    kind: "trigger",
    name: "al-held",
    cluster: "web",
    when,
    notify: [],
    steps: [{ action: "al-wait" }],
  };
  expect((await ask("POST", "apply", [{ kind: "action", name: "al-wait", type: "pause" }, trigger], 0)).ok).toBe(true);
  await logIn(page, "otto", 0, "/admin/maintenance-windows");
  await page.getByRole("button", { name: "New mute" }).click();
  await page.getByRole("combobox", { name: "What" }).fill("al-held");
  await page.getByRole("option", { name: "trigger al-held" }).click();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("al-wait will not run");
  await dialog.getByLabel("Reason").fill("load test");
  await dialog.getByRole("button", { name: "Mute for 2 h" }).click();
  await expect(page.getByRole("table", { name: "Mutes" })).toContainText("load test");
  await visit(page, "/triggers/al-held");
  await expect(page.getByText("does not run while muted")).toBeVisible();

  await ask("POST", "apply", [{ ...trigger, when: [{ ...when[0], op: ">" }] }], 0);
  await expect(page.getByText("held back by a mute")).toBeVisible();
  await page.getByRole("button", { name: "Unmute", exact: true }).click();
  await expect(dialog).toContainText("al-wait will run now");
  await dialog.getByRole("button", { name: "Unmute" }).click();
  await expect(page.getByRole("table", { name: "Runs of al-held" })).toContainText(/al-wait.*succeeded/);
});

test("a shipped trigger folds its evidence, takes a threshold for one host, and warns of a template", async ({
  page,
}) => {
  const { items } = await read("suggestions?cluster=web");
  const shipped = items.find(({ id }: { id: string }) => id === "disk-filling").documents.at(-1);
  expect((await ask("POST", "apply", [{ ...shipped, enabled: false }], 0)).ok).toBe(true);
  await logIn(page, "ada", 0, "/admin/triggers/disk-filling");
  await expect(page.getByRole("button", { name: "Evidence: The largest directories" })).toBeVisible();
  const script = page.getByRole("textbox", { name: "Script", exact: true });
  await expect(script).toHaveCount(0);

  await page.getByRole("button", { name: "Use a different threshold on one host" }).click();
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await expect(page.getByText("Choose a host.", { exact: true })).toBeVisible();
  await page.getByRole("combobox", { name: "Except on the host" }).click();
  await page.getByRole("option", { name: "web01" }).click();
  await page.getByLabel("Its threshold").fill("97");
  await page.getByRole("button", { name: "Add a script" }).click();
  await script.fill('ls "{{ $labels.mountpoint }}"');
  const warning = page.getByRole("status").filter({ hasText: "$RSCALER_LABEL_mountpoint" });
  await expect(warning).toContainText("no template");
  await accessible(page);
  await shot(page, "trigger-shipped");
  await script.fill('ls "$RSCALER_LABEL_mountpoint"');
  await expect(warning).toHaveCount(0);
  await page.getByRole("button", { name: "Save", exact: true }).click();

  await expect(page.getByText(/^Fires when/)).toContainText(/> 90 % \(on web01 > 97 %\)/);
  const evidence = page.locator("dl.facts details");
  await expect(evidence.locator("pre")).toBeHidden();
  await evidence.getByText("The largest directories", { exact: true }).click();
  await expect(evidence.locator("pre")).toBeVisible();
  await shot(page, "trigger-shipped-page");

  await visit(page, "/admin/triggers/disk-filling");
  await expect(page.getByLabel("Its threshold")).toHaveValue("97");
  await page.getByRole("button", { name: "CPU", exact: true }).click();
  await expect(page.getByLabel("Summary")).toHaveValue(/^CPU is/);
  await page.close();
  await ask("DELETE", "triggers/disk-filling", undefined, 0);
});
