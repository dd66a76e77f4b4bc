/** One peer that has only its token, and a real sshd. The tests build on each other. */

import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { accessible, ask, counted, expect, logIn, PASSWORD, peer, plan, shot, test } from "./fixture";

const host: { hostname: string; port: number; user: string; key: string; fingerprint: string } = JSON.parse(
  process.env["RSCALER_UI_HOST"] ?? "{}",
);

async function names(kinds: string): Promise<string[]> {
  const { items } = await (await ask("GET", kinds, undefined, 0)).json();
  return items.map(({ name }: { name: string }) => name);
}

test.describe.configure({ mode: "serial" });
// Most people see the animations, which the other tests turn off.
test.use({ contextOptions: { reducedMotion: "no-preference" } });

/** The host is this machine, whose own services a test must not touch. So these are the answers to their first readings. */
const TRIALS: Record<string, object> = {
  redis: { output: { stdout: "" } },
  postgresql: { output: { stdout: "" }, failure: "grant it the role pg_monitor" },
};

test.beforeEach(async ({ page }) => {
  await page.route("**/api/v1/counters/try", (route) =>
    route.fulfill({ json: TRIALS[route.request().postDataJSON().name] ?? { absent: true } }),
  );
});

test("a website is tried before it is saved, even without hosts, and its cluster shows it", async ({ page }) => {
  await page.unroute("**/api/v1/counters/try");
  await page.goto(peer(0));
  await page.getByRole("textbox", { name: "Token" }).fill(plan.token);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("button", { name: "Add", exact: true }).click();
  await expect(page.getByRole("menuitem")).toHaveText([
    "Add hosts",
    "Add a JVM",
    "Add a website",
    "Add a database",
    "Set up scaling",
  ]);
  await page.getByRole("menuitem", { name: "Add a website" }).click();
  await page.getByRole("textbox", { name: "URL" }).fill(`${peer(0)}/api/v1/nodes`);
  await page.getByRole("textbox", { name: "Name" }).fill("site");
  await page.getByRole("button", { name: "Test and watch" }).click();
  await expect(page.getByRole("alert")).toContainText("401");
  await expect(page.getByRole("button", { name: "Watch it anyway" })).toBeVisible();
  expect([await names("clusters"), await names("counters")]).toEqual([[], []]);
  await accessible(page);

  await page.getByRole("textbox", { name: "URL" }).fill(`${peer(0)}/healthz`);
  await page.getByRole("button", { name: "Test and watch" }).click();
  await page.getByRole("link", { name: "Open the cluster" }).click();
  await expect(page.getByRole("table", { name: "Websites and ports" })).toContainText("/healthz");
  await ask("PATCH", "counters/site", { interval: "2s", timeout: "1s" }, 0);
  await expect(page.getByText("answers", { exact: true })).toBeVisible({ timeout: 30_000 });
  await accessible(page);
  await ask("DELETE", "counters/site", undefined, 0);
  await ask("DELETE", "clusters/default", undefined, 0);
});

test("from the log-in to graphs it takes at most 8 clicks and 4 fields", async ({ page }) => {
  test.slow();
  const effort = await counted(page);
  let searches = 0;
  await page.route("**/find-services", (route) => {
    searches += 1;
    return route.fulfill({ json: { services: [{ pack: "postgresql" }, { pack: "redis" }] } });
  });
  await page.goto(peer(0));
  await page.getByRole("textbox", { name: "Token" }).fill(plan.token);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await shot(page, "first-user");
  await page.getByRole("button", { name: "Create user" }).click();
  await page.getByRole("textbox", { name: "Hosts" }).fill(`${host.user}@${host.hostname}:${host.port}`);
  await page.getByRole("textbox", { name: "Private key" }).fill(host.key);
  await accessible(page);
  await page.getByRole("button", { name: "Connect to 1 host" }).click();
  await expect(page.getByText(host.fingerprint)).toBeVisible();
  expect(await names("nodes")).toEqual([]);
  await accessible(page);
  await page.getByRole("button", { name: "Trust this key" }).click();
  for (const name of ["CPU", "Memory", "Disk space", "Network"]) {
    const panel = page.getByRole("region", { name, exact: true });
    await panel.scrollIntoViewIfNeeded();
    await expect(panel.locator("canvas")).toBeVisible({ timeout: 60_000 });
    await expect(panel.locator(".legend")).toContainText(/\d/, { timeout: 60_000 });
  }
  await expect(page.getByRole("button", { name: /^lo in/ })).toHaveCount(0);
  expect(effort).toEqual({ click: 4, input: 4 });
  await shot(page, "first-graphs");

  await page.getByRole("button", { name: "Create 20 triggers" }).click();
  await expect(page.getByText("created. Messages go to")).toContainText("nobody");
  expect(await names("triggers")).toHaveLength(20);

  expect(searches).toBe(0);
  await page.getByRole("button", { name: "Look for services" }).click();
  const services = page.getByRole("region", { name: "Found services" });
  await expect(services).toContainText("found: postgresql, redis");
  await expect(services).not.toContainText("can't be read");
  // For the same reason, the packs are only checked.
  await page.route("**/api/v1/apply", (route) => route.continue({ url: `${route.request().url()}?dry_run=true` }));
  const applied = page.waitForRequest("**/api/v1/apply");
  await services.getByRole("button", { name: "Watch them" }).click();
  const documents: { kind: string; labels: { pack: string } }[] = (await applied).postDataJSON();
  expect(new Set(documents.map(({ kind, labels }) => `${labels.pack} ${kind}`))).toEqual(
    new Set(
      ["postgresql", "redis"].flatMap((pack) => ["counter", "trigger", "dashboard"].map((kind) => `${pack} ${kind}`)),
    ),
  );
  await expect(services).toContainText("Now watched: postgresql, redis.");
  await expect(services).toContainText("postgresql can't be read yet: grant it the role pg_monitor");

  await page.goto(`${peer(0)}/`);
  await expect(page.getByRole("table", { name: "Hosts" }).getByRole("meter")).toHaveCount(3);
  await page.getByRole("button", { name: "CPU" }).click();
  await expect(page).toHaveURL(/sort=-CPU/);
  await page.getByRole("checkbox", { name: "Select all" }).check();
  await page.getByRole("link", { name: "Run…" }).click();
  await expect(page).toHaveURL(`${peer(0)}/run?node=${host.hostname}`);
});

test("a key that the host refuses leaves nothing behind, and can be corrected", async ({ page }) => {
  const { privateKey } = generateKeyPairSync("ed25519");
  const wrong = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: PASSWORD });
  await ask("DELETE", `nodes/${host.hostname}`, undefined, 0);
  await logIn(page, "admin", 0, "/hosts/+add");
  const inventory = `[web]\nbox ansible_host=${host.hostname} ansible_port=${host.port}\nlocalhost ansible_connection=local`;
  await page.getByRole("textbox", { name: "Hosts" }).fill(inventory);
  await expect(page.getByRole("list", { name: "Left out" })).toContainText("localhost");
  await page.getByText("With a new key").click();
  await page.getByRole("textbox", { name: "User" }).fill(host.user);
  await page
    .locator("input[type=file]")
    .setInputFiles({ name: "key", mimeType: "text/plain", buffer: Buffer.from(`\ufeff${wrong}`, "utf16le") });
  const passphrase = page.getByRole("textbox", { name: "Passphrase" });
  await passphrase.fill("mistyped");
  await page.getByRole("button", { name: "Connect to 1 host" }).click();
  await expect(page.getByRole("form", { name: "Add hosts" })).toContainText("passphrase");
  await passphrase.fill(PASSWORD);
  await page.getByRole("button", { name: "Connect to 1 host" }).click();
  await page.getByRole("button", { name: "Trust this key" }).click();
  await expect(page.getByRole("list", { name: "Hosts" })).toContainText("The host refuses the log-in");
  await page.getByRole("button", { name: "Back to the form" }).click();
  await expect(page.getByRole("textbox", { name: "Hosts" })).toHaveValue(inventory);
  expect([await names("nodes"), await names("ssh-profiles")]).toEqual([[], [host.user]]);

  await page.getByText("With an SSH profile").click();
  await page.getByRole("button", { name: "Connect to 1 host" }).click();
  await expect(page.getByRole("heading", { name: "Watch box" })).toBeVisible();
});

test("a host without a recorded key is new, and its failed run can be dismissed", async ({ page }) => {
  // At the address of the first host, its recorded key would count.
  const { hostname, port, user } = { ...host, hostname: "localhost" };
  await ask("POST", "nodes", { name: "other", cluster: "default", hostname, port, ssh_profile: user }, 0);
  await logIn(page, "admin", 0, "/hosts/other");
  await page.getByRole("button", { name: "Menu of other" }).click();
  await page.getByRole("menuitem", { name: "Test connection" }).click();
  const result = page.getByRole("status", { name: "Result of the connection test" });
  await expect(result).toContainText("This host is new.");
  await expect(result).toContainText(host.fingerprint);
  await result.getByRole("button", { name: "Trust this key" }).click();
  await expect(result).toContainText("It runs scripts");

  const fail = () => ask("POST", "nodes/box/run", { command: "exit 3" }, 0);
  expect((await fail()).status).toBe(202);
  await page.goto(peer(0));
  const dismiss = page.getByRole("button", { name: /^Dismiss/ });
  await dismiss.click();
  await page.reload();
  await expect(page.getByText("1 dismissed in this browser")).toBeVisible();
  await expect(dismiss).toBeHidden();
  await fail();
  await expect(dismiss).toBeVisible();
});

test("a database is saved with its password as a secret, and its row has buttons instead of commands", async ({
  page,
}) => {
  // The pack would also read the services of this machine, so the entry is only checked.
  const server = "db.invalid:6379";
  await page.route("**/api/v1/clusters/default/services", (route) =>
    route.fulfill({ json: { server, created: [], warnings: [] } }),
  );
  const reason = `can't be read. If it has TLS: rscaler services add redis ${server} --from box --tls`;
  const row = { node: "box", cluster: "default", pack: "redis", server, state: "unreadable", reason };
  await page.route("**/api/v1/services?*", (route) => route.fulfill({ json: { items: [row], next: null } }));
  await logIn(page, "admin", 0, "/hosts/box");
  await expect(page.getByText("If it has TLS: choose “Address and log-in”")).toBeVisible();
  await page.getByRole("link", { name: "Address and log-in" }).click();
  await expect(page.getByRole("checkbox", { name: "Use TLS" })).toBeChecked();
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  const added = page.waitForRequest("**/clusters/default/services");
  await page.getByRole("button", { name: "Add the server" }).click();
  const secret = "redis-db.invalid-6379";
  expect((await added).postDataJSON()).toEqual({ pack: "redis", server, node: "box", tls: true, password: { secret } });
  expect(await names("secrets")).toContain(secret);
  await expect(page.getByRole("complementary", { name: "First reading" })).toContainText("can't be read");
  await accessible(page);
});

test("a host gets a name, and logs in with a key that the peer has made", async ({ page }, testInfo) => {
  await page.context().grantPermissions(["clipboard-read"]);
  await logIn(page, "admin", 0, "/hosts/+add");
  await page.getByText("With a new key").click();
  await page.getByRole("button", { name: "Make a key" }).click();
  await page.getByRole("button", { name: "Copy" }).click();
  await accessible(page);
  const home = testInfo.outputPath("home");
  mkdirSync(home, { recursive: true });
  execFileSync("sh", ["-c", await page.evaluate(() => navigator.clipboard.readText())], { env: { HOME: home } });
  // The test's sshd has its own file of keys.
  const keys = readFileSync(`${home}/.ssh/authorized_keys`, "utf8");
  const command = `echo '${keys}' >> "$RSCALER_DIR/authorized_keys"`;
  const { run } = await (await ask("POST", "nodes/box/run", { command }, 0)).json();
  await expect.poll(async () => (await (await ask("GET", `runs/${run}`, undefined, 0)).json()).state).toBe("succeeded");
  await ask("DELETE", "nodes/box", undefined, 0);

  await page.getByRole("textbox", { name: "Hosts" }).fill(`${host.user}@${host.hostname}:${host.port}`);
  await page.getByRole("textbox", { name: "Name" }).fill("shop01");
  await page.getByRole("button", { name: "Connect to 1 host" }).click();
  await page.getByRole("button", { name: "Trust this key" }).click();
  await expect(page.getByRole("heading", { name: "Watch shop01" })).toBeVisible();
  await ask("DELETE", "nodes/shop01", undefined, 0);
  await ask("DELETE", `ssh-profiles/${host.user}-2`, undefined, 0);
});

test("from Fleet to a cluster that scales it takes at most 10 clicks and 8 fields", async ({ page }) => {
  test.slow();
  // The only machine becomes the standby host.
  for (const node of await names("nodes")) {
    await ask("DELETE", `nodes/${node}`, undefined, 0);
  }
  const effort = await counted(page);
  await logIn(page, "admin");
  Object.assign(effort, { click: 0, input: 0 });
  await page.getByRole("button", { name: "Add", exact: true }).click();
  await page.getByRole("menuitem", { name: "Set up scaling" }).click();
  await page.getByRole("textbox", { name: "Standby hosts" }).fill(`${host.hostname}:${host.port}`);
  await expect(page.getByRole("button", { name: "Save anyway" })).toBeVisible();
  await page.getByRole("button", { name: "Check and record the keys" }).click();
  await expect(page.getByRole("status", { name: "Result of the check" })).toContainText("It works.", {
    timeout: 60_000,
  });
  await page.getByRole("textbox", { name: "Script" }).fill("true");
  await page.getByRole("textbox", { name: "Near" }).fill("70%");
  await expect(page.getByRole("complementary", { name: "Preview" })).toContainText("this launches 1 host");
  await accessible(page);
  await shot(page, "set-up-scaling");
  await page.getByRole("button", { name: "Save and launch 1 host" }).click();
  await expect(page.getByRole("table", { name: "Rules" })).toContainText("Keep CPU near 70 %");
  await expect(page.getByRole("table", { name: "Machines in service" })).toContainText("default-1", {
    timeout: 60_000,
  });
  expect(effort).toEqual({ click: 4, input: 3 });
});
