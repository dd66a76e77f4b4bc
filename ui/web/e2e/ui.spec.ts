import { readFileSync } from "node:fs";
import {
  accessible,
  ask,
  barriers,
  expect,
  live,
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

const PAGES: [string, string, string | RegExp][] = [
  ["fleet", "/", "Fleet"],
  ["monitoring", "/monitor?from=-15m", "Explore"],
  ["counter", "/monitor?cluster=web&counter=load&from=-5m", "Explore"],
  ["host", "/hosts/web00", "web00"],
  ["cluster", "/clusters/web", "web"],
  ["scaling", "/clusters/web?view=scaling", "web"],
  ["set-up-scaling", "/scaling/+new", "Set up scaling"],
  ["checks", "/outputs", "Last readings"],
  ["incidents", "/alerts", "Incidents"],
  ["triggers", "/triggers", "Triggers"],
  ["trigger", "/triggers/busy", "busy"],
  ["runs", "/runs", "Runs"],
  ["tasks", "/hosts/web00?view=history", "web00"],
  ["new-run", "/run", "Run a command"],
  ["jobs", "/jobs", "Jobs"],
  ["events", "/events", "Audit log"],
  ["peers", "/peers", "Control plane"],
  ["admin", "/admin", "All configuration"],
  ["secrets", "/admin/secrets", "Secrets"],
  ["scaling-form", "/admin/scaling-policies/+new", "New scaling policy"],
  ["trigger-form", "/admin/triggers/busy", "busy"],
  ["counter-yaml", "/admin/counters/load?view=yaml", "load"],
  ["settings", "/admin/settings", "Settings"],
];

test("a wrong password is told, and a right one leads to the page that was asked for", async ({ page, complaints }) => {
  await page.goto(`${peer(0)}/triggers/busy`);
  await page.getByRole("textbox", { name: "User" }).fill("ada");
  await page.getByRole("textbox", { name: "Password" }).fill("wrong");
  await page.getByRole("button", { name: "Log in" }).click();
  await expect(page.getByRole("alert")).toContainText("the user or the password is wrong");
  await accessible(page);
  await shot(page, "login");
  // The browser logs the refusal by itself.
  complaints.splice(0);
  await page.getByRole("textbox", { name: "Password" }).fill(PASSWORD);
  await page.getByRole("button", { name: "Log in" }).click();
  await expect(page.getByRole("heading", { name: "busy" })).toBeVisible();
  await page.reload();
  await expect(page.getByRole("heading", { name: "busy" })).toBeVisible();
  await page.getByRole("button", { name: /ada/ }).click();
  await page.getByRole("menuitem", { name: "Log out" }).click();
  await expect(page.getByRole("button", { name: "Log in" })).toBeVisible();
});

test("the first token opens the page where there are no users", async ({ page }) => {
  await page.goto(peer(0));
  await page.getByRole("button", { name: "With a token" }).click();
  await page.getByLabel("Token").first().fill(plan.token);
  await page.getByRole("button", { name: "Log in" }).click();
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
});

test("the page of a host asks only about that host", async ({ page }) => {
  const lists: string[] = [];
  page.on(
    "request",
    (request) => /\/v1\/(nodes|node-states|checks)\?/.test(request.url()) && lists.push(request.url()),
  );
  await logIn(page, "otto", 0, "/hosts/web00");
  await expect(page.getByText(/counters? (is|are) read|cannot be read/).first()).toBeVisible();
  await page.getByRole("button", { name: "Last readings" }).click();
  await expect(page.getByRole("table", { name: "Last readings" })).toBeVisible();
  await expect(page.getByRole("status", { name: "Loading" })).toHaveCount(0);
  expect(lists.length).toBeGreaterThan(2);
  expect(lists.filter((url) => !url.includes("=web00"))).toEqual([]);
});

test("something is run on all hosts: live output, colours, nothing interpreted", async ({ page }) => {
  await logIn(page, "otto", 0, "/run?cluster=web");
  const command = [
    'printf "\\033[1;32mgreen\\033[0m <b>bold?</b><script>alert(1)</script>\\n"',
    'for i in 1 2 3 4 5; do echo "line $i"; sleep 0.4; done',
    "echo trouble >&2",
    "echo done",
  ];
  await page.getByRole("textbox", { name: "Command" }).fill(command.join("\n"));
  await page.getByRole("button", { name: "Run on cluster web, 3 hosts" }).click();
  await expect(page).toHaveURL(/\/runs\/\d+$/);
  const logs = page.getByRole("log");
  await expect(logs.first()).toContainText("line 2");
  await shot(page, "run-live");
  for (const host of ["web00", "web01", "web02"]) {
    await page.getByRole("button", { name: `${host}, step 1: succeeded` }).click();
    await expect(page.getByRole("log", { name: `Output on ${host}` })).toContainText(
      /<b>bold\?<\/b><script>alert\(1\)<\/script>.*done/,
    );
  }
  await expect(logs.first().locator("span", { hasText: /^green$/ })).toHaveCSS("font-weight", "600");
  await expect(page.locator("h1").getByText("succeeded")).toBeVisible();
  await page.getByLabel("Search in all outputs").fill("line 3");
  await expect(page.locator(".term mark").first()).toHaveText("line 3");
  await accessible(page);
  await page.getByRole("button", { name: "web00, web01, web02" }).click();
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "Save as a file" }).click();
  expect(readFileSync(await (await saved).path(), "utf8")).toContain("line 5");
  await page.getByRole("button", { name: "Edit and run again" }).click();
  await expect(page.getByRole("textbox", { name: "Command" })).toHaveValue(command.join("\n"));
  await expect(page.getByRole("button", { name: "Run on cluster web, 3 hosts" })).toBeEnabled();
});

test("a graph shows how fast values grow, also in a range that needs no steps", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?cluster=web&counter=load&from=-5m");
  await page.getByRole("combobox", { name: "Show" }).click();
  await page.getByRole("option", { name: "Rate per second" }).click();
  await expect(page.getByText(/3 series · rate over/)).toBeVisible();
  await expect(page.locator(".legend")).toContainText("/s");
  await shot(page, "rate");
  await page.getByRole("link", { name: "All graphs of web" }).click();
  await expect(page).toHaveURL(/\/clusters\/web\?from=-5m$/);
  await page.getByRole("link", { name: "load", exact: true }).click();
  await expect(page.getByRole("combobox", { name: "Show" }), "the rate is left behind").toHaveValue("Value");
});

test("a graph is zoomed, panned, reset and isolated, and all of that is in the address", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?cluster=web&counter=load&from=-5m");
  const plot = page.locator(".plot .u-over");
  await expect(page.locator(".legend button")).toHaveCount(3);
  const box = await plot.boundingBox();
  if (!box) {
    throw new Error("there is no graph");
  }
  const middle = box.y + box.height / 2;
  await page.mouse.move(box.x + box.width * 0.4, middle);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * 0.9, middle, { steps: 5 });
  await page.mouse.up();
  await expect(page).toHaveURL(/from=\d{13}&to=\d{13}|to=\d{13}/);
  await expect(page.getByRole("button", { name: / – / })).toBeVisible();
  const zoomed = new URL(page.url()).searchParams;
  const length = Number(zoomed.get("to")) - Number(zoomed.get("from"));
  expect(length).toBeGreaterThan(120_000);
  expect(length).toBeLessThan(180_000);
  await page.keyboard.down("Shift");
  await page.mouse.move(box.x + box.width * 0.3, middle);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * 0.6, middle, { steps: 5 });
  await page.mouse.up();
  await page.keyboard.up("Shift");
  await expect
    .poll(() => Number(new URL(page.url()).searchParams.get("from")))
    .toBeLessThan(Number(zoomed.get("from")));
  await page.goBack();
  await page.mouse.dblclick(box.x + box.width * 0.5, middle);
  await expect(page).toHaveURL(/from=-5m/);
  // The address changes before the page is drawn for it, and until then the graph would act on the zoomed range.
  await expect(page.getByRole("button", { name: / – / })).toBeHidden();
  await page.mouse.dblclick(box.x + box.width * 0.5, middle);
  await expect(page, "there is nothing to go back to").toHaveURL(/from=-5m/);
  await page.mouse.move(box.x + box.width * 0.5, middle);
  await expect(page.locator(".legend time")).toHaveText(/\d\d:\d\d:\d\d/);
  await page.locator(".legend button").first().click();
  await expect(page.locator('.legend button[aria-pressed="false"]')).toHaveCount(2);
  await page.locator(".legend button").first().click();
  await expect(page.locator('.legend button[aria-pressed="false"]')).toHaveCount(0);
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "CSV" }).click();
  expect(readFileSync(await (await saved).path(), "utf8")).toMatch(/^time,web00,web01,web02\r\n20/);
  await page.getByRole("tab", { name: "Samples" }).click();
  await expect(page.getByRole("table", { name: "Samples of load" })).toBeVisible();
});

test("why there is no data stands in words, and what a host printed is only text", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?cluster=web&counter=broken");
  await expect(page.getByText("the script failed").first()).toBeVisible();
  await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Settings" }).click();
  await page.getByRole("link", { name: "Last readings" }).click();
  await page.getByLabel("Search in outputs").fill("onerror");
  await expect(page.locator("pre mark").first()).toHaveText("onerror");
  await expect(page.locator("pre img")).toHaveCount(0);
  await expect(page).toHaveURL(/search=onerror/);
});

test("a trigger is seen to wait, to fire and to recover, and is tested against the past", async ({ page }) => {
  await logIn(page, "otto", 0, "/run?node=web02");
  await page.getByRole("textbox", { name: "Command" }).fill('echo 9 > "$RSCALER_DIR/load"');
  await page.getByRole("button", { name: "Run on web02" }).click();
  await expect(page.locator("h1").getByText("succeeded")).toBeVisible();
  await visit(page, "/triggers/busy");
  await expect(page.locator("h1 .badge")).toHaveText(/pending|firing/);
  await expect(page.locator("h1 .badge")).toHaveText("firing");
  await expect(page.getByRole("table", { name: "Alerts" }).locator("tbody tr")).toHaveText([/^web02firing/]);
  await shot(page, "trigger-firing");
  await visit(page, "/");
  const needs = page.getByRole("list", { name: "Needs attention" });
  // The list may also contain a run that the trigger started.
  const fired = needs.getByRole("listitem").filter({ has: page.locator("strong", { hasText: /^busy$/ }) });
  await expect(fired).toContainText(/firing.*web02: load 9 is above 2/);
  await expect(fired.getByRole("link", { name: "Open: busy" })).toHaveAttribute("href", /^\/incidents\/\d+$/);
  await accessible(page);
  await shot(page, "home-firing");
  // The action of the trigger waits for this file, so the trigger fires until the page has shown it.
  expect((await ask("POST", "nodes/web02/run", { command: 'touch "$RSCALER_DIR/seen"' })).ok).toBe(true);
  await visit(page, "/triggers/busy");
  await expect(page.locator("h1 .badge")).toHaveText("ok", { timeout: 30_000 });
  await expect(page.getByRole("list", { name: "Incidents" })).toContainText("recovered");
  await page.getByRole("button", { name: "Test", exact: true }).click();
  await expect(page.getByText(/It would have fired/)).toBeVisible();
  await accessible(page);
  await visit(page, "/monitor?cluster=web&counter=load&from=-5m");
  await expect(page.locator(".marks > *").first()).toBeVisible();
  await shot(page, "counter-fired");
  const newestRun = async () => {
    const answer = await page.request.get(`${peer(0)}/api/v1/runs?limit=1`);
    return (await answer.json()).items[0].id;
  };
  const before = await newestRun();
  const mark = page.locator(".marks > *").last();
  const isGroup = (await mark.getAttribute("aria-haspopup")) !== null;
  await mark.click();
  if (isGroup) {
    await page.getByRole("menuitem").last().click();
  }
  await expect(page).toHaveURL(/\/runs\/\d+$/);
  expect(await newestRun(), "a click only shows the run").toBe(before);
});

test("a host is found by its words, and shows its health, graphs, runs and outputs", async ({ page }) => {
  await logIn(page, "ada", 0, "/");
  const hosts = page.getByRole("table", { name: "Hosts" });
  await expect(hosts.locator("tr.closed")).toHaveCount(3);
  await page.getByLabel("Filter").fill("web01 127.0");
  await expect(hosts.locator("tr.closed")).toHaveCount(1);
  await hosts.getByRole("link", { name: "web01" }).click();
  await expect(page.getByRole("heading", { name: "web01" })).toBeVisible();
  await expect(page.getByText("are not collected yet")).toBeVisible();
  await expect(page.locator(".host-facts")).toContainText(/127\.0\.0\.\d+:/);
  // An address that names a part puts it first.
  await visit(page, "/hosts/web01?view=outputs");
  await expect(page.locator("main h2").first()).toHaveText("Last readings");
  await expect(page.getByRole("table", { name: "Last readings" })).toContainText("is no number");
  await visit(page, "/hosts/web01?view=runs");
  await expect(page.locator("main h2").first()).toHaveText("History");
  await expect(page.getByRole("table", { name: "History of web01" })).toBeVisible();
  await accessible(page);
  await visit(page, "/hosts/web01");
  await page.getByRole("link", { name: "load", exact: true }).click();
  await expect(page).toHaveURL(/\/monitor\?cluster=web&node=web01&counter=load$/);
});

test("ticked hosts are labelled, moved and removed, and a refusal names its host", async ({ page, complaints }) => {
  const spare = (name: string) => ({ kind: "node", name, cluster: "spare", hostname: "127.0.0.1", labels: { a: "1" } });
  const made = [{ kind: "cluster", name: "spare" }, { kind: "cluster", name: "store" }, spare("s1"), spare("s2")];
  expect((await ask("POST", "apply", made)).ok).toBe(true);
  await logIn(page, "ada", 0, "/?cluster=spare");
  await page.getByRole("checkbox", { name: "Select all" }).check();
  const dialog = page.getByRole("dialog");
  const choose = async (field: string, option: string) => {
    await dialog.getByRole("combobox", { name: field }).press("ArrowDown");
    await page.getByRole("option", { name: option, exact: true }).click();
  };
  await page.getByRole("button", { name: "Label…" }).click();
  await choose("Take off labels", "a");
  await dialog.getByLabel("Set labels").fill("zone=b");
  await dialog.getByLabel("Set labels").press("Enter");
  await expect(page.getByRole("table", { name: "Hosts" }).locator(".tag")).toHaveText(["zone=b", "zone=b"]);
  await page.getByRole("button", { name: "Move…", exact: true }).click();
  await choose("To the cluster", "store");
  await dialog.getByRole("button", { name: "Move", exact: true }).click();
  await expect(page.getByText("2 hidden by the filter")).toBeVisible();

  const steps = [{ script: "true", target: { node: "s2" } }];
  expect((await ask("POST", "jobs", { name: "holds-s2", steps })).ok).toBe(true);
  await page.getByRole("button", { name: "Remove…" }).click();
  await dialog.getByRole("button", { name: "Remove", exact: true }).click();
  await expect(dialog).toContainText(/Not changed: s2.*holds-s2/);
  await accessible(page);
  expect(complaints.splice(0)).toEqual([expect.stringContaining("nodes/s2")]);
  await ask("DELETE", "jobs/holds-s2");
  await expect(dialog).toHaveAccessibleName("Remove s2");
  await dialog.getByRole("button", { name: "Remove", exact: true }).click();
  await expect(page.getByRole("group", { name: "Selected hosts" })).toBeHidden();
  for (const name of ["spare", "store"]) {
    expect((await ask("DELETE", `clusters/${name}`)).ok, "it has no hosts").toBe(true);
  }
});

test("after a restore, Fleet names the machines before it takes them back", async ({ page }) => {
  // The tests of backups make a real restore. Here the answers stand in for one.
  const trouble = { check: "scaling", cause: "disowned", status: "warning", cluster: "web", message: "m", advice: "a" };
  const asked: unknown[] = [];
  await page.route("**/api/v1/troubles*", (route) =>
    route.fulfill({ json: { items: asked.length < 2 ? [{ ...trouble, trigger: "rscaler.needs-care" }] : [] } }),
  );
  await page.route("**/api/v1/machines/reclaim", (route) => {
    asked.push(route.request().postDataJSON());
    return route.fulfill({ json: { owners: ["old"], machines: [{ node: "web-7" }] } });
  });
  await logIn(page, "ada");
  await page.getByRole("button", { name: "Reclaim…" }).click();
  await expect(page.getByRole("dialog")).toContainText("web-7");
  expect(asked).toEqual([{ dry_run: true }]);
  await page.getByRole("button", { name: "Take them back" }).click();
  await expect(page.getByRole("button", { name: "Reclaim…" })).toBeHidden();
  expect(asked).toEqual([{ dry_run: true }, { forget: false }]);
});

test("after a restore, Fleet asks before it resumes the control plane", async ({ page }) => {
  const paused = { check: "backups", cause: "paused", status: "warning", message: "it is paused", advice: "" };
  let isPaused = true;
  await page.route("**/api/v1/troubles*", (route) => route.fulfill({ json: { items: isPaused ? [paused] : [] } }));
  await page.route("**/api/v1/resume", (route) => {
    if (route.request().method() === "GET") return route.fulfill({ json: { starts: ["schedules run: nightly"] } });
    isPaused = false;
    return route.fulfill({ status: 204 });
  });
  await logIn(page, "ada");
  await page.getByRole("button", { name: "Resume…" }).click();
  await expect(page.getByRole("dialog")).toContainText("Stop the original first");
  await expect(page.getByRole("dialog")).toContainText("nightly");
  expect(isPaused).toBe(true);
  await page.getByRole("button", { name: "Resume", exact: true }).click();
  await expect(page.getByText("it is paused")).toBeHidden();
});

test("objects are made, refused at the field that is wrong, edited as YAML, and deleted", async ({
  page,
  complaints,
}) => {
  await logIn(page, "ada", 0, "/admin/counters/+new");
  await page.getByLabel("Name").fill("disk");
  await page.getByLabel("Interval").fill("10 parsecs");
  await page.getByRole("combobox", { name: "Clusters" }).or(page.getByLabel("Clusters")).first().fill("web");
  await page.keyboard.press("Enter");
  await page.getByRole("combobox", { name: "Script" }).or(page.getByLabel("Script")).first().click();
  await page.getByRole("option", { name: "enter it here" }).click();
  await page.locator("textarea[aria-label=Script]").fill("df | wc -l");
  await page.getByRole("button", { name: "Create counter" }).click();
  const wrong = page
    .locator(".mantine-InputWrapper-root", { hasText: "Interval" })
    .locator(".mantine-InputWrapper-error");
  await expect(wrong).toBeVisible();
  complaints.splice(0);
  await shot(page, "form-error");
  await page.getByLabel("Interval").fill("5s");
  await page.getByRole("button", { name: "Create counter" }).click();
  await expect(page).toHaveURL(/\/admin\/counters\/disk$/);
  // The address changes before the form has gone.
  await expect(page.getByRole("heading", { level: 1 })).toContainText("disk");
  await page.getByRole("tab", { name: "YAML" }).click();
  const editor = page.locator(".cm-content");
  await expect(editor).toContainText("interval: 5s");
  await editor.click();
  await page.keyboard.press("Control+a");
  await page.keyboard.insertText(
    "kind: counter\nname: disk\ntype: ssh\nscript: df | wc -l\ninterval: never\nclusters: [web]\n",
  );
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.locator(".cm-mistake")).toBeVisible();
  complaints.splice(0);
  await shot(page, "yaml-error");
  await editor.click();
  await page.keyboard.press("Control+a");
  await page.keyboard.insertText(
    "kind: counter\nname: disk\ntype: ssh\nscript: df | wc -l\ninterval: 7s\nclusters: [web]\n",
  );
  await page.getByRole("button", { name: "Save" }).click();
  await expect
    .poll(async () => (await ask("GET", "counters/disk?consistency=linearizable")).json())
    .toMatchObject({ interval: "7s" });
  await saveEnded(page);
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await expect(page.getByText("disk is deleted.")).toBeVisible();
  await expect(page).toHaveURL(/\/admin\/counters$/);
});

test("a form offers all there is, names all it lacks below its lists, and is not left by accident", async ({
  page,
}) => {
  await logIn(page, "ada", 0, "/admin/nodes/web01");
  const cluster = page.getByRole("combobox", { name: "Cluster" });
  const others = page.getByRole("option");
  await expect(cluster).toHaveValue("web");
  await cluster.click();
  await expect(others.first()).toBeVisible();
  await cluster.fill("");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("This field is required.")).toBeVisible();
  await expect(others).toHaveCount(0);
  await page.getByRole("link", { name: "Fleet", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Keep editing" }).click();
  await expect(cluster).toHaveValue("");
  await page.getByRole("link", { name: "Fleet", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Discard changes" }).click();
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
});

test("two people change the same object, and each sees what the other did", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/clusters/web");
  await page.getByRole("textbox", { name: "Description" }).fill("mine");
  await live(page);
  const theirs = { description: "theirs", labels: { zone: "eu" } };
  expect((await ask("PATCH", "clusters/web", theirs)).status).toBe(200);
  const changed = page.getByRole("table", { name: "What somebody else has changed" });
  await expect(changed.locator("tr", { hasText: "Description" })).toContainText("theirs");
  await expect(changed.locator("tr", { hasText: "Labels" })).toContainText("not changed");
  await expect(page.getByRole("button", { name: "Save" })).toBeDisabled();
  await accessible(page);
  await shot(page, "conflict");
  await page.getByRole("button", { name: "Keep your changes" }).click();
  await page.getByRole("button", { name: "Save" }).click();
  await expect
    .poll(async () => (await ask("GET", "clusters/web?consistency=linearizable")).json())
    .toMatchObject({ description: "mine", labels: { zone: "eu" } });
});

test("files keep their versions, secrets are never shown, a token is shown once", async ({ page }) => {
  await logIn(page, "ada", 0, "/admin/files/+new");
  await page.getByLabel("Name").fill("hello.sh");
  await page.locator(".cm-content").click();
  await page.keyboard.insertText("echo one");
  await page.getByRole("button", { name: "Create file" }).click();
  await expect(page).toHaveURL(/hello\.sh$/);
  await expect(page.getByRole("heading", { level: 1 })).toContainText("hello.sh");
  await page.locator(".cm-content").click();
  await page.keyboard.press("Control+a");
  await page.keyboard.insertText("echo two");
  await page.getByRole("button", { name: "Save" }).click();
  await expect(page.getByText("hello.sh is saved.").last()).toBeVisible();
  await page.getByRole("tab", { name: "Versions" }).click();
  await expect(page.getByRole("table", { name: "Versions" }).locator("tbody tr")).toHaveCount(2);
  await page.goto(`${peer(0)}/admin/secrets/+new`);
  await page.getByLabel("Name").fill("key2");
  await page.getByRole("textbox", { name: "Value" }).fill("hush hush");
  await page.getByRole("button", { name: "Create secret" }).click();
  await expect(page).toHaveURL(/secrets\/key2$/);
  await page.reload();
  await expect(page.getByRole("heading", { name: "key2" })).toBeVisible();
  await expect(page.getByText("hush hush")).toHaveCount(0);
  await page.goto(`${peer(0)}/admin/tokens/+new`);
  await page.getByLabel("Name").fill("ci");
  await page.getByRole("button", { name: "Create token" }).click();
  await expect(page.getByRole("dialog").locator("pre")).toContainText("rsc_");
});

test("what one may not do is not offered, and is refused all the same", async ({ page, complaints }) => {
  const refused = async (path: string, body: unknown) =>
    page.evaluate(
      async ([where, what]) => {
        const session = await (await fetch("/api/v1/session")).json();
        const headers = { "content-type": "application/json", "x-csrf-token": session.csrf };
        return (await fetch(`/api/v1/${where}`, { method: "POST", headers, body: JSON.stringify(what) })).status;
      },
      [path, body] as const,
    );
  await logIn(page, "vera");
  await expect(page.getByRole("link", { name: "Run a command" })).toHaveCount(0);
  await visit(page, "/triggers/busy");
  await expect(page.getByRole("heading", { name: "busy" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Run steps" })).toHaveCount(0);
  await visit(page, "/run");
  await expect(page.getByText("You can see runs, but not start them.")).toBeVisible();
  expect(await refused("nodes/web00/run", { command: "true" })).toBe(403);
  await logOut(page, /vera/);
  await logInByForm(page, "otto", 0, "/admin/clusters");
  await expect(page.getByRole("heading", { name: "Clusters" }).first()).toBeVisible();
  await expect(page.getByRole("link", { name: "New cluster" })).toHaveCount(0);
  await visit(page, "/peers");
  await expect(page.getByRole("table", { name: "Peers" })).toBeVisible();
  await expect(page.getByRole("button", { name: /Actions for/ })).toHaveCount(0);
  expect(await refused("clusters", { name: "x" })).toBe(403);
  complaints.splice(0);
});

test("keys go places, and the search finds nodes", async ({ page }) => {
  await logIn(page, "otto");
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
  await page.keyboard.press("g");
  await page.keyboard.press("t");
  await expect(page.getByRole("heading", { name: "Triggers" })).toBeVisible();
  await page.keyboard.press("?");
  await expect(page.getByRole("dialog", { name: "Keys" })).toBeVisible();
  await accessible(page);
  await page.keyboard.press("Escape");
  await page.keyboard.press("/");
  await page.getByRole("combobox", { name: "Search everything" }).fill("web01");
  await expect(page.getByRole("option").first()).toContainText("web01");
  await expect(page.locator(".finder .mantine-Modal-content")).toHaveCSS("opacity", "1");
  await shot(page, "finder");
  await page.keyboard.press("Enter");
  await expect(page).toHaveURL(/\/hosts\/web01$/);
});

test("what is typed right after a key goes into the page that it opens", async ({ page }) => {
  await logIn(page, "otto");
  await expect(page.getByRole("heading", { name: "Fleet" })).toBeVisible();
  await page.keyboard.press("Control+k");
  const finder = page.getByRole("combobox", { name: "Search everything" });
  await expect(finder).toBeVisible();
  await page.keyboard.press("Escape");
  // Wait until it has closed, because it gets the keys until then.
  await expect(finder).toBeHidden();
  await page.keyboard.press("c");
  await page.keyboard.type("grep r");
  await expect(page).toHaveURL(/\/run$/);
  await expect(page.getByRole("textbox", { name: "Command" })).toBeFocused();
  await expect(page.getByRole("textbox", { name: "Command" })).toHaveValue("grep r");
});

test("50 series of a day are drawn, and drawn again on request", async ({ page }) => {
  await logIn(page, "vera", 0, "/monitor?cluster=web&node=web00&counter=wave&from=-24h&refresh=off");
  await expect(page.locator(".legend button")).toHaveCount(50);
  const drawn = () =>
    page.evaluate(() =>
      performance.getEntriesByName("graph").map((one) => [one.duration, (one as PerformanceMeasure).detail]),
    );
  await expect.poll(async () => (await drawn()).length).toBeGreaterThan(0);
  for (let again = 0; again < 4; again += 1) {
    const before = (await drawn()).length;
    await page.getByRole("button", { name: "Read again" }).click();
    await expect.poll(async () => (await drawn()).length).toBeGreaterThan(before);
  }
  const measured = await drawn();
  process.stdout.write(`graph of a day: ${JSON.stringify(measured)}\n`);
  expect(measured.at(-1)?.[1]).toMatchObject({ series: 50 });
  await shot(page, "day");
});

/** What can differ from the dark page at full width: theme, width, and the rules that these can affect. */
const LOOKS: ["dark" | "light", number, string[] | undefined][] = [
  ["dark", 1440, undefined],
  ["light", 1440, ["color-contrast", "link-in-text-block"]],
  ["light", 360, ["target-size", "scrollable-region-focusable", "color-contrast"]],
];

test("every page in the dark, in the light, and at 360 pixels", async ({ page }) => {
  test.setTimeout(300_000);
  await logIn(page, "ada");
  const wrong: string[] = [];
  for (const [name, path, title] of PAGES) {
    await visit(page, path);
    // The menu is the same on all pages.
    const checked = name === "home" ? [] : ["nav.side"];
    for (const [theme, width, rules] of LOOKS) {
      await page.emulateMedia({ colorScheme: theme });
      await page.setViewportSize({ width, height: 900 });
      await expect(page.getByRole("heading", { name: title }).first()).toBeVisible();
      await expect(page.locator(".wait")).toHaveCount(0);
      const beyond = await page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);
      wrong.push(
        ...(beyond > 0 ? [`${path} is ${beyond} px too wide`] : []),
        ...(await barriers(page, rules, checked)),
      );
      await shot(page, `${name}-${width === 360 ? "small" : theme}`);
    }
  }
  expect(wrong).toEqual([]);
});
