/** A peer allows 30 attempts to log in from one address, and then one in two seconds. These tests make about 30. */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import { accessible, ask, expect, logIn, logInByForm, PASSWORD, peer, plan, shot, test, visit } from "./fixture";
import { CLIENT, type RunningProvider, startProvider } from "./provider";

const GROUPS = { staff: "readers", "cn=web,ou=teams": "web-team" };
/** The pages of the menu, and the lists below them. */
const PAGES = [
  ..."/ /outputs /monitor /triggers /runs /run /jobs /sessions /peers /events /admin".split(" "),
  ..."/dashboards /alerts /notifications /jobs?kind=action /jobs?kind=schedule".split(" "),
  ..."clusters counters secrets maintenance-windows users users/ada settings"
    .split(" ")
    .map((path) => `/admin/${path}`),
];
const running: RunningProvider[] = [];

async function put(path: string, body: object): Promise<void> {
  const response = await ask("PUT", path, { name: path.split("/")[1], ...body });
  expect(response.ok, await response.text()).toBe(true);
}

async function start(groupsIn: "id_token" | "userinfo" = "id_token"): Promise<RunningProvider> {
  const provider = await startProvider(`${peer(0)}/login/callback`, groupsIn);
  running.push(provider);
  return provider;
}

/** Starts a provider, and stores it under this name. */
async function register(name: string, groupsIn?: "userinfo"): Promise<RunningProvider> {
  const provider = await start(groupsIn);
  await put(`identity-providers/${name}`, { issuer: provider.issuer, ...CLIENT, groups: GROUPS });
  return provider;
}

async function signIn(page: Page, provider: string, account: string): Promise<void> {
  await page.getByRole("button", { name: `Continue with ${provider}` }).click();
  await page.getByLabel("Account").fill(account);
  await page.getByRole("button", { name: "Sign in" }).click();
}

async function choose(page: Page, label: string, option: string, nth = 0): Promise<void> {
  await page.getByRole("combobox", { name: label }).nth(nth).click();
  await page.getByRole("option", { name: option, exact: true }).click();
}

/** Opens pages, and waits until each has read what it shows. Returns the requests that were refused, and the errors shown. */
async function browse(page: Page, paths: string[]): Promise<string[]> {
  test.slow();
  const wrong: string[] = [];
  page.on("response", (response) => response.status() === 403 && wrong.push(response.url()));
  for (const path of paths) {
    await visit(page, path);
    await expect(page.getByRole("main").getByRole("heading", { level: 1 })).toBeVisible();
    await expect(page.getByRole("status", { name: "Loading" })).toHaveCount(0);
    wrong.push(...(await page.getByRole("alert").allTextContents()));
  }
  return wrong;
}

test.beforeAll(async () => {
  await put("clusters/db", {});
  await put("nodes/db00", { cluster: "db", hostname: "127.0.0.1", labels: { zone: "b" } });
  await put("counters/queries", { type: "push", clusters: ["db"] });
  await put("triggers/slow", {
    cluster: "db",
    when: [{ counter: "queries", op: ">", threshold: 9 }],
    steps: [{ action: "relieve", target: "cluster" }],
  });
  await put("groups/readers", { role: "viewer" });
  await put("groups/web-team", { grants: [{ role: "operator", clusters: ["web"] }] });
  await put("users/wanda", { groups: ["web-team"], password: PASSWORD });
  await put("users/zoe", { grants: [{ role: "viewer", labels: "zone=b" }], password: PASSWORD });
  await put("users/dora", { grants: [{ role: "admin", clusters: ["db"], terminals: false }], password: PASSWORD });
});

test.afterEach(() => Promise.all(running.splice(0).map((provider) => provider.stop())));

test("a group and a provider are set up in forms, and the groups in an ID token become roles", async ({
  page,
  browser,
}) => {
  const { issuer } = await start();
  await logIn(page, "ada", 0, "/admin/groups/+new");
  await page.getByLabel("Name").fill("on-call");
  await page.getByRole("group", { name: "Roles for some clusters" }).getByRole("button", { name: "Add" }).click();
  await choose(page, "Role", "operator", 1);
  await choose(page, "Clusters", "web");
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "More options" }).click();
  await choose(page, "Terminals", "no", 1);
  await accessible(page);
  await page.getByRole("button", { name: "Create group" }).click();
  await expect(page).toHaveURL(/groups\/on-call$/);
  await page.goto(`${peer(0)}/admin/identity-providers/+new`);
  await expect(page.getByText(`${peer(0)}/login/callback`)).toBeVisible();
  await page.getByLabel("Name").fill("corp");
  await page.getByLabel("Issuer").fill(issuer);
  await page.getByLabel("Client ID").fill(CLIENT.client_id);
  await page.getByRole("combobox", { name: "Client secret" }).click();
  await page.getByRole("option").nth(1).click();
  await page.locator("input[type=password]").fill(CLIENT.client_secret);
  await page.getByLabel("Group at the provider 1").fill("cn=web,ou=teams");
  await choose(page, "Group here 1", "on-call");
  await accessible(page);
  await shot(page, "identity-provider");
  await page.getByRole("button", { name: "Create identity provider" }).click();
  await expect(page).toHaveURL(/identity-providers\/corp$/);

  const theirs = await (await browser.newContext()).newPage();
  await theirs.goto(`${peer(0)}/hosts/web00?view=runs`);
  await signIn(theirs, "corp", "olga");
  const run = theirs.getByRole("main").getByRole("link", { name: "Run", exact: true });
  await expect(run).toHaveAttribute("href", "/run?node=web00");
  await expect(theirs).toHaveURL(`${peer(0)}/hosts/web00?view=runs`);
  await expect(theirs.getByRole("link", { name: "Terminal" })).toHaveCount(0);
  await theirs.getByRole("button", { name: "olga@example.org" }).click();
  await expect(theirs.getByRole("menu")).toContainText("viewer of everything");
  await expect(theirs.getByRole("menu")).toContainText("operator of web, without terminals");

  await page.getByLabel("Description").fill("Changed, so its logins end");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(theirs.getByText("Your session has ended.")).toBeVisible();
  await theirs.context().close();
});

test("groups that only userinfo tells become roles, and a token gives them to the command line", async ({ page }) => {
  await register("terse", "userinfo");
  await page.goto(`${peer(0)}/triggers/busy`);
  await signIn(page, "terse", "olga");
  await expect(page.getByRole("button", { name: "Run steps" })).toBeVisible();
  await visit(page, "/triggers/slow");
  await expect(page.getByRole("heading", { name: "slow" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Mute…" })).toHaveCount(0);
  await page.getByRole("button", { name: "olga@example.org" }).click();
  await page.getByRole("menuitem", { name: "Token for the command line" }).click();
  const lines = await page.getByRole("dialog").locator("pre").textContent();
  await accessible(page);
  const rscaler = (words: string) =>
    execFileSync("sh", ["-c", `${lines}\n"$0" ${words}`, plan.binary], { encoding: "utf8", stdio: "pipe" });
  expect(rscaler("whoami")).toContain("oidc/terse/olga@example.org");
  expect(() => rscaler("delete trigger slow --yes")).toThrow(/needs role admin/);
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();
  await page.getByRole("button", { name: "olga@example.org" }).click();
  await page.getByRole("menuitem", { name: "Log out" }).click();
  await expect(page.getByRole("button", { name: "Log in" })).toBeVisible();
  expect(() => rscaler("whoami")).toThrow();
});

test("a person whom the provider refuses, or who has no group here, is told why", async ({ page, complaints }) => {
  await register("strict");
  await page.goto(`${peer(0)}/runs`);
  await signIn(page, "strict", "mallory");
  await expect(page.getByRole("alert")).toContainText("has not logged you in: this account is locked");
  await signIn(page, "strict", "nils");
  await expect(page.getByRole("alert")).toContainText(/nils@example.org, who has no role here.*sales/);
  await expect(page).toHaveURL(`${peer(0)}/runs`);
  await accessible(page);
  await shot(page, "login-refused");
  complaints.splice(0);
});

test("a code works only once, with its state, and in the browser that began the log-in", async ({
  page,
  browser,
  complaints,
}) => {
  await register("careful");
  await page.goto(peer(0));
  // The page is kept from using the answer of the provider.
  await page.route("**/api/v1/session", (route) => route.abort(), { times: 1 });
  const returned = page.waitForRequest(/\/login\/callback\?/);
  await signIn(page, "careful", "olga");
  const callback = (await returned).url();
  await expect(page.getByRole("alert")).toContainText("The peer does not answer.");
  const begun = await page.context().cookies();

  await page.goto(callback.replace("state=", "state=x"));
  await expect(page.getByRole("alert")).toContainText("was not begun in this browser");
  const other = await (await browser.newContext()).newPage();
  await other.goto(peer(0));
  await other.getByRole("button", { name: "Continue with careful" }).click();
  await expect(other.getByLabel("Account")).toBeVisible();
  await other.goto(callback);
  await expect(other.getByRole("alert")).toContainText("was not begun in this browser");
  // With the state of its own log-in, only PKCE tells that the code is not for this browser.
  const redirected = other.waitForRequest(/\/auth\?/);
  await other.getByRole("button", { name: "Continue with careful" }).click();
  const state = new URL((await redirected).url()).searchParams.get("state");
  await expect(other.getByLabel("Account")).toBeVisible();
  await other.goto(callback.replace(/state=[^&]*/, `state=${state}`));
  await expect(other.getByRole("alert")).toContainText("invalid_grant");

  await page.goto(callback);
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
  await other.context().addCookies(begun);
  await other.goto(callback);
  await expect(other.getByRole("alert")).toContainText("invalid_grant");
  await other.context().close();
  complaints.splice(0);
});

test("a provider that is down is named, and a local user logs in all the same", async ({ page, complaints }) => {
  await (await register("down")).stop();
  await page.goto(peer(0));
  await page.getByRole("button", { name: "Continue with down" }).click();
  await expect(page.getByRole("alert")).toContainText("identity-provider down can't be used");
  complaints.splice(0);
  await logInByForm(page, "vera");
});

test("a user changes the password, and stays logged in", async ({ page, complaints }) => {
  await put("users/paula", { role: "viewer", password: PASSWORD });
  await logIn(page, "paula");
  await page.getByRole("button", { name: /^paula/ }).click();
  await page.getByRole("menuitem", { name: "Change password" }).click();
  const dialog = page.getByRole("dialog", { name: "Change password" });
  const submit = async (present: string, again: string) => {
    await dialog.getByLabel("Present password").fill(present);
    await dialog.getByLabel("New password", { exact: true }).fill("another long one");
    await dialog.getByLabel("New password again").fill(again);
    await dialog.getByRole("button", { name: "Change password" }).click();
  };
  await submit(PASSWORD, "another lnog one");
  await expect(dialog).toContainText("the new passwords differ");
  await submit("a guess", "another long one");
  await expect(dialog).toContainText("this is not your present password");
  await accessible(page);
  await shot(page, "change-password");
  complaints.splice(0);
  await submit(PASSWORD, "another long one");
  await expect(page.getByText("Your password is changed.")).toBeVisible();
  await page.reload();
  await expect(page.getByRole("button", { name: /^paula/ })).toBeVisible();
  const input = `another long one\n${PASSWORD}\n`;
  const { token } = await (await ask("POST", "login", { user: "paula", password: "another long one" })).json();
  await page.goto("about:blank");
  execFileSync(plan.binary, ["user", "password"], { input, env: { RSCALER_API: peer(0), RSCALER_TOKEN: token } });
  expect((await ask("POST", "login", { user: "paula", password: PASSWORD })).ok).toBe(true);
});

test("an operator of one cluster sees and does only that, and nothing is refused on the way", async ({ page }) => {
  await logIn(page, "wanda", 0, "/run");
  await page.getByRole("combobox", { name: "Cluster" }).click();
  await expect(page.getByRole("option")).toHaveText(["web"]);
  await page.getByRole("option").click();
  await page.getByRole("textbox", { name: "Command" }).fill("sleep 600");
  await page.getByRole("button", { name: "Run on cluster web" }).click();
  await page.getByRole("button", { name: "Cancel", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Cancel it" }).click();
  await expect(page.getByRole("heading", { level: 1 })).toContainText("cancelled");
  await visit(page, "/triggers/busy");
  await page.getByRole("button", { name: "Mute…" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Mute for 2 h" }).click();
  await page.getByRole("button", { name: "Unmute", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Unmute" }).click();
  await expect(page.getByRole("button", { name: "Mute…" })).toBeVisible();
  await expect(page.getByRole("link", { name: "Edit" })).toHaveCount(0);
  await visit(page, "/admin/counters");
  await expect(page.getByRole("link", { name: "Last readings" })).toBeVisible();
  await expect(page.getByRole("link", { name: "Access" })).toHaveCount(0);
  await visit(page, "/");
  await expect(page.getByRole("table", { name: "Hosts" })).toContainText("web00");
  await expect(page.getByRole("table", { name: "Hosts" })).not.toContainText("db00");
  await page.getByRole("link", { name: "web00", exact: true }).click();
  await expect(page.getByRole("link", { name: "Terminal" })).toBeVisible();
  await page.getByRole("button", { name: "Menu of web00" }).click();
  await page.getByRole("menuitem", { name: "Cordon…" }).click();
  await page.getByLabel("Reason (optional)").fill("new disk");
  await page.getByRole("dialog").getByRole("button", { name: "Cordon", exact: true }).click();
  await expect(page.getByText(/cordoned by .*wanda.*: new disk/)).toBeVisible();
  await page.getByRole("button", { name: "Uncordon" }).last().click();
  await expect(page.getByRole("button", { name: "Uncordon" })).toHaveCount(0);
  await page.getByRole("button", { name: "Menu of web00" }).click();
  await expect(page.getByRole("menuitem")).toHaveText([
    "Mute…",
    "Cordon…",
    "Test connection",
    "History",
    "Configuration",
  ]);
  await page.keyboard.press("Escape");
  const own = ["/clusters/web", "/clusters/web?view=scaling", "/hosts/web00", "/admin/actions/relieve"];
  expect(await browse(page, [...PAGES, ...own, "/clusters/db", "/hosts/db00", "/triggers/slow"])).toEqual([]);
});

test("a viewer of some labels sees those hosts and their cluster, and nothing is refused on the way", async ({
  page,
}) => {
  await logIn(page, "zoe", 0, "/clusters/db");
  await expect(page.getByRole("tab")).toHaveText(["Graphs", "Runs"]);
  await visit(page, "/triggers");
  await expect(page.getByText("Triggers can't be seen with your role.")).toBeVisible();
  const own = [
    "/clusters/db?view=scaling",
    "/hosts/db00?view=tasks",
    "/monitor?cluster=db&counter=queries",
    "/admin/clusters/db",
  ];
  expect(await browse(page, [...PAGES, ...own])).toEqual([]);
  const refusals = await (await ask("GET", "events?type=refused&actor=user/zoe")).json();
  expect(refusals.items).toEqual([]);
});

test("an admin of one cluster changes its objects, but not the shared ones", async ({ page }) => {
  await logIn(page, "dora", 0, "/triggers/slow");
  await page.getByRole("link", { name: "Edit" }).click();
  await page.getByLabel("Description").fill("Too many queries");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await expect(page).toHaveURL(`${peer(0)}/triggers/slow`);
  await expect(page.getByRole("link", { name: "Edit" })).toBeVisible();
  await expect(page.getByText("Too many queries")).toBeVisible();
  await visit(page, "/admin/actions/relieve");
  await expect(page.getByRole("link", { name: "History" })).toBeVisible();
  await expect(page.getByRole("tab", { name: "Form" })).toHaveCount(0);
});

test("the audit log shows what was changed and refused, masks secrets, and is exported", async ({ page }) => {
  await put("ssh-profiles/audited", { user: "before", password: "the first password" });
  await logIn(page, "ada", 0, "/admin/ssh-profiles/audited");
  await put("ssh-profiles/audited", { user: "after", password: "the second password" });
  await page.getByRole("link", { name: "History" }).click();
  const rows = page.getByRole("table", { name: "Events" }).locator("tbody tr");
  await expect(rows).toHaveCount(2);
  await rows.first().getByRole("button").click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByRole("row", { name: /^user/ }).getByRole("cell")).toHaveText(["user", "before", "after"]);
  await expect(dialog.getByRole("row", { name: /^password/ })).toContainText("***");
  await expect(dialog).toContainText(/From127\.0\.0\.1Session or token.*number \d+Hash[0-9a-f]{64}/);
  await accessible(page);
  await shot(page, "event");
  await page.keyboard.press("Escape");

  const saving = page.waitForEvent("download");
  await page.getByRole("link", { name: "Export" }).click();
  const text = readFileSync(await (await saving).path(), "utf8");
  const exported = text.trim().split("\n");
  expect(exported.map((line) => JSON.parse(line).type)).toEqual(["created", "updated"]);
  expect(text).not.toMatch(/(first|second) password/);

  const { token } = await (await ask("POST", "tokens", { name: "nosy", groups: ["web-team"] })).json();
  const refused = await fetch(`${peer(0)}/api/v1/users`, { headers: { authorization: `Bearer ${token}` } });
  expect(refused.status).toBe(403);
  await visit(page, "/events");
  await page.getByRole("checkbox", { name: "Audit trail only" }).click();
  await page.getByRole("textbox", { name: "Who did it" }).fill("token/nosy");
  await page.keyboard.press("Enter");
  await expect(rows).toHaveText([/GET \/api\/v1\/users.*refused.*token\/nosy/]);
});
