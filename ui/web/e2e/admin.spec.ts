import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  accessible,
  ask,
  expect,
  logIn,
  logInByForm,
  logOut,
  PASSWORD,
  peer,
  plan,
  saveEnded,
  shot,
  test,
  visit,
} from "./fixture";

test("a user is made, given another role and password, and deleted while logged in", async ({
  page,
  browser,
  complaints,
}) => {
  await logIn(page, "ada", 0, "/admin/users/+new");
  await page.getByLabel("Name").fill("ines");
  await page.getByRole("textbox", { name: "Password" }).fill("short");
  await page.getByRole("button", { name: "Create user" }).click();
  const wrong = page.locator(".mantine-InputWrapper-root", { hasText: "Password" });
  await expect(wrong.locator(".mantine-InputWrapper-error")).toBeVisible();
  complaints.splice(0);
  await accessible(page);
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await page.getByRole("button", { name: "Create user" }).click();
  await expect(page).toHaveURL(/users\/ines$/);
  await shot(page, "user");
  const theirs = await (await browser.newContext()).newPage();
  await logInByForm(theirs, "ines");
  await expect(theirs.getByRole("link", { name: "Run a command" })).toHaveCount(0);
  await page.getByLabel("Role").first().click();
  await page.getByRole("option", { name: "operator" }).click();
  await page.getByRole("button", { name: "Save" }).click();
  const version = async () => (await (await ask("GET", "users/ines?consistency=linearizable")).json()).version;
  await expect.poll(version).toBe(2);
  await saveEnded(page);
  // A session keeps the rights that its user had at the login. The next session gets the new ones.
  await page.getByRole("textbox", { name: "Password" }).fill("another horse entirely");
  await page.getByRole("button", { name: "Save" }).click();
  await expect.poll(version).toBe(3);
  await theirs.reload();
  await expect(theirs.getByRole("button", { name: "Log in" })).toBeVisible();
  await theirs.getByRole("textbox", { name: "User" }).fill("ines");
  await theirs.getByRole("textbox", { name: "Password" }).fill("another horse entirely");
  await theirs.getByRole("button", { name: "Log in" }).click();
  await expect(theirs.getByRole("link", { name: "Run a command" }).first()).toBeVisible();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText("ines is deleted.")).toBeVisible();
  await theirs.reload();
  await expect(theirs.getByRole("button", { name: "Log in" })).toBeVisible();
  await theirs.context().close();
});

test("a pushed project shows its tasks, files and versions, and a task becomes an action", async ({ page }) => {
  const directory = mkdtempSync(join(tmpdir(), "project-"));
  writeFileSync(join(directory, "fabfile.py"), "from fabric.api import run\ndef deploy(): run('true')\n");
  writeFileSync(join(directory, "site.yml"), "- hosts: all\n");
  const env = { ...process.env, RSCALER_API: peer(0), RSCALER_TOKEN: plan.token };
  execFileSync(plan.binary, ["projects", "push", "shop", directory], { env, stdio: "pipe" });
  rmSync(directory, { recursive: true });
  await logIn(page, "ada", 0, "/projects");
  await page.getByRole("table", { name: "Projects" }).getByRole("link", { name: "shop" }).click();
  await expect(page.getByRole("table", { name: "Scripts" })).toContainText("site.yml");
  await expect(page.getByRole("table", { name: "Fabric tasks" })).toContainText("deploy");
  await accessible(page);
  await shot(page, "project");
  await page.getByRole("tab", { name: "Versions" }).click();
  await page.getByRole("link", { name: "Version 1" }).click();
  await page.getByRole("button", { name: "Show site.yml" }).click();
  await expect(page.getByRole("dialog")).toContainText("- hosts: all");
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  await page.getByRole("tab", { name: "Scripts and tasks" }).click();
  await page.getByRole("button", { name: "Make an action for deploy" }).click();
  await page.getByRole("link", { name: "shop-deploy" }).click();
  await expect(page).toHaveURL(/actions\/shop-deploy$/);
  const action = await (await ask("GET", "actions/shop-deploy?consistency=linearizable")).json();
  expect(action).toMatchObject({ type: "fabric", project: "shop", path: "fabfile.py", tasks: ["deploy"] });
});

test("a token is made with its end, works, is listed, and is taken back", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/tokens/+new");
  await page.getByLabel("Name").fill("build");
  await page.getByLabel("Role").first().click();
  await page.getByRole("option", { name: "operator" }).click();
  await page.getByLabel("Expires").fill("1h");
  await page.getByRole("button", { name: "Create token" }).click();
  const token = (await page.getByRole("dialog").locator("pre").textContent()) ?? "";
  const status = async () =>
    (await fetch(`${peer(0)}/api/v1/whoami`, { headers: { authorization: `Bearer ${token}` } })).status;
  await expect.poll(status).toBe(200);
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  const table = page.getByRole("table", { name: "Tokens" });
  await expect(table.locator("tr", { hasText: "build" })).toContainText(/in 5\d min/);
  await shot(page, "tokens");
  await page.getByRole("button", { name: "Who is logged in" }).click();
  await expect(table).toContainText("user ada");
  await visit(page, "/admin/tokens/build");
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText("build is deleted.")).toBeVisible();
  await expect.poll(status).toBe(401);
});

test("host keys are shown, and forgotten after a question", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/nodes/web02?view=keys");
  await expect(page.locator("pre.block").first()).toContainText(/ssh-|ecdsa/);
  await page.getByRole("button", { name: "Forget these keys" }).click();
  await accessible(page);
  await page.getByRole("dialog").getByRole("button", { name: "Forget" }).click();
  // The peer connects again within a second and records the key, because the profile accepts new keys.
  await expect(page.getByRole("dialog")).toHaveCount(0);
  const events = await (await ask("GET", "events?type=host-key&name=web02")).json();
  expect(events.items.length).toBeGreaterThan(0);
});

test("the tasks of a Fabric script are listed with their arguments and docstrings", async ({ page }) => {
  const content = 'from fabric import task\n@task\ndef release(c, version, workers=4):\n    "Installs the shop."\n';
  expect((await ask("PUT", "files/release.py", { content }, 0)).status).toBe(201);
  await logIn(page, "ada", 0, "/admin/files/release.py");
  await page.getByText("Fabric tasks").click();
  const cells = page.getByRole("table", { name: "Fabric tasks" }).getByRole("cell");
  await expect(cells).toHaveText(["release", "version, workers=4", "Installs the shop."]);
  await shot(page, "fabric-tasks");
});

test("a test message to a closed port shows why it was not delivered", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/actions/+new");
  await page.getByRole("textbox", { name: "Name" }).fill("tell-nobody");
  await page.locator('input[data-pointer="/type"]').click();
  await page.getByRole("option", { name: "webhook" }).click();
  await page.locator('input[data-pointer="/url"]').click();
  await page.getByRole("option", { name: "enter it here" }).click();
  await page.locator('textarea[aria-label="URL"]').fill("http://127.0.0.1:1/");
  await page.getByRole("button", { name: "Create action" }).click();
  await page.getByRole("button", { name: "Send a test message" }).click();
  await expect(page.getByText(/refused/i).first()).toBeVisible();
});

test("settings are refused where they are wrong, and kept where they are right", async ({ page, complaints }) => {
  await logIn(page, "ada", 0, "/admin/settings");
  const raw = page.getByLabel("Raw samples are kept for");
  await raw.fill("ten days");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.locator(".mantine-InputWrapper-error")).toBeVisible();
  complaints.splice(0);
  await raw.fill("14 days");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("The settings are saved.")).toBeVisible();
  await page.reload();
  await expect(raw).toHaveValue("14d");
  await expect(page.getByText("the single samples older than 14d will be deleted")).toBeVisible();
});

test("documents are applied all at once, after a look at what they would change", async ({ page, complaints }) => {
  await logIn(page, "ada", 0, "/admin");
  await page.getByRole("button", { name: "Apply YAML" }).click();
  const dialog = page.getByRole("dialog");
  const editor = dialog.locator(".cm-content");
  const write = async (text: string) => {
    await editor.click();
    await page.keyboard.press("Control+a");
    await page.keyboard.insertText(text);
  };
  await write("kind: cluster\nname: yard\n---\nkind: counter\nname: seeds\ntype: push\nclusters: [nowhere]\n");
  await dialog.getByRole("button", { name: "What would change?" }).click();
  await expect(dialog.getByRole("alert")).toContainText("nowhere");
  complaints.splice(0);
  await write("kind: cluster\nname: yard\n---\nkind: counter\nname: seeds\ntype: push\nclusters: [yard]\n");
  await dialog.getByRole("button", { name: "What would change?" }).click();
  await expect(dialog.getByRole("table", { name: "What would change" })).toContainText("counter seeds");
  await accessible(page);
  await shot(page, "apply");
  expect((await ask("GET", "clusters/yard?consistency=linearizable")).status).toBe(404);
  await dialog.getByRole("button", { name: "Apply", exact: true }).click();
  await expect(page.getByText("2 changes applied.")).toBeVisible();
  expect((await ask("GET", "counters/seeds?consistency=linearizable")).status).toBe(200);

  await ask("DELETE", "counters/seeds");
  await page.goto(`${peer(0)}/events?object=counter&name=seeds`);
  await page.getByText(/seeds.* was deleted/).click();
  await dialog.getByRole("button", { name: "Undo this change…" }).click();
  await expect(dialog.getByRole("table", { name: "What would change" })).toContainText("counter seeds");
  await accessible(page);
  await shot(page, "undo");
  await dialog.getByRole("button", { name: "Make these changes" }).click();
  await expect(page.getByText("The change is undone.")).toBeVisible();
  expect((await ask("GET", "counters/seeds?consistency=linearizable")).status).toBe(200);
});

test("a mute keeps a cluster's triggers still", async ({ page }) => {
  await logIn(page, "ada", 0, "/triggers/busy");
  await page.getByRole("button", { name: "Mute…" }).click();
  const dialog = page.getByRole("dialog", { name: "Mute busy" });
  await dialog.getByText("All triggers of web").click();
  await dialog.getByText("30 min").click();
  await dialog.getByLabel("Reason").fill("new disks");
  await accessible(page);
  await dialog.getByRole("button", { name: "Mute for 30 min" }).click();
  await expect(page.getByText("Muted web for 30 min.")).toBeVisible();
  await visit(page, "/admin/maintenance-windows");
  const row = page.getByRole("table", { name: "Mutes" }).locator("tr", { hasText: "new disks" });
  await row.getByRole("link").first().click();
  await page.getByRole("button", { name: "Delete" }).click();
  await expect(page.getByRole("dialog")).toContainText(/relieve.* can run again/);
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText(/is deleted\./).first()).toBeVisible();
});

test("a command runs on several nodes that are picked", async ({ page }) => {
  await logIn(page, "otto", 0, "/run");
  await page.getByText("On hosts").click();
  for (const name of ["web00", "web02"]) {
    await page.getByLabel("Hosts", { exact: true }).first().fill(name);
    await page.getByRole("option", { name }).click();
  }
  await page.keyboard.press("Escape");
  await page.getByRole("textbox", { name: "Command" }).fill("echo here; exit $((2 + 2))");
  await page.getByRole("button", { name: "Run on web00, web02" }).click();
  await expect(page).toHaveURL(/\/runs\/\d+$/);
  await expect(page.locator("h1")).toContainText("failed on web00, web02");
  await expect(page.getByText("exit 4")).toBeVisible();
  await shot(page, "run-several");
});

test("an action asks for its parameters, and the step of a schedule waits for approval", async ({ page }) => {
  const parameters = [
    { name: "who", required: true },
    { name: "word", choices: ["hello", "bye"], default: "hello" },
    { name: "pin", secret: true },
  ];
  expect(
    (await ask("POST", "actions", { name: "greet", type: "command", script: 'echo "$word $who"', parameters })).ok,
  ).toBe(true);
  await logIn(page, "ada", 0, "/run?action=greet");
  await page.getByText("By labels or names").click();
  await page.getByLabel("With names").fill("web00, web?1");
  await expect(page.getByRole("button", { name: "Run on 2 hosts" })).toBeDisabled();
  await page.getByRole("textbox", { name: "who" }).fill("$(world)");
  await page.getByLabel("pin", { exact: true }).fill("not-for-the-page");
  await page.getByRole("button", { name: "Run on 2 hosts" }).click();
  await expect(page.locator("h1").getByText("succeeded")).toBeVisible();
  await expect(page.getByRole("log")).toHaveText(["hello $(world)"]);
  await page.getByRole("button", { name: "Edit and run again" }).click();
  await expect(page.getByRole("textbox", { name: "who" })).toHaveValue("$(world)");
  await expect(page.getByLabel("pin", { exact: true })).toHaveValue("");

  const steps = [{ action: "greet", target: { nodes: ["web00"] }, with: { who: "all" }, approve: true }];
  expect((await ask("POST", "schedules", { name: "often", every: "1s", steps })).ok).toBe(true);
  await page.goto(`${peer(0)}/schedules/often`);
  await expect(page.getByRole("list", { name: "Next times" }).getByRole("listitem")).toHaveCount(5);
  await expect(page.getByRole("table", { name: "Runs of often" })).toContainText("needs approval");
  await page.getByRole("button", { name: "Disable" }).click();
  await expect(page.locator("h1").getByText("disabled")).toBeVisible();
  await page.getByRole("link", { name: "Fleet", exact: true }).click();
  await page.getByRole("listitem").filter({ hasText: "would run greet" }).getByRole("link", { name: "Review" }).click();
  await expect(page.getByRole("region", { name: "Approval" })).toContainText("greet on hosts named web00");
  await accessible(page);
  await page.getByRole("button", { name: "Approve" }).click();
  await expect(page.getByRole("log")).toContainText("hello all");
  await expect(page.getByText("approved by ada")).toBeVisible();
});

test("a backup is saved as a file, and its key too until a person has saved that", async ({ page }) => {
  await logIn(page, "ada", 0, "/peers");
  const files = new Map<string, Promise<string>>();
  page.on("download", (file) => files.set(file.suggestedFilename(), file.path()));
  const content = async (name: string) => readFileSync(await (files.get(name) ?? ""));
  await page.getByRole("button", { name: "Download a backup" }).click();
  await expect.poll(() => [...files.keys()].sort()).toEqual(["rscaler.backup", "rscaler.backup.recovery-key"]);
  expect((await content("rscaler.backup")).length).toBeGreaterThan(1000);
  const key = (await content("rscaler.backup.recovery-key")).toString().trim();
  await expect(page.getByRole("dialog")).toContainText(key);
  await shot(page, "recovery-key");
  await page.getByRole("button", { name: "I have saved it" }).click();
  await expect(page.getByRole("dialog")).toBeHidden();

  files.clear();
  await page.getByRole("button", { name: "Download a backup" }).click();
  await expect(page.getByText("The backup is downloaded")).toBeVisible();
  await expect.poll(() => [...files.keys()]).toEqual(["rscaler.backup"]);
});

test("who is logged out by an admin is told so", async ({ page, browser, complaints }) => {
  const theirs = await (await browser.newContext()).newPage();
  await logIn(theirs, "otto");
  await logIn(page, "ada", 0, "/admin/tokens?sessions=true");
  const session = page.getByRole("table", { name: "Tokens" }).locator("tr", { hasText: "user otto" }).first();
  await session.getByRole("link").first().click();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText(/is deleted\./).first()).toBeVisible();
  complaints.splice(0);
  await theirs.context().close();
  await logOut(page, /ada/);
});

test("a cluster's size is typed freely, and shrinking asks first", async ({ page }) => {
  // The hosts were made by hand and the cluster does not grow, so nothing is asked of EC2.
  const documents = [
    {
      kind: "ec2-profile",
      name: "none",
      region: "eu-west-1",
      image_id: "ami-12c6146b",
      instance_type: "t3.small",
      endpoint_url: "http://127.0.0.1:1",
      credentials: '{"access_key_id": "test", "secret_access_key": "test"}',
    },
    { kind: "action", name: "grow", type: "deploy-node", ec2_profile: "none", ssh_profile: "ops" },
    { kind: "scaling-policy", name: "web", cluster: "web", min: 1, max: 9, deploy: "grow" },
  ];
  expect((await ask("POST", "apply", documents, 0)).status).toBe(200);
  await logIn(page, "otto", 0, "/clusters/web?view=scaling");
  const size = page.getByLabel("How many hosts web should have");
  await size.fill("20");
  await expect(page.getByRole("button", { name: "Only 1 to 9" })).toBeDisabled();
  for (const key of ["Backspace", "Backspace", "2", "Enter"]) {
    await size.press(key);
  }
  const dialog = page.getByRole("dialog", { name: "Shrink web to 2 hosts?" });
  await expect(dialog).toContainText("deleted with their disks");
  await shot(page, "shrink");
  await dialog.getByRole("button", { name: /^Remove/ }).click();
  await expect(page.locator(".feed")).toContainText(/Ordered the removal of 1 host: user otto asked for it.*→ 2/);
});
